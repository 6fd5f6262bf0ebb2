import { assert, describe, it } from "@effect/vitest"
import { Effect, Predicate } from "effect"
import { DEFINED_KINDS, type DefinedKind } from "../../../core/definitions/catalog/stored-definitions.ts"
import { Blockwatcher, layerSqlite } from "../../../core/index.ts"
import log from "../../../plugins/sinks/log/index.ts"
import { makeHarness } from "../../core/runtime/cluster/harness.ts"
import { postgresServer } from "../../support/postgres-server.ts"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { databaseFile } from "../../support/runtime.ts"
import { choices } from "../../support/seed.ts"
import { type Api, apiOf, NOWHERE, PAUSED, startApi, VAULT } from "./api.ts"

const postgres = postgresServer()

const OTHER = `0x${"22".repeat(20)}`

/** The values that an update may give to each key. Some are refused, alone or together with others. */
const VALUES: Record<DefinedKind, Record<string, ReadonlyArray<unknown>>> = {
  network: {
    module: ["evm-rpc"],
    config: [
      {},
      { confirmations: 3 },
      { confirmations: null },
      { urls: [NOWHERE] },
      { abi_services: false },
      { abi_services: { sourcify_url: NOWHERE, etherscan_key: null } },
      { chain_id: null },
    ],
    journalDepth: [50, 2000, null],
    names: [{ [VAULT]: "Vault" }, { [OTHER]: "Other" }, { [VAULT]: null }, null],
    explorer: ["https://example.org", null],
  },
  sink: {
    config: [{ timeout_ms: 500 }, { headers: { a: "1" } }, { headers: { a: null, b: "2" } }, { headers: null }],
    retry: [{ maxAttempts: 3 }, { maxBackoffMs: 900, maxAttempts: null }, { initialBackoffMs: 5000 }, null],
    throttle: [{}, { windowMs: 5 }, { maxDeliveries: 7 }, null],
    concurrency: [3, null],
    buffer: ["DURABLE", "MEMORY", null],
    resets: [true, false, null],
    confirmations: [6, "finalized", { x: 1, other: 2 }, null],
  },
  monitor: {
    selector: [{ address: [OTHER] }, { address: null }, { kind: "block" }, { kind: "event", event: PAUSED }],
    predicate: ["block.number > 5", null],
    gate: [
      { type: "THRESHOLD", count: 2, window: "1h" },
      { type: "MAX_ONCE", window: "1s" },
      { type: "SUM", of: "1", above: "5", window: "1d" },
      { by: null },
      null,
    ],
    sinks: [["chat"], ["x", "chat"], [], null],
    enabled: [true, false, null],
    severity: ["INFO", null],
    labels: [{ a: "1" }, { a: null, b: "2" }, null],
  },
  route: {
    match: [{ severity: null }, { severity: ["INFO"] }, { labels: { a: "1" } }, { labels: { a: null, b: "2" } }, null],
    sinks: [["chat"], ["x", "chat"]],
    faults: [true, null],
    faultSeverity: [["WARNING"], null],
  },
  silence: {
    match: [{ keys: null }, { keys: ["b"] }, { monitors: ["x"] }, { severity: null }],
    from: ["2900-01-01T01:00:00+01:00", null],
    until: ["2950-01-01T00:00:00Z", "2960-01-01T00:00:00Z", null],
    comment: ["Planned", null],
    sinks: [["chat"], null],
    faults: [true, false, null],
  },
  watch: {
    addresses: [
      [{ network: "x", address: VAULT }],
      [
        { network: "x", address: OTHER },
        { network: "x", address: VAULT, abi: [PAUSED] },
      ],
      [{ network: "x", address: VAULT, abi: null, name: "New" }],
    ],
    presets: [
      { "safe-executed": false },
      { "funds-leaving": { percent: 30 } },
      { "funds-leaving": { percent: null } },
      null,
    ],
  },
}

