import { Effect, Option, Schedule } from "effect"
import { nextOf } from "../../../../model/cursor.ts"
import { errorFrom } from "../../../../model/condition.ts"
import { isIdle, type NetworkActivity, type RunningSource } from "../../network-condition.ts"

/** A network, as its supervisor shows it. */
export interface Observed {
  readonly activity: () => NetworkActivity
  readonly source: () => RunningSource | null
}

/** How long to wait for a source that is starting, for example after a reorg. */
const SOURCE_WAIT = "10 seconds"

export const lastRead = ({ pipeline }: RunningSource): number => nextOf(pipeline.committed()!) - 1

/** The current run of the source, or null if none is about to start. */
export const awaitSource = (network: Observed): Effect.Effect<RunningSource | null> => {
  const isStopped = () => {
    const activity = network.activity()
    return isIdle(activity) || ["PAUSED", "FAILED", "STANDBY"].includes(activity.state)
  }
  return Effect.sync(() => (isStopped() ? null : network.source())).pipe(
    Effect.repeat({ schedule: Schedule.spaced("50 millis"), until: (running) => running !== null || isStopped() }),
    Effect.timeoutOption(SOURCE_WAIT),
    Effect.map(Option.getOrNull),
  )
}

export const whyStopped = (network: Observed): string => {
  const { state, conditions } = network.activity()
  const error = errorFrom(conditions)
  if (state === "PAUSED") return "it is paused; resume it first"
  return `it is ${state}${error === null ? "" : ` (${error})`}; try again when it runs`
}
