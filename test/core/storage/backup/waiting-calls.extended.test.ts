/* The way back to 0.5.0, for a database whose watch follows waiting calls. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { MonitorDefinition } from "../../../../core/model/resource.ts"
import { lossesAt } from "../../../../core/storage/backup/downgrade-losses.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { startQueueWatch } from "../../../plugins/sources/evm-rpc/queues/queue-watch.ts"
import { deployTimelock } from "../../../plugins/sources/evm-rpc/queues/queues.ts"
import { THIEF } from "../../../support/constants.ts"
import { startSafeService } from "../../../support/safe-service.ts"
import { callData } from "../../../support/standard-contracts.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { wait } from "../../../support/wait.ts"
import { backUp, downgradeTo, newPath, onNewPostgres, onSqlite, sql } from "./databases.ts"

const monitorsIn = (file: string): ReadonlyArray<MonitorDefinition> =>
  sql(file, "SELECT definition FROM monitors ORDER BY id").map(({ definition }) => JSON.parse(definition))

describeEachDatabase("a downgrade of %s to 0.5.0", (name) => {
  it.live("takes back the monitors of queues without a gap, and the next upgrade derives them again", () =>
    Effect.gen(function* () {
      const service = yield* startSafeService()
      const harness = yield* startQueueWatch({ networkConfig: { safe_service: { url: service.url } } })
      const timelock = yield* wait(() => deployTimelock(harness.chain))
      const safe = yield* wait(() => harness.contracts.safe("1.4.1"))
      yield* harness.watchAddresses([timelock.address, safe])
      const data = callData("grantRole(bytes32,address)", `0x${"00".repeat(32)}`, THIEF)
      const call = yield* wait(() => timelock.schedule({ to: timelock.address, data }))
      yield* harness.story(call, "critical")
      yield* harness.stop

      const own = onSqlite(harness.path)
      assert.include((yield* Effect.flip(downgradeTo("0026-seed-bases", own))).message, "remove config.safe_service")
      // As if the key was removed just before the stop, so that the watch still has the monitor of the Safe's queue.
      const { definition: network } = sql(harness.path, "SELECT definition FROM networks")[0]!
      sql(harness.path, "UPDATE networks SET definition = json_remove(definition, '$.config.safe_service')")
      const database = name === "SQLite" ? own : yield* onNewPostgres
      if (database !== own) yield* restore(database, yield* backUp(own), "move")
      const file = yield* newPath
      assert.strictEqual(yield* downgradeTo("0026-seed-bases", database, file), "0026-seed-bases")
      const downgraded = yield* backUp(database)
      const [before, after] = [monitorsIn(file), monitorsIn(downgraded)]
      const idOf = (preset: string) => before.find(({ id }) => id.endsWith(preset))!.id
      const [ofSafe, ofTimelock] = [idOf("safe-queued"), idOf("timelock-scheduled")]
      assert.deepStrictEqual(
        after.filter(({ id }) => id !== ofTimelock),
        before.filter(({ id }) => id !== ofTimelock && id !== ofSafe),
      )
      assert.deepInclude(after.find(({ id }) => id === ofTimelock)!.selector, { kind: "event" })
      assert.notInclude(JSON.stringify(sql(downgraded, "SELECT derivation FROM derivations")), ofSafe)
      const losses = (yield* lossesAt("0026-seed-bases", file)).join("\n")
      assert.match(losses, new RegExp(`"${ofSafe}" .* is deleted`))
      assert.match(losses, new RegExp(`"${ofTimelock}" .* never pages. Its alerts are resolved`))

      if (database !== own) yield* restore(own, downgraded, "new-generation")
      sql(harness.path, `UPDATE networks SET definition = '${network}'`)
      const next = yield* wait(() => timelock.schedule({ to: harness.token, data: callData("decimals()") }))
      yield* harness.restart
      yield* harness.until("the queues are followed again", () =>
        Effect.map(harness.monitors, (all) => all.filter(({ selector }) => "each" in selector).length === 2),
      )
      const isTold = (status: string, id: string) => () =>
        Effect.sync(() => harness.storyOf({ id }).some((message) => message.status === status))
      yield* harness.until("the new call is followed", isTold("firing", next.id))
      if (database === own) yield* harness.story(call, "critical", "resolved", "critical")
      yield* harness.until("each monitor has its first sample", () =>
        Effect.map(harness.monitors, (all) => all.every(({ isWaiting }) => isWaiting !== true)),
      )
      for (const { id, error } of yield* harness.monitors) assert.isNull(error, id)
    }),
  )
})
