import { Console, Effect } from "effect"
import { LogSinkWriter } from "../../plugins/sinks/log/writer.ts"
import { loggingLayer } from "../../server/cli/process/logging.ts"
import { runMain, untilSignal } from "../../server/cli/process/run-main.ts"

// Logs 5 MB, then delivers to a log sink until that fails. Reports its progress on standard error.
Effect.gen(function* () {
  const deliver = (yield* LogSinkWriter)("Info", "a match")
  for (let i = 0; i < 5_000; i++) yield* Effect.logInfo(`${i} ${"x".repeat(1_000)}`)
  yield* Console.error("flooded")
  yield* deliver
  yield* Console.error("delivered")
  const { reason } = yield* deliver.pipe(Effect.delay(20), Effect.forever, Effect.flip)
  yield* Effect.logInfo("nobody reads this")
  yield* Console.log("nor this")
  yield* Console.error(reason)
  return yield* Effect.never
}).pipe(Effect.provide(loggingLayer), untilSignal, runMain)
