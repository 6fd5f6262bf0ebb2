import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Environment } from "minijinja-js"
import { formatUnits } from "viem"
import { compileTemplate } from "../../../../core/plugin/template.ts"
import { messageWith, picker, PRELUDE, rendered, renderer, RUNS } from "./templates.ts"

const amounts = (seed: number) => {
  const pick = picker(seed)
  return (): bigint => {
    const bound = 1n << pick([0n, 3n, 20n, 53n, 60n, 63n, 64n, 100n, 127n, 128n, 255n, 256n])
    const random = BigInt(Array.from({ length: 80 }, () => pick([..."0123456789"])).join(""))
    return pick([1n, 1n, -1n]) * pick([bound - 1n, bound, bound + 1n, random % bound, random % bound])
  }
}

const sorted = (...values: ReadonlyArray<bigint>) => values.toSorted((a, b) => Number(a - b))
const float = (text: string) => (text.includes(".") ? text : `${text}.0`)
const abs = (a: bigint) => (a < 0n ? -a : a)

describe("amounts in a template", () => {
  const cases: ReadonlyArray<readonly [string, (a: bigint, b: bigint) => unknown]> = [
    ["{{ a | int }},{{ a | abs }},{{ -a }},{{ -event.args.a }}", (a) => [a, abs(a), -a, -a]],
    [
      "{{ a | units(18) }},{{ a | int | units(0) }},{{ (a + b) | units(77) }}",
      (a, b) => [formatUnits(a, 18), a, formatUnits(a + b, 77)],
    ],
    [
      "{{ a | float }},{{ a | float / 1e6 }},{{ a | int / 10 ** 18 }}",
      (a) => [0, 6, 18].map((places) => float(formatUnits(a, places))),
    ],
    [
      "{{ a + b }},{{ a | int - b | int }},{{ a * b }},{{ a | trim * 3 }},{{ a ** 2 }}",
      (a, b) => [a + b, a - b, a * b, a * 3n, a * a],
    ],
    [
      "{{ a | abs // 7 }},{{ a | abs % 7 }},{{ a / 3 * 3 }},{{ (a / 7) | int }}",
      (a) => [abs(a) / 7n, abs(a) % 7n, `${a}.0`, a / 7n],
    ],
    ["{{ (a | abs / 1000) | round(precision=1) }}", (a) => float(formatUnits((abs(a) + 50n) / 100n, 1))],
    [
      "{{ a > 1000000 }},{{ a <= b }},{{ a | int < b | int }},{{ a | float >= b | int }}",
      (a, b) => [a > 1e6, a <= b, a < b, a >= b],
    ],
    [
      "{{ a > 1e18 }},{{ a < 1000000000000000001 }},{{ a > '20' }},{{ -5 < a < 9 }}",
      (a) => [a > 1e18, a <= 1e18, a > 20, a > -5 && a < 9],
    ],
    [
      "{{ a == 0 }},{{ a != a | int }},{{ a in [0, 1] }},{{ a is odd }},{{ a is gt b }}",
      (a, b) => [a === 0n, false, a === 0n || a === 1n, a % 2n !== 0n, a > b],
    ],
    ["{{ a | units(6) > 1.5 }},{{ a | units(18) < b | units(18) }}", (a, b) => [a > 1_500_000, a < b]],
    ["{% set x = a %}{% for y in [b] if y < x %}less{% endfor %}", (a, b) => (b < a ? "less" : "")],
    [
      "{% macro m(x, y=b + 1) %}{{ x < y }}{% endmacro %}{% with z = a - 1 %}{{ m(z) }}{% endwith %}",
      (a, b) => a - 1n < b + 1n,
    ],
    ["{% set n = namespace(t=0) %}{% for x in [a, b] %}{% set n.t = n.t + x %}{% endfor %}{{ n.t }}", (a, b) => a + b],
    ["{% set n = namespace(t='') %}{% set n.t = a %}{{ n.t * 2 }}", (a) => a * 2n],
    ["{{ a + b + ' wei' }} {{ (a + b) | tojson }}", (a, b) => `${a + b} wei "${a + b}"`],
    ["{% filter int %}{{ a }}{% endfilter %},{% set x | int %}{{ b }}{% endset %}{{ x }}", (a, b) => [a, b]],
    [
      "{{ [a, b] | sum }},{{ [a, b] | map('int') | sum }},{{ [a, b] | map('float') | sum }}",
      (a, b) => [a + b, a + b, `${a + b}.0`],
    ],
    ["{{ [a, b | int, 10] | sort | join(',') }}", (a, b) => sorted(a, b, 10n)],
    ["{{ [a, b] | min }},{{ [a, b] | map('int') | max }}", sorted],
    ["{{ [a | int, b | float] | min | int }},{{ [a | float, b | int] | sort | last | int }}", sorted],
    ["{{ event.args | dictsort(by='value') | map('last') | join(',') }}", sorted],
    [
      "{{ [{'x': {'v': a}}, {'x': {'v': b}}] | sort(attribute='x.v', reverse=true) | map(attribute='x.v') | join(',') }}",
      (a, b) => sorted(a, b).toReversed(),
    ],
    ["{{ [a, b] | map('int') | select('>', 10 ** 18) | join(',') }}", (a, b) => [a, b].filter((x) => x > 1e18)],
    ["{{ [event] | selectattr('args.a', 'lt', 7) | list | length }}", (a) => Number(a < 7)],
    ["{{ {'n': a | int, 't': a} | tojson }}", (a) => `{"n":${a},"t":"${a}"}`],
    ["{% set x = {} %}{% set x = {'n': a | int} %}{{ [x] | tojson }} {{ x.n }}", (a) => `[{"n":${a}}] ${a}`],
  ]

  it.effect.each(cases.map(([source, expected], seed) => ({ source, expected, seed })))(
    "agree with BigInt: $source",
    ({ source, expected, seed }) =>
      Effect.gen(function* () {
        const render = yield* renderer(source)
        const next = amounts(seed)
        for (let run = 0; run < RUNS; run++) {
          const [a, b] = [next(), next()]
          assert.strictEqual(yield* render({ a: `${a}`, b: `${b}` }), String(expected(a, b)), `a = ${a}, b = ${b}`)
        }
      }),
  )

  it.effect.each([
    { code: "a | units(6)", a: null, says: "units needs a number, but the value is missing" },
    { code: "a | int", a: "12 apples", says: "int needs a number, but the value is not one" },
    { code: "a > 5", a: "many", says: "a number is compared with a value that is not a number" },
    { code: "a + 5", a: "many", says: "+ needs two numbers; to join text, write ~" },
    { code: "1 / a", a: "0", says: "division by zero" },
    { code: "10 ** a", a: "99999999999", says: "a number has more than 4096 bits" },
  ])(
    "are refused with the line if there is no exact result, and the next message renders: $code",
    ({ code, a, says }) =>
      Effect.gen(function* () {
        const render = yield* renderer(`{{ 1 +\n 1 }}\n{{ ${code} }}`)
        assert.strictEqual(
          (yield* Effect.flip(render({ a }))).reason,
          `body_template: line 3: ${says}, in {{ ${code} }}`,
        )
        assert.match(yield* render({ a: "1" }), /^2\n./)
      }),
  )
})

