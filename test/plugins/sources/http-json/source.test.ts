import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { TestClock } from "effect/testing"
import { Egress, Secrets, sourceConformance } from "../../../../core/plugin/index.ts"
import plugin from "../../../../plugins/sources/http-json/index.ts"
import { USDC } from "../../../support/constants.ts"
import { egressOf, makePolls, type Reply, secrets, summary } from "./polls.ts"

const url = "http://127.0.0.1/list"
const LIST = { items: "", id: "id" }
const PAGED = { items: "results", id: "id", next: "next" }

describe.each([
  ["elements", PAGED],
  ["samples", {}],
])("the source contract for %s", (_, mode) => {
  let n = 0
  const egress = egressOf(() => ({ body: { n, results: [{ id: 1, n: n++ }] } }))
  const checks = sourceConformance({
    plugin,
    environment: Layer.merge(Layer.succeed(Egress, egress), Layer.succeed(Secrets, secrets)),
    config: { url, every: "1s", ...mode },
    refusedConfigs: [
      {},
      { url: "list" },
      { url: "env:NO_URL" },
      ...[
        { every: "0s" },
        { every: "soon" },
        { id: "a" },
        { next: "a" },
        { next_link: true },
        { ...PAGED, next_link: true },
        { ...LIST, id: [] },
        { ...LIST, items: [["a"]] },
        { ...LIST, id: "a..b" },
        { headers: { host: "a" } },
      ].map((wrong) => ({ url, ...wrong })),
    ],
    selectors: [{ fields: { n: "int" } }, { fields: { text: { type: "string", path: "n" } } }],
    refusedSelectors: [{}, { fields: { n: "uint" } }, { fields: { "a.b": "int" } }],
  })
  for (const { name, effect } of checks) it.live(name, () => effect)
})

describe("values", () => {
  it.effect.each([
    ["int", `${2n ** 256n - 1n}`, `${2n ** 256n - 1n}`],
    ["int", "-9007199254740993", "-9007199254740993"],
    ["int", "1.1e23", `11${"0".repeat(22)}`],
    ["int", '"9007199254740993"', "9007199254740993"],
    ["int", '"0xff"', "255"],
    ["int", "1.5", null],
    ["int", "9007199254740993.5", null],
    ["int", '""', null],
    ["double", '"0.25"', 0.25],
    ["double", '""', null],
    ["double", "1e999", null],
    ["bool", "false", false],
    ["bool", "0", null],
    ["bytes", '"0xAB"', "0xab"],
    ["bytes", '"0xA"', null],
    ["address", `"${USDC.toLowerCase()}"`, USDC],
    ["address", '"0x1"', null],
    ["string", '"\\u0000\\ud800é"', "\0\ud800é"],
    ["int", "1.0", "1"],
    ["int", "1.0000000000000000001", null],
    ["double", "1234.567890123456789012", 1234.567890123457],
    ["double", "1e21", 1e21],
    ["list", '[1.10, {"a": 0.30000000000000000001}]', ["1.10", '{"a":0.30000000000000000001}']],
    ...["1234.567890123456789012", "1.50", "1.0", "0.0000001", "1E3", "1e-400", "1e9999", "-0", "0.1"].map(
      (digits) => ["string", digits, digits] as const,
    ),
    ["list", '["a", {"b": 9007199254740993, "a": null}]', ["a", '{"a":null,"b":9007199254740993}']],
    ["list", "{}", null],
  ] as const)("are converted exactly, also as previous after a restart: %s %s", ([type, text, value]) =>
    Effect.gen(function* () {
      const { poll } = yield* makePolls({}, { value: type })
      yield* poll(`{"value": ${text}}`)
      const [event] = yield* poll(`{"value": ${text}}`)
      const rest =
        value === null
          ? { invalid: ["value"], previous: null }
          : { invalid: [], previous: { fields: { value }, timestamp: 0 } }
      assert.deepInclude(event, { fields: { value }, changed: [], ...rest })
    }),
  )

  it.effect("are found by paths", () =>
    Effect.gen(function* () {
      const { poll } = yield* makePolls(
        {},
        {
          first: { type: "int", path: "a-b.0.n" },
          all: { type: "int", path: "a-b.*.n" },
          inherited: { type: "string", path: "toString" },
        },
      )
      const [event] = yield* poll({ "a-b": [{ n: 1 }, {}, { n: 2 }] })
      assert.deepStrictEqual(event.fields, { first: "1", all: ["1", "2"], inherited: null })
    }),
  )

  it.effect("are found by arrays of keys, which may hold dots or be empty", () =>
    Effect.gen(function* () {
      const { poll } = yield* makePolls(
        {},
        {
          price: { type: "double", path: ["prices", "USDC.e"] },
          nested: { type: "double", path: "prices.USDC.e" },
          first: { type: "int", path: ["", 0, "a.b"] },
          all: { type: "int", path: ["", "*", "a.b"] },
          inNumber: { type: "string", path: "n.text" },
        },
      )
      const [event] = yield* poll('{"prices": {"USDC.e": 0.93}, "": [{"a.b": 1}, {"a.b": 2}], "n": 1.50}')
      assert.deepStrictEqual(event.fields, { price: 0.93, nested: null, first: "1", all: ["1", "2"], inNumber: null })
    }),
  )

  it.effect("of any length are kept as previous, which skips an answer without the fields", () =>
    Effect.gen(function* () {
      const { poll, records } = yield* makePolls({}, { text: "string" })
      let before: string | undefined
      for (const text of ["é".repeat(9000), "é".repeat(4000), "é".repeat(9000), "short"]) {
        assert.strictEqual((yield* poll({ text }))[0].previous?.fields.text, before)
        yield* poll({ error: "busy" })
        before = text
      }
      assert.strictEqual(records.size, 1)
    }),
  )
})

