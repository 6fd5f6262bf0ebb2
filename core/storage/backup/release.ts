/* Ends a hold in the database itself, for an operator whose server is stopped or has no API. */
import { Clock, Effect } from "effect"
import { planRelease, releasedOf, type ReleaseOptions } from "../../model/hold/hold.ts"
import { makeHolder } from "../holder.ts"
import { Storage } from "../storage.ts"
import { MaintenanceFailed } from "./error.ts"

const NEEDS_RUNTIME =
  "after a restore or failover, payouts can only be released while your program runs, because it must first rescan and park the earlier deliveries. " +
  "Start it, and follow the steps of the fault on_hold. Then run this command against its API, or call runtime.resources.releaseHold(). " +
  "Without a server, --reading lets the networks go on"

export const releaseInDatabase = Effect.fnUntraced(function* (options: ReleaseOptions) {
  const storage = yield* Storage
  const now = yield* Clock.currentTimeMillis
  // Like a start, this finds the hold of a copy on which nothing has run yet.
  const holder = makeHolder()
  yield* storage.signIn(holder, now)
  yield* storage.signOut(holder, now)
  // The plan reads the records first, so that it does not end a hold that begins meanwhile.
  const stored = yield* storage.holds()
  const before = yield* storage.expectedHold()
  const plan = planRelease(stored, before, options)
  if ("refusal" in plan) return yield* new MaintenanceFailed({ reason: plan.refusal })
  if (plan.needsRescan) return yield* new MaintenanceFailed({ reason: NEEDS_RUNTIME })
  const row = {
    id: crypto.randomUUID(),
    time: now,
    actor: "the command line",
    operation: "releaseHold",
    kind: null,
    resource: null,
    details: JSON.stringify({ arguments: options, before: null, after: null }),
    code: null,
    noEffect: false,
  }
  yield* storage.putAuditRow({ ...row, outcome: "UNKNOWN" })
  yield* storage.releaseHolds(plan)
  yield* storage.putAuditRow({ ...row, outcome: "SUCCEEDED" })
  return releasedOf(plan, before, yield* storage.expectedHold())
})
