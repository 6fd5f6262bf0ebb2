import { truncateSync } from "node:fs"
import { join } from "node:path"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { checkSeeds } from "../../server/seeds.ts"
import { BIN, launchNode, temporaryFolder, writeFiles } from "../support/process.ts"
import { resourcesOf, startRuntime } from "../support/runtime.ts"

const NETWORK = { id: "n", module: "evm-rpc", config: { url: "http://127.0.0.1:9", chain_id: 1 } }
const EVENT = "event Transfer(address indexed from, address indexed to, uint256 value)"
const OPTIONS = { plugins: [evmRpc], startAfter: Effect.never }

const many = <A>(count: number, make: (i: number) => A): Array<A> => Array.from({ length: count }, (_, i) => make(i))
const digits = (i: number) => String(i).padStart(40, "a")
const nested = (depth: number) => "[".repeat(depth) + "]".repeat(depth)
const monitor = (selector: object, fields: object = {}) => ({
  id: "m",
  network: "n",
  selector: { kind: "event", event: EVENT, ...selector },
  sinks: [],
  ...fields,
})

/** The problems of seed files, as lines; none if they are accepted. */
const problemsOf = Effect.fnUntraced(function* (files: Record<string, unknown>, prepare = (_folder: string) => {}) {
  const directory = yield* temporaryFolder
  yield* writeFiles(directory, { "networks/n.json": NETWORK, ...files })
  prepare(directory)
  const runtime = yield* startRuntime(OPTIONS)
  return yield* checkSeeds(directory).pipe(
    Effect.as([]),
    Effect.catchTag("SeedsRefused", ({ problems }) => Effect.succeed(problems.map((p) => `${p.path}: ${p.message}`))),
    Effect.provide(Layer.merge(NodeServices.layer, Layer.succeedContext(runtime))),
  )
}, Effect.scoped)

describe("an input with very many problems", () => {
  const COUNT = 20_000
  const keys = Object.fromEntries(many(COUNT, (i) => [`k${i}`, 1]))
  const state = { kind: "state", reads: { b: { balance: "$key" } }, each: many(10_000, () => ({ key: null })) }
  const MONITORS: Record<string, object> = {
    addresses: monitor({ address: many(COUNT, digits) }),
    "numbers for addresses": monitor({ address: many(COUNT, (i) => i) }),
    "unknown keys": monitor({}, keys),
    sinks: monitor({}, { sinks: many(COUNT, (i) => (i % 2 === 0 ? `s${i}` : `s ${i}`)) }),
    "ABI items": monitor({}, { selector: { kind: "event", abi: many(COUNT, (i) => `event E${i}(uint7 a)`) } }),
    "values of an argument": monitor({ args: { to: many(COUNT, digits) } }),
    "table rows": monitor({}, { selector: state }),
  }

  for (const [name, definition] of Object.entries(MONITORS))
    it.live(`is refused with the first 20 and a count of the rest: ${name}`, () =>
      Effect.gen(function* () {
        const seeded = yield* problemsOf({ "monitors/m.json": JSON.stringify([definition], null, 1) })
        const runtime = yield* startRuntime({ ...OPTIONS, resources: { networks: [NETWORK] } })
        const refused = yield* Effect.flip(resourcesOf(runtime).putMonitor(definition))
        assert(refused._tag === "Refused")
        for (const problems of [seeded, refused.problems.map(({ message }) => message)]) {
          assert.lengthOf(problems, 21)
          assert.include(problems[20], `${COUNT - 20} more problems`)
        }
      }),
    )

  it.live("is counted across definitions, files and lists, and each problem has its line", () =>
    Effect.gen(function* () {
      const problems = yield* problemsOf({
        "monitors/a.yaml": many(3000, (i) => `- ${JSON.stringify(monitor({}, { id: `m${i}`, sinks: ["x"] }))}`).join(
          "\n",
        ),
        "lists/k.csv": "a,b\n".repeat(50),
        "lists/l.json": many(1000, (i) => i),
        ...Object.fromEntries(many(100, (i) => [`sinks/s${i}.json`, { id: `s${i}`, module: "none", config: {} }])),
      })
      assert.lengthOf(problems, 21)
      assert.include(problems[20], "4130 more problems")
      const [, second] = yield* problemsOf({ "monitors/a.yaml": "- id: a\r\n- id: a\r\n\r\n-   7" })
      assert.match(second!, /\(line 1, column 7\)/)
    }),
  )
})