describe("a template that fails", () => {
  const long = "x".repeat(300)
  it.effect.each([
    ["{{ id }} {{ nope.x }}", "line 1: nope is undefined, in {{ nope.x }}"],
    [
      "{{ event.args.c or event.reads.x.y }}",
      "line 1: event.reads is undefined, in {{ event.args.c or event.reads.x.y }}",
    ],
    ["{{ event['args'].list[0] }}", "line 1: event['args'].list is undefined, in {{ event['args'].list[0] }}"],
    ["{% macro f(v) %}\n{{- v.c.d }}{% endmacro %}\n{{ f(event) }}", "line 2: v.c is undefined, in {{- v.c.d }}"],
    [
      "{% set x = {'n': 1} %}{% if b %}\n{% elif a.b.c\n %}{% endif %}",
      "line 2: a.b is undefined, in {% elif a.b.c %}",
    ],
    [
      `{{ ['${long}', event.args.c | units(6)] }}`,
      "line 1: units needs a number, but the value is missing, near event.args.c",
    ],
  ])("names the field: %s", ([source, says]) =>
    Effect.map(Effect.flip(rendered(source!, { a: '"' })), ({ reason }) =>
      assert.strictEqual(reason, `body_template: ${says}`),
    ),
  )
})

describe("+ in a template", () => {
  it.effect("joins ids that look like numbers, and causes a warning only between two fields", () =>
    Effect.gen(function* () {
      const source = "{% if a %}{{ network + a }} {{ a | int + a }}\n{{ a + a }}{% endif %}."
      const { render, findings } = yield* compileTemplate(source, [])
      assert.strictEqual(yield* render('{"network":"1","a":"2"}', { bodySecrets: {}, hidden: [] }), "12 4\n4.")
      assert.lengthOf(findings.warnings!, 1)
      assert.match(findings.warnings![0]!, /line 2: .* write a ~ b to join/)
    }),
  )
})

