import { readFileSync, writeFileSync } from "node:fs"
import { gunzipSync } from "node:zlib"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import { Action, AuditLog, Blockwatcher, Match } from "../../../../core/index.ts"
import { restore, type RestoreMode } from "../../../../core/storage/backup/restore.ts"
import { describeRestore } from "../../../../server/cli/commands/maintenance/restore-report.ts"
import { recorded } from "../../../released/releases.ts"
import { acceptingPlugin, FAR_FUTURE } from "../../../support/routing.ts"
import { resourcesOf, type Runtime } from "../../../support/runtime.ts"
import { allTransfers } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { backUp, newPath, onNewPostgres, onSqlite, sql, type TestDatabase } from "./databases.ts"

const using = <A, E>({ storage }: TestDatabase, use: (runtime: Runtime) => Effect.Effect<A, E>, resources = {}) => {
  const plugins = [scriptedSource(new ScriptedFeed()), acceptingPlugin("chat", true)]
  const layer = Blockwatcher.layer({ storage, plugins, resources, startAfter: Effect.never })
  return Effect.scoped(Effect.flatMap(Layer.build(layer), use))
}

const inBackup = {
  networks: [{ id: "test", module: "scripted", config: {} }],
  sinks: [{ id: "chat", module: "chat", config: {} }],
  monitors: [allTransfers([], { enabled: false }), allTransfers(["chat"], { id: "renamed" })],
  lists: ["retired", "same", "wallets"].map((id) => ({ id, values: ["a"] })),
  silences: [{ id: "quiet", match: { severity: ["critical"] }, until: FAR_FUTURE }],
}

/** Returns a backup, after which the operator has undone everything in it that holds back matches. */
const backUpAndChange = Effect.fnUntraced(function* (database: TestDatabase) {
  yield* using(database, (runtime) => resourcesOf(runtime).pauseSink("chat"), inBackup)
  const file = yield* backUp(database)
  yield* using(database, (runtime) => {
    const resources = resourcesOf(runtime)
    return Effect.all([
      resources.deleteSilence("quiet"),
      resources.resumeSink("chat"),
      resources.putMonitor(allTransfers([])),
      resources.deleteMonitor("renamed"),
      resources.putRoute({ id: "page", match: {}, sinks: ["chat"] }),
      resources.putList({ id: "wallets", values: ["a", "b"] }),
      resources.deleteList("retired"),
    ])
  })
  return file
})

const restoreAndRead = Effect.fnUntraced(function* (database: TestDatabase, file: string, mode: RestoreMode) {
  const report = [...describeRestore(yield* restore(database, file, mode))].join("\n")
  assert.match(
    report,
    /Warning: silence quiet keeps the matches of all monitors of severity critical from .* until \d{4}-.*\n.*blockwatcher silence --end ID/,
  )
  assert.match(report, /disabled.*: all\.$/m)
  const { entries } = yield* using(database, (runtime) => Context.get(runtime, AuditLog).entries())
  const entry = entries.at(-1)!
  assert.deepInclude(entry, { operation: "restore", outcome: "SUCCEEDED", arguments: { file: "file", mode } })
  assert.deepInclude(entry.after, { silences: ["quiet"], disabled: ["all"] })
  return { report, entry }
})

describeEachDatabase("a restore on %s names, also in the audit log,", (name) => {
  const newDatabase = name === "SQLite" ? Effect.map(newPath, onSqlite) : onNewPostgres
  const revived = ["lists/retired", "monitors/renamed", "silences/quiet"]

  it.live("what it revives and reverts when it takes over, and what holds back matches after a move", () =>
    Effect.gen(function* () {
      const database = yield* newDatabase
      const file = yield* backUpAndChange(database)
      const { report, entry } = yield* restoreAndRead(database, file, "auto")
      assert.include(report, `are back: ${revived.join(", ")}.`)
      assert.include(report, "as they were in the backup: monitors/all.")
      assert.notMatch(report, /are gone|Paused/)
      assert.deepInclude(entry.after, { revived, reverted: ["monitors/all"], dropped: [] })

      const moved = yield* restoreAndRead(yield* newDatabase, file, "move")
      assert.include(moved.report, "Paused until you resume them: sinks/chat.")
      assert.notMatch(moved.report, /are back|are gone/)
    }),
  )

  it.live("what a new generation drops", () =>
    Effect.gen(function* () {
      const database = yield* newDatabase
      const { report, entry } = yield* restoreAndRead(database, yield* backUpAndChange(database), "new-generation")
      assert.include(report, "are gone: routes/page.")
      assert.include(report, "as they were in the backup: lists/wallets, monitors/all.")
      assert.deepInclude(entry.after, { revived, dropped: ["routes/page"], paused: ["sinks/chat"] })
    }),
  )
})

