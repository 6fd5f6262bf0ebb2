import { assert } from "@effect/vitest"
import { Effect, Struct } from "effect"
import type { AuditFilter, AuditRow } from "../../../../core/storage/operations/audit.ts"
import { Storage } from "../../../../core/storage/storage.ts"
import { monitor } from "../builders.ts"
import type { Test } from "./steps.ts"

const row = (id: string, fields: Partial<AuditRow> = {}): AuditRow => ({
  id,
  time: 1,
  actor: "ann",
  operation: "putMonitor",
  kind: "monitor",
  resource: "m",
  details: `{"text":"it's ? $1 \\\\"}`,
  outcome: "SUCCEEDED",
  code: null,
  noEffect: false,
  ...fields,
})

const rowsOf = (filter: Partial<AuditFilter> = {}, page: { before?: number; limit?: number } = {}) =>
  Storage.use(({ auditRows }) =>
    auditRows({ by: null, changesOnly: false, ...filter }, { before: Number.MAX_SAFE_INTEGER, limit: 999, ...page }),
  )

const ids = (...how: Parameters<typeof rowsOf>) =>
  Effect.map(rowsOf(...how), (rows) => rows.map(({ id }) => id).join(""))

/** The part of the contract about the audit log. */
export const audit = (test: Test): void => {
  test("a row is completed once, by a change or by its outcome", () =>
    Effect.gen(function* () {
      const storage = yield* Storage
      for (const id of "ab") yield* storage.putAuditRow(row(id, { outcome: "UNKNOWN", details: "{}" }))
      yield* storage.change({ putMonitors: [monitor("m")], audit: [row("a"), row("c")] })
      const failed = { outcome: "FAILED", code: "NOT_OWNER" } as const
      for (const id of "ab") yield* storage.putAuditRow(row(id, failed))
      const rows = (yield* rowsOf()).map(Struct.omit(["seq"]))
      assert.deepStrictEqual(rows, [row("c"), row("b", failed), row("a")])
    }))

  test("a change and its rows commit together or not at all", () =>
    Effect.gen(function* () {
      const storage = yield* Storage
      const [putMonitors, rows] = [[monitor("m")], Array.from({ length: 250 }, (_, i) => row(`${i}`))]
      const unwritable = row("x", { actor: null as never })
      assert.strictEqual(
        (yield* Effect.flip(storage.change({ putMonitors, audit: [...rows, unwritable] })))._tag,
        "StorageError",
      )
      assert.strictEqual(
        (yield* Effect.flip(storage.change({ putMonitors, audit: rows, basedOn: -1 })))._tag,
        "StaleResources",
      )
      assert.deepStrictEqual([(yield* storage.resources).monitors, yield* rowsOf()], [[], []])
      yield* storage.change({ putMonitors, audit: rows })
      assert.deepStrictEqual([(yield* storage.resources).monitors.length, (yield* rowsOf()).length], [1, 250])
    }))

  test("the details of networks and sinks are read in steps, and masked unless they have changed", () =>
    Effect.gen(function* () {
      const storage = yield* Storage
      const rows = [row("a", { kind: "sink" }), row("b"), row("c", { kind: "network" })]
      for (const one of rows) yield* storage.putAuditRow(one)
      const { details } = row("a")
      yield* storage.maskAuditRow("a", details, "masked")
      yield* storage.maskAuditRow("c", "other details", "masked")
      const first = yield* storage.auditedConfigs(0, 2)
      const second = yield* storage.auditedConfigs(first.at(-1)!.seq, 2)
      assert.deepStrictEqual(
        [first, second].map((page) => page.map((one) => one.details)),
        [["masked", null], [details]],
      )
    }))

  test("rows are filtered, trimmed by actor and pruned in steps", () =>
    Effect.gen(function* () {
      const storage = yield* Storage
      const rows = [
        row("a"),
        row("b", { noEffect: true }),
        row("c", { noEffect: true, actor: "bob" }),
        row("d", { resource: "n" }),
        row("e", { noEffect: true, time: 5 }),
      ]
      for (const one of rows) yield* storage.putAuditRow(one)
      assert.strictEqual(yield* ids({ changesOnly: true }), "da")
      assert.strictEqual(yield* ids({ by: { column: "actor", value: "ann" } }), "edba")
      assert.strictEqual(yield* ids({ by: { column: "resource", value: "m" } }), "ecba")
      assert.strictEqual(yield* ids({}, { before: (yield* rowsOf())[0]!.seq, limit: 2 }), "dc")
      yield* storage.trimAudit("ann", 1, 10)
      assert.strictEqual(yield* ids(), "edca")
      assert.deepStrictEqual([yield* storage.pruneAudit(5, 2), yield* storage.pruneAudit(5, 2)], [2, 1])
      assert.strictEqual(yield* ids(), "e")
    }))
}
