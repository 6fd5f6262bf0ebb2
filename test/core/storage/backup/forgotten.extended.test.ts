import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { endOf } from "../../../../core/model/cursor.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { describeRestore } from "../../../../server/cli/commands/maintenance/restore-report.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { resourcesOf } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"
import { backUp, newPath, onSqlite } from "./databases.ts"
import { logs, makeInstallation } from "./installation.ts"

/** An installation whose backup ends with block 7. Blocks 6 and 7 have no payment. */
const backedUp = Effect.gen(function* () {
  const installation = yield* makeInstallation
  const { chain, run, start, faults, holdsCanonical } = installation
  const database = onSqlite(yield* newPath)
  chain.mine(2, [])
  const file = yield* run(database, () => backUp(database))

  /** Restores the backup, sees that the receiver stays wrong, and runs the printed rewind. Returns its block. */
  const restoreAndRewind = Effect.gen(function* () {
    const report = [...describeRestore(yield* restore(database, file, "new-generation"))].join("\n")
    const block = Number(/blockwatcher rewind --network net --to (\d+)/.exec(report)?.[1] ?? assert.fail(report))
    assert.match(report, /A rewind also repeats what receivers and actions did/)
    chain.mine(3, logs)
    const runtime = yield* start(database)
    yield* waitForCheckpoint(runtime, "net", chain.head.number)
    assert.isNotEmpty(faults("resets"))
    yield* resourcesOf(runtime).rewindNetwork("net", endOf(block))
    yield* holdsCanonical
    return block
  })
  return { ...installation, database, file, restoreAndRewind }
})

describe("a restore that starts a new generation over a readable database", () => {
  it.live("prints the rewind that brings back what a later rewind retracted", () =>
    Effect.gen(function* () {
      const { run, database, messages, restoreAndRewind } = yield* backedUp
      yield* run(database, (runtime) =>
        Effect.all([
          resourcesOf(runtime).deleteMonitor("all"),
          resourcesOf(runtime).rewindNetwork("net", endOf(3)),
          waitFor(
            "two retractions",
            Effect.sync(() => messages("resets", "retracted")),
            ({ length }) => length === 2,
          ),
        ]),
      )
      assert.strictEqual(yield* restoreAndRewind, 3)
    }),
  )

  it.live("prints the rewind that takes back the payments of a fork which the chain has left again", () =>
    Effect.gen(function* () {
      const { chain, run, database, restoreAndRewind } = yield* backedUp
      const abandoned = chain.reorg(2, { length: 3, logs })
      yield* run(database, () => Effect.void)
      chain.restore(abandoned)
      assert.strictEqual(yield* restoreAndRewind, 5)
    }),
  )

  it.live("moves the start with its rewind, if a later rewind did", () =>
    Effect.gen(function* () {
      const { network, start, catchUp } = yield* makeInstallation
      network.config.start = 4
      const database = onSqlite(yield* newPath)
      yield* Effect.scoped(Effect.tap(start(database), (runtime) => waitForCheckpoint(runtime, "net", 5)))
      const file = yield* backUp(database)
      yield* start(database).pipe(
        Effect.tap((runtime) => resourcesOf(runtime).rewindNetwork("net", endOf(0), { moveStart: true })),
        Effect.tap(catchUp),
        Effect.scoped,
      )
      const report = describeRestore(yield* restore(database, file, "new-generation"))
      assert.include([...report].join("\n"), "rewind --network net --to 0 --move-start")
    }),
  )

  it.live("asks for no rewind if only later blocks were reorganised", () =>
    Effect.gen(function* () {
      const { chain, run, database, file } = yield* backedUp
      chain.mine(2, logs)
      yield* run(database, () => Effect.void)
      chain.reorg(2, { length: 3, logs })
      yield* run(database, () => Effect.void)
      assert.isEmpty((yield* restore(database, file, "new-generation")).forgotten)
    }),
  )
})
