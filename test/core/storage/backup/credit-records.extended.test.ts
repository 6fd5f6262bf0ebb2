/* A restore can take back the records of credits while the program's tables keep them. The report says so. */
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import { Action, Actions, Blockwatcher, Match } from "../../../../core/index.ts"
import { restore, type RestoreMode } from "../../../../core/storage/backup/restore.ts"
import { describeRestore } from "../../../../server/cli/commands/maintenance/restore-report.ts"
import { allTransfers, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"
import { backUp, newPath, onNewPostgres, onSqlite, type TestDatabase } from "./databases.ts"

const WARNING = /parked with the code "records_lost"/

const credit = Action.whileStanding({
  name: "credit",
  on: Match.of("all", Schema.Unknown),
  apply: () => Effect.void,
  revert: () => Effect.void,
})

/** Adds a deposit to the chain, and runs the program until it has credited all of them. */
const deposit = Effect.fnUntraced(function* ({ storage }: TestDatabase, feed: ScriptedFeed) {
  feed.append([transfer(feed.blocks.length + 1)])
  const resources = {
    networks: [{ id: "test", module: "scripted", config: {} }],
    monitors: [allTransfers(["actions"])],
  }
  const runtime = yield* Layer.build(
    Blockwatcher.layer({ storage, plugins: [scriptedSource(feed)], actions: [credit], resources }),
  )
  const credited = Context.get(runtime, Actions).count({ state: "succeeded" })
  yield* waitFor("the deposits are credited", credited, (count) => count === feed.blocks.length)
}, Effect.scoped)

const reportOf = (database: TestDatabase, file: string, mode: RestoreMode) =>
  Effect.map(restore(database, file, mode), (restored) => [...describeRestore(restored)].join("\n"))

describeEachDatabase("a restore on %s", (name) => {
  const newDatabase = name === "SQLite" ? Effect.map(newPath, onSqlite) : onNewPostgres

  it.live("tells of parked deliveries if, and only if, it may have lost the record of a credit", () =>
    Effect.gen(function* () {
      const database = yield* newDatabase
      const feed = new ScriptedFeed()
      yield* deposit(database, feed)
      const older = yield* backUp(database)
      yield* deposit(database, feed)
      const newest = yield* backUp(database)

      assert.notMatch(yield* reportOf(database, older, "auto"), WARNING)
      assert.notMatch(yield* reportOf(database, newest, "new-generation"), WARNING)
      assert.notMatch(yield* reportOf(yield* newDatabase, newest, "move"), WARNING)
      assert.match(yield* reportOf(yield* newDatabase, older, "auto"), WARNING)

      // Someone has started the program on an empty database. That has none of the lost records, so it is no way back.
      const recreated = yield* newDatabase
      yield* Effect.scoped(Layer.build(Blockwatcher.layer({ storage: recreated.storage })))
      assert.match(yield* reportOf(recreated, older, "auto"), WARNING)
      assert.match(yield* reportOf(recreated, older, "new-generation"), WARNING)
      assert.match((yield* Effect.flip(restore(database, older, "new-generation"))).message, /Nothing was changed/)
    }),
  )
})