/** The algorithm of RFC 7396, in which another `kind` or `type` also starts anew. */
const merged = (target: any, patch: any): any => {
  if (!Predicate.isObject(patch)) return patch
  const isSame = ["kind", "type"].every((tag) => !(tag in patch) || patch[tag] === target?.[tag])
  const result = Predicate.isObject(target) && isSame ? { ...target } : {}
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete result[key]
    else result[key] = merged(result[key], value)
  }
  return result
}

describe("an update", () => {
  it.live.each(DEFINED_KINDS)(
    "of a %s equals the put of the merged definition, and an empty one changes nothing",
    (kind) =>
      Effect.gen(function* () {
        const updated = yield* startApi()
        const put = yield* startApi()
        const random = choices(DEFINED_KINDS.indexOf(kind))
        const revisions = new Set<string>()
        for (let round = 0; round < 40; round++) {
          const before = yield* updated.read(kind)
          assert.deepStrictEqual(yield* put.read(kind), before)
          assert.deepStrictEqual(yield* updated.update(kind, {}), before)
          revisions.add(before.revision)
          const patch = Object.fromEntries(
            Object.entries(VALUES[kind])
              .filter(() => random.chance(0.4))
              .map(([key, values]) => [key, values[random.between(0, values.length - 1)]]),
          )
          const whole = { ...merged(before.input, patch), ...(kind === "watch" && { keepAbis: true }) }
          const actual = yield* updated.mutate("update", kind, { id: "x", ...patch })
          const expected = yield* put.mutate("put", kind, whole)
          assert.deepStrictEqual(actual.data, expected.data ?? null, JSON.stringify([before, patch, actual.errors]))
        }
        assert.isAbove(revisions.size, 5)
      }),
  )

  it.live.each(DEFINED_KINDS)("of a %s that does not exist is NOT_FOUND", (kind) =>
    Effect.gen(function* () {
      const api = yield* startApi()
      assert.match(yield* api.refusal("update", kind, { id: "y" }), /^NOT_FOUND: .*"y" does not exist; there are .*"x"/)
      assert.isNull(yield* api.read(kind, "y"))
    }),
  )

  it.live("obeys ifRevision and validateOnly, and is in the audit log under its own name", () =>
    Effect.gen(function* () {
      const api = yield* startApi()
      const before = yield* api.read("monitor")
      assert.isFalse((yield* api.update("monitor", { enabled: false, validateOnly: true })).input.enabled)
      assert.match(yield* api.refusal("update", "monitor", { enabled: false, ifRevision: "old" }), /^CONFLICT/)
      assert.deepStrictEqual(yield* api.read("monitor"), before)
      const after = yield* api.update("monitor", { enabled: false, ifRevision: before.revision })
      assert.deepStrictEqual(after.input, { ...before.input, enabled: false })
      const { nodes } = yield* api.query(
        "auditLog(last: 1, changesOnly: true) { nodes { operation resource before after } }",
      )
      assert.nestedInclude(nodes[0], {
        operation: "updateMonitor",
        resource: "x",
        "before.enabled": true,
        "after.enabled": false,
      })
    }),
  )

  it.live("gives another plugin nothing of the old config, and keeps the sink's other keys", () =>
    Effect.gen(function* () {
      const api = yield* startApi()
      assert.match(yield* api.refusal("update", "sink", { module: "ntfy" }), /config\.url: is missing/)
      const { input } = yield* api.update("sink", { module: "log" })
      assert.deepInclude(input, { config: {}, confirmations: 12, concurrency: 2 })
    }),
  )

  it.live("keeps the ABI of an address until it is set to null", () =>
    Effect.gen(function* () {
      const api = yield* startApi()
      const vault = { network: "x", address: VAULT }
      const linked = { ...vault, address: `https://etherscan.io/address/${VAULT}` }
      assert.deepStrictEqual((yield* api.update("watch", { addresses: [linked] })).input.addresses, [
        { ...vault, abi: [PAUSED] },
      ])
      assert.deepStrictEqual((yield* api.update("watch", { addresses: [{ ...vault, abi: null }] })).input.addresses, [
        vault,
      ])
    }),
  )

  it.live("refuses a map of confirmations that lacks a network which feeds the sink", () =>
    Effect.gen(function* () {
      const api = yield* startApi()
      const lacking = /^INVALID: .*no value for the network "other"/
      assert.match(yield* api.refusal("update", "sink", { confirmations: { x: 30 } }), lacking)
      yield* api.update("sink", { confirmations: { x: 30, other: 12 } })
      assert.match(yield* api.refusal("update", "sink", { confirmations: { other: null } }), lacking)
      assert.deepStrictEqual((yield* api.update("sink", { confirmations: { x: 6 } })).input.confirmations, {
        x: 6,
        other: 12,
      })
    }),
  )

  it.live("refuses to keep a header under another case", () =>
    Effect.gen(function* () {
      const api = yield* startApi()
      yield* api.update("sink", { config: { headers: { Authorization: "old" } } })
      for (const authorization of ["new", null]) {
        const refusal = yield* api.refusal("update", "sink", { config: { headers: { authorization } } })
        assert.include(refusal, "set config.headers.Authorization to null")
      }
      const { input } = yield* api.update("sink", {
        config: { headers: { Authorization: null, authorization: "new" } },
      })
      assert.hasAllKeys(input.config.headers, ["authorization"])
    }),
  )

  it.live("refuses a masked URL that was edited", () =>
    Effect.gen(function* () {
      const api = yield* startApi()
      for (const path of ["/***/v2", "/v2/***", "/***?a=1"])
        assert.match(
          yield* api.refusal("update", "sink", { config: { url: NOWHERE + path } }),
          /config\.url: .*write the whole URL/,
        )
      // The masks of two URLs of one provider are the same, so only the path tells them apart.
      const urls = [`${NOWHERE}/***`, `${NOWHERE}/***/v2`]
      assert.match(yield* api.refusal("update", "network", { config: { urls } }), /config\.urls\.1: .*the whole URL/)
    }),
  )

  it.live("keeps a key whose variable has no value, which a put refuses", () =>
    Effect.gen(function* () {
      const api = yield* startApi()
      const before = yield* api.update("network", { config: { confirmations: 64 } })
      for (const keys of ["config: { confirmations: $depth }", "plugin: { evm_rpc: { confirmations: $depth } }"]) {
        const { data } = yield* api.send(
          `mutation ($depth: JSON) { updateNetwork(input: { id: "x", ${keys} }) { input revision } }`,
        )
        assert.deepStrictEqual(data.updateNetwork, before)
      }
      const selector = `{ kind: "event", address: $token, event: "${PAUSED}" }`
      const { errors } = yield* api.send(
        `mutation ($token: JSON) { putMonitor(input: { id: "x", network: "x", selector: ${selector} }) { id } }`,
      )
      assert.include(errors[0]?.message, "selector.address")
    }),
  )

  it.live("changes nothing for an empty object, and its description says how to clear a key", () =>
    Effect.gen(function* () {
      const api = yield* startApi()
      const [route, sink] = [yield* api.read("route"), yield* api.update("sink", { config: { headers: { a: "1" } } })]
      assert.deepStrictEqual(yield* api.update("route", { match: {} }), route)
      assert.deepStrictEqual(yield* api.update("sink", { config: { headers: {} } }), sink)
      assert.deepStrictEqual((yield* api.update("route", { match: { severity: null } })).input.match, {})
      assert.notProperty((yield* api.update("sink", { config: { headers: null } })).input.config, "headers")
      for (const [name, example] of [
        ["Route", "match: { severity: null }"],
        ["Sink", "config: { headers: null }"],
      ])
        assert.include((yield* api.query(`__type(name: "${name}UpdateInput") { description }`)).description, example)
    }),
  )

  it.live("says which stored keys to set to null, and only those", () =>
    Effect.gen(function* () {
      const api = yield* startApi()
      const folder = yield* temporaryFolder
      yield* writeFiles(folder, { url: NOWHERE })
      const cases: ReadonlyArray<readonly [DefinedKind, object, ReadonlyArray<string>]> = [
        ["sink", { config: { url_secret: `file:${folder}/url` } }, ["config.url"]],
        [
          "sink",
          { id: "chat", config: { url: `${NOWHERE}/hook` } },
          ["config.token", "config.channel", "config.api_url"],
        ],
        ["monitor", { gate: { window: "1h" } }, ["gate.windowMs"]],
        ["monitor", { selector: { abi: [PAUSED] } }, ["selector.event"]],
        ["network", { config: { url: NOWHERE } }, ["config.urls"]],
        ["silence", { faults: true }, ["match.keys"]],
        ["sink", { config: { timeout_ms: -1 } }, []],
        ["monitor", { selector: { event: "event (" } }, []],
        ["monitor", { predicate: "args.typo > 1" }, []],
      ]
      for (const [kind, patch, keys] of cases) {
        const refusal = yield* api.refusal("update", kind, patch)
        assert.sameMembers(
          Array.from(refusal.matchAll(/set (\S+) to null/g), ([, key]) => key),
          [...keys],
          refusal,
        )
      }
    }),
  )

  it.live("costs as much as the stored definition that it returns", () =>
    Effect.gen(function* () {
      const api = yield* startApi()
      yield* api.update("network", {
        names: Object.fromEntries(
          Array.from({ length: 6900 }, (_, i) => [`0x${`${i}`.padStart(40, "0")}`, "n".repeat(90)]),
        ),
      })
      const aliases = Array.from({ length: 29 }, (_, i) => `a${i}: names`).join(" ")
      const { errors } = yield* api.send(
        `mutation { updateNetwork(input: { id: "x", journalDepth: 77 }) { ${aliases} } }`,
      )
      assert.strictEqual(errors[0]?.extensions?.code, "TOO_COMPLEX")
      assert.isNull((yield* api.read("network")).input.journalDepth)
    }),
  )

  it("is offered to a program, where undefined omits a key", async () => {
    const sinks = [{ id: "x", module: "log", config: { level: "warn" }, confirmations: 12 }]
    await using started = await Blockwatcher.start({
      storage: layerSqlite({ path: ":memory:" }),
      plugins: [log],
      resources: { sinks },
    })
    const { updateSink } = started.resources
    const sink = await updateSink({ id: "x", concurrency: 3n, confirmations: undefined, config: { level: null } })
    assert.deepInclude(sink, { concurrency: 3, confirmations: 12, config: {} })
    const circular: Record<string, unknown> = { id: "x" }
    circular["config"] = circular
    for (const input of [null, {}, { id: 5 }, circular, JSON.parse('{ "id": "x", "__proto__": { "resets": true } }')])
      assert.propertyVal(await updateSink(input).catch((error: unknown) => error), "_tag", "Refused")
  })
})

