import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { parse } from "yaml"
import { seedSchemas } from "../../core/definitions/seeds/json-schemas.ts"
import { readSeedFiles } from "../../core/definitions/seeds/read.ts"
import webhook from "../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import httpJson from "../../plugins/sources/http-json/index.ts"
import { readDirectory } from "../../server/seeds/directory.ts"
import { temporaryFolder, writeFiles } from "../support/process.ts"
import { validatorOf } from "../support/seed-schemas.ts"

// package/code-blocks.extended.test.ts runs the command, and validates the manual's seeds.

const pair = { ...webhook, name: "pair", config: Schema.Struct({ at: Schema.Tuple([Schema.String, Schema.Int]) }) }
const schemas = seedSchemas([evmRpc, httpJson, webhook, pair])
const validate = validatorOf(schemas)

const ADDRESS = `0x${"ab".repeat(20)}`

const VALID: Record<string, object> = {
  network: { id: "n", module: "evm-rpc", config: { chain_id: 1, url: "env:URL" } },
  monitor: { id: "m", network: "n", selector: { kind: "block" } },
  sink: { id: "s", module: "webhook", config: { url_secret: "env:URL" } },
  list: { id: "l", values: [] },
  route: { id: "r", match: {}, sinks: ["s"] },
  silence: { id: "q", match: {}, until: "2030-01-31T18:00:00Z" },
  watch: { id: "w", addresses: [] },
  test: { monitor: "m", events: [] },
}

describe("the JSON Schemas of seeds", () => {
  it.each([
    ...Object.keys(VALID).map((kind) => [kind, "$schema: ../x.json"]),
    ["network", "journal_depth: 5"],
    ["monitor", `selector: { kind: event, address: ${ADDRESS}, abi: { file: abis/a.json } }`],
    ["monitor", "{ severity: Critical, gate: { type: MAX_ONCE, window_ms: 5 } }"],
    ["monitor", "{ severity: null, gate: null, predicate: null, labels: { tier: 1 } }"],
    ["monitor", "gate: { type: sum, of: x, above: 100000000000000000000, window: 1h }"],
    ["sink", "{ buffer: durable, retry: { max_attempts: 3 } }"],
    ["sink", "{ module: pair, config: { at: [a, 1] } }"],
    ["list", `values: [${ADDRESS}, a]`],
    ["route", "{ match: { severity: critical }, sinks: s }"],
    ["silence", "until: 2030-01-31 19:00 +0100"],
    [
      "watch",
      `addresses: [{ network: n, address: ${ADDRESS}, presets: { a: false, b: { percent: 0.5, to: [${ADDRESS}] } } }]`,
    ],
    ["test", "events: [{ at: 30s, args: { value: 9 }, expect: match }]"],
  ])("accept a %s with %s, alone and in a list", (kind, keys) => {
    const seed = { ...VALID[kind], ...parse(keys) }
    assert.strictEqual(validate(kind, seed) + validate(kind, [seed]), "")
  })

  it("accept reads and members that come from a plugin", () => {
    const reads = { debt: { plugin: "debt", args: ["$key", 1], decimals: 6 } }
    const selector = { kind: "state", each: { plugin: "borrowers", args: [1] }, reads }
    assert.strictEqual(validate("monitor", { id: "m", network: "n", selector }), "")
  })

  it("accept a list that is only its values", () => assert.strictEqual(validate("list", ["a", "b"]), ""))

  it.each([
    ["network", "module: evm", "/module"],
    ["network", "config: { chain_id: 1, url: x, confirmation: 3 }", '"confirmation"'],
    ["network", "config: { chain_id: one, url: x }", "/config/chain_id"],
    ["network", "journalDepth: 5", '"journalDepth"'],
    ["monitor", "id: my monitor", "/id"],
    ["monitor", "sink: [s]", '"sink"'],
    ["monitor", "severity: high", "/severity"],
    ["monitor", "selector: { kind: events }", "/selector/kind"],
    ["monitor", "selector: { event: x }", '"kind"'],
    ["monitor", "selector: { kind: event, adress: x }", '"adress"'],
    ["monitor", "selector: { kind: event, address: 5 }", "/selector/address"],
    ["monitor", "selector: { kind: event, include: [tokens] }", "/selector/include/0"],
    ["monitor", "selector: { kind: state, reads: { a: { balanse: x } } }", '"balanse"'],
    ["monitor", "gate: { type: treshold, count: 2, window: 1h }", "/gate/type"],
    ["monitor", "gate: { type: threshold, count: 2 }", '"window"'],
    ["monitor", "gate: { type: threshold, count: 2, window: 1 hour }", "/gate/window"],
    ["monitor", "gate: { type: max_once, count: 2, window: 1h }", '"count"'],
    ["monitor", "gate: { type: EDGE, repeatWhen: x }", '"repeatWhen"'],
    ["sink", "config: { url_secret: HOOK_URL }", "/config/url_secret"],
    ["sink", "retry: { attempts: 3 }", '"attempts"'],
    ["sink", "buffer: disk", "/buffer"],
    ["sink", "{ module: pair, config: { at: [a, b] } }", "/config/at/1"],
    ["list", "values: [1]", "/values/0"],
    ["route", "match: { severity: [urgent] }", "/match/severity"],
    ["silence", "until: 2030-01-31T18:00:00", "/until"],
    ["watch", "addresses: [{ network: n, adress: x }]", '"adress"'],
    ["test", "events: [{ expect: matched }]", "/events/0/expect"],
  ])("refuse a %s with %s", (kind, keys, place) => {
    const seed = { ...VALID[kind], ...parse(keys) }
    for (const file of [seed, [seed]]) assert.include(validate(kind, file), place)
  })

  it.live("are not read as seeds wherever they lie, unlike a seed of the same name", () =>
    Effect.gen(function* () {
      const directory = yield* temporaryFolder
      for (const folder of [".", "schemas", "monitors", "lists/schemas", "mixed"])
        yield* writeFiles(directory, { [`${folder}/list.schema.json`]: schemas.list })
      yield* writeFiles(directory, { "sinks/sink.schema.json": VALID["sink"], "mixed/m.json": VALID["monitor"] })
      const { files, ignored } = yield* Effect.provide(readDirectory(directory), NodeServices.layer)
      assert.deepStrictEqual(
        [...files, ...ignored].map(({ path }) => path),
        ["sinks/sink.schema.json", "mixed"],
      )
    }),
  )
})

describe("$schema in a seed", () => {
  it.effect.each([
    ["a.json", '{\n  <"$schema": "../a.json",\n  >"id": "a", "config": { "$schema": "kept" }\n}'],
    ["a.json", '\uFEFF{\r\n  "config": { "$schema": "kept" },<\r\n  "$schema": "..\\\\a.json",>\r\n  "id": "a"\r\n}'],
    ["a.json", '{ "id": "a"<, "$schema" : "x"> }'],
    ["a.json", '[{ <"$schema": "x", >"id": "a" }]'],
    ["a.yaml", "<$schema: x\n>id: a"],
  ] as const)("changes neither its definition nor its hash: %j", ([path, marked]) =>
    Effect.gen(function* () {
      const read = (text: string) =>
        Effect.map(readSeedFiles([{ kind: "sink", path, text }]), ({ seeds }) => [seeds[0]!.input, seeds[0]!.hash])
      assert.deepStrictEqual(yield* read(marked.replaceAll(/[<>]/g, "")), yield* read(marked.replace(/<.*>/s, "")))
    }),
  )
})