describe("the date filter", () => {
  it.effect("prints UTC, and does not fail for a missing time or an endless deadline", () =>
    Effect.gen(function* () {
      const render = yield* renderer("{{ a | date }}")
      assert.strictEqual(yield* render({ a: 1_700_000_000 }), "2023-11-14T22:13:20Z")
      assert.strictEqual(yield* render({ a: null }), "")
      assert.strictEqual(yield* render({ a: `${2n ** 256n - 1n}` }), `${2n ** 256n - 1n}`)
    }),
  )
})

describe("on-chain text in a JSON template", () => {
  const PIECES = [
    'x","channel":"#nobody',
    "\\u0040",
    "\\n",
    "\\u{fff0}",
    "{{ id }}",
    "1,2",
    "$&",
    ..."\"\\\n\r\t\0\u001f\u2028\u200b\u0301\uffff😀<'}], x",
  ]
  const cases: ReadonlyArray<readonly [string, (a: string) => unknown]> = [
    ['{"t":"{{ a }}"}', (a) => a],
    ['{"t":"\\"{{ a }}\\" \\\\ {{- a | upper -}} !"}', (a) => `"${a}" \\${a.toUpperCase()}!`],
    ['{"t":{ "{{ a }}": "{{ a | safe }}" }}', (a) => ({ [a]: a })],
    ['{"t":[{{ a | tojson }}, "{{ (a | tojson)[1:-1] }}", "{{ a }}"]}', (a) => [a, a, a]],
    ['{"t":{{ event.args }} }', (a) => ({ a })],
    ['{{ {"t": [a]} }}', (a) => [a]],
    ['{"t":[{{ "x" ~ a }}]}', (a) => [`x${a}`]],
    [String.raw`{"t":"{{ a | replace('\\', '\\\\') | replace('"', '\\"') }}"}`, (a) => a],
    [String.raw`{"t":"{{ a | replace('"', '\\"') }}"}`, (a) => a],
    [
      String.raw`{"t":"{{ a | replace('\n', ' ') | split('"') | join('-') }}"}`,
      (a) => a.replaceAll("\n", " ").replaceAll('"', "-"),
    ],
    [
      String.raw`{"t":["{{ [a, a] | join('\\n') }}", "{{ [a, a] | join('\n') }}"]}`,
      (a) => [`${a}\n${a}`, `${a}\n${a}`],
    ],
    [`{"t":["{{ [a, a] | join('","') }}"]}`, (a) => [a, a]],
    ['{% if b %}{"u":"{% else %}{"t":"{% endif %}{{ a }}"}', (a) => a],
    ['{% macro m(x) %}{"n":"{{ x }}"}{% endmacro %}{"t":[{{ m(a) }},{{ m(a) }}]}', (a) => [{ n: a }, { n: a }]],
    ['{% set body %}{"t":"{{ a }}"}{% endset %}{{ body }}', (a) => a],
    ['{% filter trim %} {"t":"{{ a }}"} {% endfilter %}', (a) => a],
    ['{% set t %}say "{{ a }}"{% endset %}{"t":["{{ t }}", {{ t | tojson }}]}', (a) => [`say "${a}"`, `say "${a}"`]],
    [`{{ '{"t":"' ~ a ~ '"}' }}`, (a) => a],
    ['{"t":"{{ [a] | tojson | length > 0 }} {{ a | length }} {{ a }}"}', (a) => `true ${[...a].length} ${a}`],
  ]

  it.effect.each(cases.map(([source, expected], seed) => ({ source, expected, seed })))(
    "cannot break or extend it: $source",
    ({ source, expected, seed }) =>
      Effect.gen(function* () {
        const render = yield* renderer(source)
        const pick = picker(seed)
        const random = () => Array.from({ length: pick([0, 2, 3, 8]) }, () => pick(PIECES)).join("")
        for (const a of [...PIECES, ...Array.from({ length: RUNS }, random)]) {
          assert.deepStrictEqual(JSON.parse(yield* render({ a })), { t: expected(a) }, JSON.stringify(a))
        }
      }),
  )

  it.effect("stays in its string as part of a list, after striptags, and with reserved code points", () =>
    Effect.gen(function* () {
      const body = yield* rendered('["{{ [a] }}", "{{ b | striptags }}"]', { a: '\ufff5","\ufff3', b: "&quot;,&quot;" })
      assert.deepStrictEqual(JSON.parse(body), ['["\ufffd","\ufffd"]', '","'])
    }),
  )
})