describe("an element", () => {
  it.effect("that goes A, B, A changes twice, even after a crash that left both values stored", () =>
    Effect.gen(function* () {
      const polls = yield* makePolls(LIST, { v: "string" })
      const events = yield* polls.poll([{ id: 1, v: "A" }])
      polls.crashesAt = ({ forget }) => forget !== undefined
      events.push(...(yield* polls.poll([{ id: 1, v: "B" }])))
      assert.strictEqual(polls.records.size, 2)
      polls.crashesAt = () => false
      for (const other of [1, 2]) events.push(...(yield* polls.poll([{ id: 1, v: "A", other }])))
      assert.deepStrictEqual(summary(events), ["new 1", "changed 1 v", "changed 1 v"])
      assert.strictEqual(polls.records.size, 1)
    }),
  )

  it.effect("does not change when its selector gains a field", () =>
    Effect.gen(function* () {
      const polls = yield* makePolls(LIST, { a: "int" })
      yield* polls.poll([{ id: 1, a: 1, b: 1 }])
      polls.fields = { b: "int", a: "int" }
      assert.isEmpty(yield* polls.poll([{ id: 1, a: "1", b: 1 }]))
      assert.deepStrictEqual(summary(yield* polls.poll([{ id: 1, a: 1, b: 2 }])), ["changed 1 b"])
    }),
  )

  it.effect("is forgotten 30 days after it was last listed, but not because of downtime", () =>
    Effect.gen(function* () {
      const { poll } = yield* makePolls(LIST, {})
      const after = (days: number, ...ids: Array<number>) =>
        Effect.andThen(TestClock.adjust(`${days} days`), Effect.map(poll(ids.map((id) => ({ id }))), summary))
      yield* after(0, 1, 2)
      assert.isEmpty(yield* after(60, 1, 2))
      yield* after(30)
      assert.isEmpty(yield* after(0, 1))
      yield* after(2)
      assert.deepStrictEqual(yield* after(0, 1, 2), ["new 2"])
    }),
  )
})

describe("a poll", () => {
  it.effect("waits for Retry-After, repeats only that page, and sends secrets and each page's ETag", () =>
    Effect.gen(function* () {
      const polls = yield* makePolls({ ...PAGED, headers: { "X-Key": "env:KEY" } }, {})
      const replies: Array<Reply> = [
        { headers: { etag: "a" }, body: { results: [{ id: 1 }], next: "?2" } },
        { status: 429, headers: { "retry-after": "20" } },
        { headers: { etag: "b" }, body: { results: [{ id: 2 }] } },
        { status: 304 },
        { body: { results: [{ id: 3 }] } },
      ]
      polls.reply = () => replies.shift()!
      assert.deepStrictEqual(summary(yield* polls.run(3)), ["new 1", "new 2", "new 3"])
      assert.deepStrictEqual(
        polls.requests.map(({ time, url, headers }) =>
          [time / 1000, url.search, headers["if-none-match"], headers["x-key"]].join(),
        ),
        ["0,,,s3cret", "0,?2,,s3cret", "20,?2,,s3cret", "60,,a,s3cret", "60,?2,b,s3cret"],
      )
      assert.isNull(polls.error)
    }),
  )

  const FAULTS: Record<string, readonly [events: number, (page: number) => Reply]> = {
    "check the credentials": [0, () => ({ status: 401, body: "s3cret" })],
    "redirects are not followed": [0, () => ({ status: 302 })],
    "is not JSON": [0, () => ({ body: "s3cret" })],
    'no list at "results"': [0, () => ({ body: {} })],
    "nested more than 256 levels": [0, () => ({ body: `{"results":${"[".repeat(50_000)}1.0${"]".repeat(50_000)}}` })],
    "check id": [1, () => ({ body: { results: [null, {}, { id: 0 }] } })],
    "is not a URL": [1, () => ({ body: { results: [{ id: 1 }], next: "token" } })],
    "is not at http://127.0.0.1,": [1, () => ({ body: { results: [{ id: 1 }], next: "https://127.0.0.1/" } })],
    "leads to an earlier page": [2, (id) => ({ body: { results: [{ id }], next: "?2" } })],
    "more than 100 pages": [100, (id) => ({ body: { results: [{ id }], next: `?${id}` } })],
    "more than 10000 elements": [
      10_000,
      () => ({ body: { results: Array.from({ length: 10_001 }, (_, id) => ({ id })) } }),
    ],
  }

  it.effect.each(Object.keys(FAULTS))("emits what it could read, and reports: %s", (reason) =>
    Effect.gen(function* () {
      const polls = yield* makePolls({ ...PAGED, url: `${url}?key=s3cret` }, {})
      const [events, reply] = FAULTS[reason]!
      polls.reply = () => reply(polls.requests.length)
      assert.lengthOf(yield* polls.run(), events)
      assert.include(polls.error, reason)
      assert.notInclude(polls.error, "s3cret")
    }),
  )
})