describe("input above a limit", () => {
  const NESTING = /nested more than 256 levels deep/
  const MANY_KEYS = /this map has more than 10000 keys.*\(line [12], /
  const bomb = (line: (previous: string) => string, first: string) =>
    `id: m\nl0: &l0 ${first}\n${many(30, (i) => `l${i + 1}: &l${i + 1} ${line(`*l${i}`)}`).join("\n")}`
  const withAbi = (abi: unknown) => monitor({}, { selector: { kind: "event", abi } })
  const structs = many(9, (i) => `struct S${i + 1} { S${i} a; S${i} b; }`)

  const FILES: Record<string, readonly [extension: string, content: unknown, expected: RegExp]> = {
    "nested JSON": ["json", `{"id":"m","selector":${nested(100_000)}}`, NESTING],
    "JSON that is nested between errors": ["json", "[},".repeat(100_000), /invalid JSON/],
    "nested YAML in brackets": ["yaml", `id: m\nselector: ${nested(100_000)}`, NESTING],
    "nested YAML in blocks": ["yaml", `id: m\nselector:\n ${"- ".repeat(10_000)}x`, NESTING],
    "YAML that is nested by aliases": [
      "yaml",
      bomb((alias) => `${"[".repeat(200)}${alias}${"]".repeat(200)}`, "x"),
      NESTING,
    ],
    "aliases that multiply": ["yaml", bomb((alias) => `[${many(9, () => alias)}]`, "x"), /aliases expand to more/],
    "merges that multiply": [
      "yaml",
      bomb((alias) => `{ <<: [${alias}, ${alias}] }`, "{ a: 1 }"),
      /aliases expand to more/,
    ],
    "a map with very many keys": ["yaml", `id: m\n${many(70_000, (i) => `k${i}: 1\n`).join("")}`, MANY_KEYS],
    "such a map in braces": ["yaml", `id: m\nlabels: { ${many(70_000, (i) => `k${i}: 1`).join(", ")} }`, MANY_KEYS],
    "aliases of a long text": ["yaml", `id: &a ${"x".repeat(100_000)}\nb: [${many(1000, () => "*a")}]`, /64 MiB/],
    "an ABI as nested text": ["json", withAbi(nested(100_000)), NESTING],
    "a large ABI": ["json", withAbi(`event A()${" ".repeat(17 * 2 ** 20)}`), /larger than 16 MiB/],
    "nested tuples": ["json", withAbi(`event A(${"(".repeat(1000)}bool${")".repeat(1000)})`), /16 levels/],
    "nested arrays": [
      "json",
      withAbi([{ type: "event", name: "A", inputs: [{ type: `bool${"[]".repeat(100_000)}` }] }]),
      /16 levels/,
    ],
    "structs that multiply": [
      "json",
      withAbi(["struct S0 { bool a; }", ...structs, ...many(1000, (i) => `event E${i}(S9 a)`)]),
      /more than 200000 parameters/,
    ],
  }

  for (const [name, [extension, content, expected]] of Object.entries(FILES))
    it.live(`is refused in a seed, naming the limit: ${name}`, () =>
      Effect.map(problemsOf({ [`monitors/m.${extension}`]: content }), ([first]) => assert.match(first!, expected)),
    )

  it.live("is refused by the size of its file, without being read", () =>
    Effect.gen(function* () {
      const files = { "monitors/m.json": "", "lists/l.txt": "" }
      const problems = yield* problemsOf(files, (folder: string) => {
        for (const path of Object.keys(files)) truncateSync(join(folder, path), 2 ** 30)
      })
      assert.match(
        problems.join("\n"),
        /^monitors\/m.json: is larger than 64 MiB.*\nlists\/l.txt: is larger than 256 MiB/,
      )
    }),
  )

  it.live("is refused if its YAML would fill the heap", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const monitor = `id: m\nselector:\n  address:\n${"  - 1\n".repeat(500_000)}`
      yield* writeFiles(folder, { "monitors/m.yaml": monitor })
      const args = ["--max-old-space-size=200", BIN, "check"]
      const check = yield* launchNode(args, { cwd: folder, env: { BLOCKWATCHER_SEEDS_DIR: folder } })
      assert.strictEqual(yield* check.ended, 1)
      assert.match(check.output.stdout + check.output.stderr, /monitors\/m\.yaml: .*too large for a heap of/)
    }),
  )

  const values = () => many(1_500_000, (i) => `0x${digits(i)}`)
  const LISTS: Record<string, () => Record<string, unknown>> = {
    lines: () => ({ "lists/l.txt": values().join("\n") }),
    JSON: () => ({ "lists/l.json": values() }),
    "several files": () =>
      Object.fromEntries(many(10, (i) => [`lists/l${i}.txt`, values().slice(-150_000).join("\n")])),
  }
  for (const [name, files] of Object.entries(LISTS))
    it.live(`is refused if its lists would fill the heap: ${name}`, () =>
      Effect.gen(function* () {
        const folder = yield* temporaryFolder
        yield* writeFiles(folder, files())
        const args = ["--max-old-space-size=150", BIN, "check"]
        const check = yield* launchNode(args, { cwd: folder, env: { BLOCKWATCHER_SEEDS_DIR: folder } })
        assert.strictEqual(yield* check.ended, 1)
        assert.match(check.output.stdout + check.output.stderr, /lists\/l.*raise Node's --max-old-space-size to \d+/)
      }),
    )

  it.live("is refused in the resources of a program", () =>
    Effect.gen(function* () {
      const cycle: Record<string, unknown> = {}
      cycle["self"] = cycle
      const shared = many(40, () => 0).reduce<unknown>((inner) => [inner, inner], "x".repeat(1000))
      for (const [value, expected] of [
        [JSON.parse(nested(100_000)), NESTING],
        [cycle, NESTING],
        [shared, /64 MiB/],
      ]) {
        const resources = { networks: [{ ...NETWORK, config: { url: value } }], monitors: [withAbi([value])] }
        const refused = yield* Effect.flip(startRuntime({ ...OPTIONS, resources }))
        assert(refused._tag === "Refused")
        assert.deepEqual(
          refused.problems.map(({ path }) => path),
          ["networks.0.config", "monitors.0.selector"],
        )
        assert.match(refused.message, expected)
      }
    }),
  )
})

