import { dirname } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { unsupportedAt } from "../../../../core/storage/backup/unsupported.ts"
import { BIN, launchNode } from "../../../support/process.ts"
import { downgradeTo, migrated, newPath, onSqlite, released, sql } from "./databases.ts"

const quoted = (text: string) => `'${text.replaceAll("'", "''")}'`

const table = (name: string, definitions: ReadonlyArray<{ readonly id: string }>) => [
  `CREATE TABLE ${name} (id, definition)`,
  ...definitions.map((one) => `INSERT INTO ${name} VALUES (${quoted(one.id)}, ${quoted(JSON.stringify(one))})`),
]

const monitor = (id: string, selector: object, more: object = {}) => ({ id, network: "evm", selector, ...more })

const factory = (id: string, event: unknown, param: string) =>
  monitor(id, { kind: "state", each: { factory: { event, param } } })

it.live.each(["0007-rules", "0018-resource-changes", "0023-acknowledged"])(
  "a downgrade to %s names the networks with head_first, trust_logs or safe_service",
  (migration) =>
    Effect.gen(function* () {
      const networks = [
        { id: "a", module: "evm-rpc", config: { url: "", head_first: false, trust_logs: true, safe_service: {} } },
        { id: "old", module: "evm-rpc", config: { url: "" } },
        { id: "own", module: "own", config: { trust_logs: true } },
      ]
      const file = yield* newPath
      sql(file, ...table("networks", networks), ...table("monitors", []), ...table("sinks", []))
      assert.deepStrictEqual(yield* unsupportedAt(migration, file), [
        'network "a": config.head_first, config.trust_logs, config.safe_service',
      ])
    }),
)

it.live.each(["0018-resource-changes", "0023-acknowledged"])(
  "a downgrade to %s names the gates with critical_when or incident",
  (migration) =>
    Effect.gen(function* () {
      const gates = { a: { criticalWhen: "true", incident: "safe" }, old: { repeatWhen: "true" } }
      const monitors = Object.entries(gates).map(([id, keys]) => monitor(id, {}, { gate: { type: "edge", ...keys } }))
      const file = yield* newPath
      sql(file, ...table("networks", []), ...table("monitors", monitors), ...table("sinks", []))
      assert.deepStrictEqual(yield* unsupportedAt(migration, file), ['monitor "a": gate.critical_when, gate.incident'])
    }),
)

it.live("a downgrade to 0026-seed-bases names what users have declared and 0.5.0 lacks, and nothing that it has", () =>
  Effect.gen(function* () {
    const networks = [{ id: "evm", module: "evm-rpc", config: { head_first: true, safe_service: {} } }]
    const queue = { kind: "state", each: { queue: "timelock", address: "0x1" } }
    const gate = { type: "edge", criticalWhen: "true" }
    const monitors = [
      monitor("derived", queue),
      monitor("old", { long_window: "24h" }, { gate }),
      monitor("own", queue),
    ]
    const watches = [
      { id: "a", presets: { "setting-changed": false }, addresses: [{ presets: { "safe-queued": true } }] },
      { id: "b", addresses: [{ presets: { "funds-leaving": { exclude: "0x2" } } }] },
      { id: "old", presets: { "funds-leaving": { tokens: "0x2" } }, addresses: [{}] },
    ]
    const routes = [{ id: "old", faultSeverity: "critical" }]
    const file = yield* newPath
    sql(
      file,
      ...Object.entries({ networks, monitors, watches, routes }).flatMap(([name, rows]) => table(name, rows)),
      `CREATE TABLE derivations AS SELECT 'evm 0x1' AS id, '{"monitors":["derived"]}' AS derivation`,
    )
    assert.deepStrictEqual(yield* unsupportedAt("0026-seed-bases", file), [
      'network "evm": config.safe_service',
      'monitor "own": selector.each.queue',
      'watch "a": presets.setting-changed, presets.safe-queued',
      'watch "b": presets.funds-leaving.exclude',
    ])
  }),
)

