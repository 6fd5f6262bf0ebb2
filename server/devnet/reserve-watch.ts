import { Effect, Schedule } from "effect"
import { Activity, Resources } from "../../core/index.ts"
import { RESERVE_ADDRESS } from "./reserve.ts"

const LONGEST_WAIT = "60 seconds"

/** Whether a watch has the reserve, and its monitors have not yet read the balances of the chain that began at `since`. */
const isUnread = Effect.fnUntraced(function* (since: number) {
  const reserve = (yield* (yield* Resources).watches)
    .flatMap(({ addresses }) => addresses)
    .find(({ address }) => address.toLowerCase() === RESERVE_ADDRESS.toLowerCase())
  if (reserve === undefined || reserve.error !== null) return false
  if (reserve.inspectedAt === null) return true
  const activities = yield* (yield* Activity).monitors(reserve.monitors.filter((id) => id.includes("-funds-leaving-")))
  return activities.some(({ lastEventAt }) => lastEventAt === null || lastEventAt < since)
})

/**
 * Waits until the demo's watch has read what the reserve holds, so that a theft right afterwards is seen as a fall.
 * Returns at once if no watch has the reserve.
 *
 * @param since a time just before the chain was started, in ms. A database on disk still has the reads of the last chain.
 */
export const untilReserveIsRead = (since: number) =>
  Effect.repeat(isUnread(since), { while: (unread) => unread, schedule: Schedule.spaced("200 millis") }).pipe(
    Effect.timeoutOrElse({
      duration: LONGEST_WAIT,
      orElse: () =>
        Effect.logWarning(
          `devnet: the reserve's balance was not read within ${LONGEST_WAIT}, so a theft may raise no alarm; see Contracts in the console`,
        ),
    }),
    Effect.asVoid,
  )