describe("updates of different keys through two servers", () => {
  const assertAllLast = Effect.fnUntraced(function* (servers: readonly [Api, Api], id: string) {
    const labels = Object.fromEntries(Array.from({ length: 32 }, (_, i) => [`label-${i}`, "set"]))
    yield* Effect.forEach(
      Object.keys(labels),
      (name, i) => servers[i % 2]!.update("monitor", { id, labels: { [name]: "set" } }),
      { concurrency: "unbounded" },
    )
    for (const server of servers) assert.deepStrictEqual((yield* server.update("monitor", { id })).input.labels, labels)
    // To a server that has not seen the first change, the second would seem to change nothing.
    yield* servers[0].update("monitor", { id, enabled: false })
    yield* servers[1].update("monitor", { id, enabled: true })
    assert.isTrue((yield* servers[0].update("monitor", { id })).input.enabled)
  })

  it.live("all last on SQLite", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      yield* assertAllLast([yield* startApi({ path }), yield* startApi({ path })], "x")
    }),
  )

  it.live(
    "all last in a cluster",
    () =>
      Effect.gen(function* () {
        const { start } = yield* makeHarness(postgres.server, 1)
        const serveOne = Effect.flatMap(start(), ({ runtime }) => apiOf(runtime))
        yield* assertAllLast([yield* serveOne, yield* serveOne], "net-0")
      }),
    { tags: ["PostgreSQL"] },
  )
})