it.live("a new generation gives the time of the backup's rows, not of its file, as `since`", () =>
  Effect.gen(function* () {
    const path = yield* newPath
    yield* using(onSqlite(path), () => Effect.void, inBackup)
    const time = Date.parse("2025-03-01T12:00:00Z")
    sql(
      path,
      `UPDATE blockwatcher_audit SET created_at = ${time}`,
      `UPDATE blockwatcher_signs_of_life SET seen_at = ${time}`,
    )
    const restored = yield* restore(onSqlite(yield* newPath), yield* backUp(onSqlite(path)), "auto")
    const report = [...describeRestore(restored)].join("\n")
    assert.include(report, "The backup's time is 2025-03-01T12:00:00.000Z")
    assert.include(report, 'since: "2025-03-01T11:59:00.000Z"')
  }),
)

it.live("a new generation names the backfill and the pause that it ends, but no expired silence", () =>
  Effect.gen(function* () {
    const [file, path] = [yield* newPath, yield* newPath]
    for (const copy of [file, path]) writeFileSync(copy, gunzipSync(readFileSync(recorded("c8cbbf5", "sqlite.db.gz"))))
    sql(path, "UPDATE pipelines SET paused = 1 WHERE network = 'main'", "DELETE FROM silences")
    const report = [...describeRestore(yield* restore(onSqlite(path), file, "new-generation"))].join("\n")
    assert.include(report, "have ended unfinished: monitors/history.")
    assert.include(report, "No longer paused: networks/main.")
    assert.include(report, "repeat that rewind")
    assert.match(report, /A rewind .* repeats .* --dry-run/)
    assert.notInclude(report, "silence")
    const [checkpoint] = sql(file, "SELECT max(checkpoint_at) AS at FROM pipelines")
    assert.isAtLeast(Date.parse(/time is (\S+Z)/.exec(report)![1]!), Number(checkpoint!["at"]))
  }),
)

const ADVICE = { actions: /payout/, withdrawals: /withdrawals/, lists: /changeList/, alerts: /close all open alerts/ }

const credit = Action.make({ name: "credit", on: Match.of("all", Schema.Unknown), run: () => Effect.void })

interface Program {
  readonly name: string
  readonly uses?: object
  readonly actions?: Array<typeof credit>
  readonly advice: Array<string>
}

const PLAIN: Program = { name: "only monitors", advice: [] }

const PROGRAMS: ReadonlyArray<Program> = [
  PLAIN,
  {
    name: "an action",
    uses: { monitors: [allTransfers(["actions"])] },
    actions: [credit],
    advice: ["actions", "withdrawals"],
  },
  { name: "a list", uses: { lists: [{ id: "customers", values: ["a"] }] }, advice: ["lists"] },
  { name: "a list that is still empty", uses: { lists: [{ id: "customers", values: [] }] }, advice: ["lists"] },
  {
    name: "an alert",
    uses: { monitors: [allTransfers([], { predicate: "args.value > 1", gate: { type: "edge" } })] },
    advice: ["alerts"],
  },
]

const runProgram = ({ storage }: TestDatabase, { uses, actions = [] }: Program) => {
  const resources = { networks: inBackup.networks, monitors: [allTransfers([])], ...uses }
  const plugins = [scriptedSource(new ScriptedFeed())]
  return Effect.scoped(Layer.build(Blockwatcher.layer({ storage, plugins, resources, actions })))
}

const adviceOfRestore = Effect.fnUntraced(function* (database: TestDatabase, file: string) {
  const report = [...describeRestore(yield* restore(database, file, "new-generation"))].join("\n")
  return Object.entries(ADVICE).flatMap(([topic, words]) => (words.test(report) ? [topic] : []))
})

it.live.each(PROGRAMS)("a new generation gives only the advice for a program with $name", (program) =>
  Effect.gen(function* () {
    const database = onSqlite(yield* newPath)
    yield* runProgram(database, PLAIN)
    const before = yield* backUp(database)
    yield* runProgram(database, program)

    // If the database is lost, nothing shows what the program has begun to use since the backup.
    assert.deepStrictEqual(yield* adviceOfRestore(onSqlite(yield* newPath), before), Object.keys(ADVICE))
    assert.deepStrictEqual(yield* adviceOfRestore(database, before), program.advice)
  }),
)