describe("a template that plain MiniJinja renders correctly", () => {
  const plain = new Environment()
  const args = { a: "2500000", b: ' Say "hi"\n<\\> ', list: [3, 1, 2], big: "1000000000000000001" }
  const original = (source: string) => plain.renderStr(PRELUDE + source, JSON.parse(messageWith(args)))

  it.effect.each([
    "{% set text %}{% for m in matches or [{'id': id, 'event': event}] %}{{ a | float / 1e6 }} {{ b }} ({{ m.id[:8] }})\n{% endfor %}{% endset %}{{ {'text': text | trim} | tojson }}",
    '[{{ network }}] "{{ b }}" {{ b | title | indent(2) }} {{ event.args }}\n',
    "[{{ b }}]",
    "{{ a | upper + a }} {{ a + a | title | e }}",
    "{% set n = namespace(s='') %}{% for c in a | reverse %}{% set n.s = c + n.s %}{% if loop.index % 3 == 0 %}{% set n.s = ',' + n.s %}{% endif %}{% endfor %}{{ n.s }}",
    "{% filter sort | join %}cba{% endfilter %}",
    "{{ event.args.list[2 - 1] }} {{ a[:1 + 1] }} {{ range(1 + 1) | list }} {{ {2: 'x'}[1 + 1] }} {{ '-' * (1 + 1) }} {{ (2 - 1) | pluralize }}",
    "{% if nope %}{% set id = 0 %}{% set monitor = [1] %}{% endif %}{{ [id, monitor] | tojson }}",
    "{{ b }}",
    '{"a": {{ a }}, "b": {{ b | tojson }}, "c": {{ event | tojson(indent=2) }}, "d": {{ event.args }}, "e": 0.{{ "05" }}}',
    '{"a": [{{ event.args.list | join(", ") }}], "b": "{{ b | e | trim | lines | first }}"{{ \', "c": 1\' if a }}}',
    '{% set comma = joiner() %}{"a": [{% for x in event.args.list %}{{ comma() }}{{ x }}{% endfor %}]}',
    '{% autoescape "json" %}{"a": {{ b }}, "b": {{ b | tojson }}, "c": {{ 1 + 1 }}}{% endautoescape %}',
    "{% autoescape true %}{{ b }} {{ b | e }} {{ b | safe }}{% endautoescape %}",
    "{{ {'a': a | int, 'b': a | float, 'c': 1e30, 'd': [event.args.big] | map('int') | list, 1: -2, 'e': 1 if b else none} | tojson }}",
    "{{ 1 / 3 }} {{ 1 / 3 * 100 }} {{ 4 / 2 }} {{ -7 // 2 }} {{ -7 % 2 }} {{ 2 ** 0.5 }} {{ 2.567 | round(2) }} {{ 0xff + 1_0 }} {{ 1e-9 * 2 }}",
    "{{ '0' * 3 + a }} {{ a[:1] + a[1:] }} {% set h = a[:2] %}{{ h + a }} {{ id + monitor }} {{ id * 2 }} {{ event.args.list + event.args.list }}",
    "{{ nope | int }} {{ nope > 1 }} {{ nope == none }} {{ nope | sum }} {{ [] | max }} {{ 'a' in nope }} {{ 'a' in event.args }} {{ '\"' not in b }}",
    "{{ ['b', 'A', '1'] | sort }} {{ event.args.list | sort(reverse=true) }} {{ [2.0, 1] | max }} {{ event.args | dictsort }} {{ event.args | items | sort }}",
    "{{ [a, '3000000'] | sort }} {{ [a, '3000000'] | sort | length }} {{ ([a] | map('int'))[0] }} {{ '007' | int }} {{ '1.9' | int }}",
    "a  {{- a -}}  b {#- {{ c #} {% raw %}{{ 1 + }}{% endraw %} {{+ '}}' \"%}\" }} {{ {'a': {'b': 1}}}} {%- if a -%} x {%- endif %}",
    "{% for x in [[1, [2]], 3] recursive %}{{ loop(x) if x is sequence else x + loop.index }}{{ loop.cycle('a', 'b') }}{% endfor %}",
    "{% macro m(x, y=2) %}{{ caller(x + y) }}{% endmacro %}{% call(z) m(1, y=3) %}{{ z * 2 }}{% endcall %}{% set (p, q) = (1, 2) %}{{ p - q }}",
    "{% block x %}{{ a }}{% endblock %}{{ self.x() | length }} {{ 4 is divisibleby 2 }} {{ a is not none and b is string }} {{ range(*[1, 3]) | list }}",
    "{% for x in [['a']] recursive %}{{ loop(x) | length if x is not string else x }}{% endfor %}",
  ])("gives the same bytes: %s", (source) =>
    Effect.map(rendered(source, args), (body) => assert.strictEqual(body, original(source))),
  )

  it.effect("keeps the precedence of its operators", () =>
    Effect.gen(function* () {
      const pick = picker(1)
      const term = () =>
        pick(["2", "-3", "0.5", "(1 + 2)", "2 ** 3", "7 // 2", "9 % 4", "6 / 4", "id | length", "-1 | abs"])
      const sum = () => `${term()} ${pick([..."+-*"])} ${term()} ${pick([..."+-"])} ${term()}`
      const test = () => `${pick(["", "not "])}${sum()} ${pick(["<", ">=", "==", "!="])} ${term()}`
      for (let run = 0; run < RUNS / 3; run++) {
        const source = `{{ ${sum()} if ${test()} ${pick(["and", "or"])} ${test()} else ${term()} ~ ${term()} }}`
        assert.strictEqual(yield* rendered(source, args), original(source), source)
      }
    }),
  )
})
