import { Clock, Effect } from "effect"
import { restoredAt } from "../../storage/generation.ts"
import { restoredKey } from "../keys.ts"
import type { Registry } from "../registry.ts"
import { park } from "../store/deliveries.ts"
import { readHandled, recordHandled } from "../store/records.ts"
import { RUNTIME } from "../store/store.ts"
import { settleDelivery } from "./commit.ts"
import type { Job } from "./job.ts"

const REASON =
  "the database was restored, and this event may have been handled after the backup; check with the providers, then retry or cancel it"

/** Whether a run could repeat a call whose record was lost. Any action counts, because a run can emit events for others. */
export const mayRepeatCalls = ({ store, claimed }: Job, registry: Registry, generation: number): boolean =>
  generation > 0 &&
  store.name === RUNTIME &&
  claimed.occurredAt <= restoredAt(generation) &&
  registry.actions.values().some(({ calls }) => Object.values(calls).some(({ repeat }) => repeat !== "safe"))

/** Parks a delivery once per restore, so that it runs when an operator retries it. Returns whether it did. */
export const parkAsRestored = Effect.fnUntraced(function* (job: Job, generation: number) {
  const keys = [restoredKey(job.run.key, generation)]
  if ((yield* job.store.read("read delivery records", (session) => readHandled(session, keys))).size > 0) return false
  const now = yield* Clock.currentTimeMillis
  yield* settleDelivery(job, "park a delivery", async (session) => {
    await park(session, job.held, { code: "restored", reason: REASON, reader: null })
    await recordHandled(session, keys, now)
  })
  yield* Effect.logWarning(`a delivery to action ${job.claimed.action} is parked: restored: ${REASON}`)
  return true
})