it.live("a list may have 200,000 addresses in the heap of a small container", () =>
  Effect.gen(function* () {
    const folder = yield* temporaryFolder
    yield* writeFiles(folder, { "lists/l.txt": many(200_000, (i) => `0x${digits(i)}`).join("\n") })
    const args = ["--max-old-space-size=256", "--max-semi-space-size=4", BIN, "check"]
    const check = yield* launchNode(args, { cwd: folder, env: { BLOCKWATCHER_SEEDS_DIR: folder } })
    assert.strictEqual(yield* check.ended, 0, check.output.stderr)
  }),
)

it.live("a map in YAML may have 10,000 keys, and a sequence more values", () =>
  Effect.gen(function* () {
    const names = many(10_000, (i) => `"0x${digits(i)}": n${i}`)
    const start = `id: n\nmodule: evm-rpc\nconfig: ${JSON.stringify(NETWORK.config)}\nnames:`
    const files = {
      "networks/a.yaml": `${start.replace("n", "a")}\n${names.map((name) => `  ${name}\n`).join("")}  # the end\n`,
      "networks/b.yaml": `${start.replace("n", "b")} { ${names.join(", ")}, }`,
      "lists/l.yaml": `[${many(20_000, (i) => `v${i}`).join(", ")}]`,
    }
    assert.deepEqual(yield* problemsOf(files), [])
  }),
)

it.live("monitors in YAML may share an anchor thousands of times", () =>
  Effect.gen(function* () {
    const copies = many(2000, (i) => `- { <<: *first, id: m${i} }`)
    const text = [`- &first ${JSON.stringify(monitor({}))}`, ...copies].join("\n")
    assert.deepEqual(yield* problemsOf({ "monitors/a.yaml": text }), [])
  }),
)