it.live("a downgrade names what b9a265bb cannot run, and nothing else", () =>
  Effect.gen(function* () {
    assert.isEmpty(yield* unsupportedAt("0007-rules", yield* released))
    const networks = [
      { id: "evm", module: "evm-rpc", config: { url: "" } },
      { id: "own", module: "own", config: { body: {} } },
      { id: "sol", module: "solana-rpc", config: {} },
      { id: "web", module: "http-json", config: { url: "", body: {} } },
    ]
    const fields = { a: "int", b: { type: "int", path: "x" }, c: "time", d: { type: "list", path: "x", fields: {} } }
    const monitors = [
      monitor("a", { kind: "event", logs: {}, reads: { x: { code: "$to" }, y: { balance: "$to", network: "base" } } }),
      monitor("b", { kind: "state", ago: "1h", each: { function: "" }, reads: { x: { nonce: "$key" } } }),
      monitor("c", { kind: "transaction", depth: "any", reads: {}, include: ["gas"] }),
      monitor("d", { fields }, { network: "web" }),
      monitor("e", { kind: "block" }, { predicate: "abs (a) > abs(b)", gate: { type: "sum", of: "args.all.sum()" } }),
      factory("f", "event New(address indexed pool, uint256 indexed id)", "id"),
      factory("g", { inputs: [{ type: "address" }, { type: "bytes32" }] }, "1"),
      factory("pools", "event New(uint256 id, address indexed pool)", "pool"),
      monitor("old", { kind: "state", each: [{ key: "a" }] }, { predicate: "args.max == 'min(' // abs(" }),
      monitor("own", { kind: "event", logs: {} }, { network: "own" }),
    ]
    const file = yield* newPath
    sql(file, ...table("networks", networks), ...table("monitors", monitors), ...table("sinks", []))
    assert.deepStrictEqual(yield* unsupportedAt("0007-rules", file), [
      'network "sol": the built-in source solana-rpc',
      'network "web": config.body',
      'monitor "a": selector.logs, selector.reads.x.code, selector.reads.y.network',
      'monitor "b": selector.ago, selector.each.function, selector.reads.x.nonce',
      'monitor "c": selector.depth, selector.reads, gas in selector.include',
      'monitor "d": selector.fields.c, selector.fields.d',
      'monitor "e": abs(), sum()',
      'monitor "f": selector.each.factory.param',
      'monitor "g": selector.each.factory.param',
    ])
    const reads = { x: { balance: "$key", decimals: 6, unit: "A", trusted: [] } }
    const later = [
      monitor("h", { kind: "state", window: "1h", include: ["transaction"], reads }),
      monitor("i", { kind: "funds" }, { network: "sol" }),
      monitor("i2", { kind: "native_balance", include: [] }, { network: "sol", predicate: "received > 0" }),
      monitor("j", {
        kind: "event",
        include: ["gas", "calls"],
        logs: { _a: {}, b: { event: "*", optional: true } },
        reads: { x: { code: "$to", optional: true } },
      }),
      monitor("k", { kind: "state", each: { plugin: "all" }, reads: { x: { plugin: "debt", args: [] } } }),
    ]
    const sinks = ["email", "own", "slack"].map((id) => ({ id, module: id, config: { mention: {}, oauth2: {} } }))
    sql(file, ...table("monitors", later).slice(1), ...table("sinks", sinks).slice(1))
    assert.deepStrictEqual(yield* unsupportedAt("0018-resource-changes", file), [
      'monitor "h": selector.window, selector.include, selector.reads.x.decimals, selector.reads.x.unit, selector.reads.x.trusted',
      'monitor "i": the selector kind funds',
      'monitor "i2": selector.include, the field received',
      'monitor "j": calls in selector.include, selector.logs._a, selector.logs.b.optional, selector.reads.x.optional',
      'monitor "k": selector.each.plugin, selector.reads.x.plugin',
      'sink "email": config.oauth2',
      'sink "slack": config.mention',
    ])
    assert.isEmpty(yield* unsupportedAt("0006-events", file))
  }),
)

it.live("downgrade names the backfills that it fails, and what else it drops", () =>
  Effect.gen(function* () {
    const path = yield* migrated
    const backfill = (monitor: string, state: string) =>
      `INSERT INTO rereads (network, monitor, revision, sinks, from_primary, run, state, next_primary, matches, findings, earlier_sinks, request)
        VALUES ('net', '${monitor}', '', '["ledger"]', 5, 1, '${state}', 9, 0, '{}', '[]', '{"to":20}')`
    sql(
      path,
      backfill("whales", "running"),
      backfill("finished", "done"),
      `INSERT INTO routes (id, definition, revision) VALUES ('on-call', '{"id":"on-call","faults":true}', '')`,
      "INSERT INTO open_incidents VALUES ('net', 'pager', '', 'a', 'whales')",
    )
    yield* downgradeTo("0023-acknowledged", onSqlite(path))
    const env = { BLOCKWATCHER_DATABASE_URL: `sqlite:${path}` }
    const { ended, output } = yield* launchNode([BIN, "downgrade", yield* newPath], { cwd: dirname(path), env })
    assert.strictEqual(yield* ended, 0, output.stderr)
    assert.match(
      output.stdout,
      /backfill of monitor "whales".*`blockwatcher backfill whales --from 5 --to 20 --sink ledger`/,
    )
    assert.match(output.stdout, /route "on-call"[^]*sink "pager"/)
    assert.notInclude(output.stdout, "finished")
  }),
)

it.live("a downgrade to 0023-acknowledged names long_window and optional reads", () =>
  Effect.gen(function* () {
    const selector = { kind: "state", window: "1h", long_window: "24h", reads: { a: {}, b: { optional: true } } }
    const file = yield* newPath
    const network = { id: "evm", module: "evm-rpc", config: {} }
    const sampling = { id: "m", network: "evm", selector, predicate: "forwarded == null && reads.returned > 0" }
    const solana = { id: "sol", module: "solana-rpc", config: {} }
    const funds = { id: "s", network: "sol", selector: { kind: "funds", long_window: "24h" } }
    sql(file, ...table("networks", [network, solana]), ...table("monitors", [sampling, funds]), ...table("sinks", []))
    const lines = [
      'monitor "m": selector.long_window, the field forwarded, selector.reads.b.optional',
      'monitor "s": selector.long_window',
    ]
    assert.deepStrictEqual(yield* unsupportedAt("0023-acknowledged", file), lines)
  }),
)
