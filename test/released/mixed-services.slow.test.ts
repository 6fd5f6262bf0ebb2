/* A rolling deploy from 0.11.0 to today's code and back, by services that declare `formerly` and `retired`. */
import { describe, layer } from "@effect/vitest"
import { Effect } from "effect"
import { PATIENCE_MS, waitFor } from "../support/wait.ts"
import { isInHistory } from "./checkout.ts"
import { ReleasedProgram, startHistory } from "./deploys/history.ts"
import { FIRST_WORKER, REPORTER, WORKER } from "./deploys/services.ts"

describe.skipIf(!isInHistory("0.11.0"))("beside 0.11.0,", () =>
  layer(ReleasedProgram.layerOf("0.11.0"), { excludeTestServices: true, timeout: PATIENCE_MS })(
    "and after a return to it,",
    (it) => {
      it.effect("two services do all work once, while one renames, retires and batches its actions", () =>
        Effect.gen(function* () {
          const { start, startReleased, trade, dueIn, untilHolds } = yield* startHistory
          const ledgers = ["paid", "credited", "tallied"] as const

          // The process that started first owns the network until it stops.
          const firstWorker = yield* startReleased(FIRST_WORKER)
          const reporter = yield* start(REPORTER)
          yield* trade([...ledgers, "mailed"], firstWorker, reporter)

          // Only the old release emits now. The new one would park its deliveries to `mail`, which has never run beside `payout`.
          const worker = yield* start(WORKER)
          yield* trade([...ledgers, "mailed"], firstWorker)
          const mailed = dueIn("mailed")
          yield* firstWorker.stop
          for (const { ask } of [worker, reporter]) {
            yield* waitFor("the stop is known", ask("{ actions { elsewhere name } }"), ({ actions }) =>
              actions.every(({ elsewhere, name }: any) => name !== "mail" || !elsewhere),
            )
          }
          yield* trade(ledgers, worker, reporter)
          yield* worker.untilQuiet
          yield* worker.stop

          // Only what today's worker has announced tells 0.11.0 about the new names, and that `mail` is retired.
          const returnedReporter = yield* startReleased(REPORTER)
          yield* reporter.stop
          yield* trade(["tallied"], returnedReporter)
          const returnedWorker = yield* startReleased(WORKER)
          yield* trade(ledgers, returnedWorker, returnedReporter)
          yield* returnedWorker.untilQuiet
          yield* returnedReporter.untilQuiet
          yield* untilHolds("mailed", mailed)
        }),
      )
    },
  ),
)
