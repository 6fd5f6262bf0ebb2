/* What the operator of a test does about the hold. */
import assert from "node:assert/strict"
import { Effect } from "effect"
import { resourcesOf, type Runtime } from "./runtime.ts"
import { waitFor } from "./wait.ts"

/** Lets the ledgers of a new database read a real chain, as a user does at the first start. Any other hold stays. */
export const releaseNewDatabase = Effect.fnUntraced(function* (runtime: Runtime) {
  const resources = resourcesOf(runtime)
  const hold = yield* resources.hold
  if (hold === null || hold.cause === "new_database") yield* resources.releaseHold()
}, Effect.orDie)

/** Lets the networks read after a restore, as the steps of its hold say. Payouts still wait, if there are any. */
export const releaseNetworks = Effect.fnUntraced(function* (runtime: Runtime) {
  const resources = resourcesOf(runtime)
  const hold = yield* resources.hold
  assert.equal(hold?.cause, "restored")
  yield* resources.releaseHold({ reading: hold.payouts })
}, Effect.orDie)

/** Lets payouts go on after a restore or failover, once the networks have rescanned and the earlier deliveries are decided. */
export const releasePayouts = Effect.fnUntraced(function* (runtime: Runtime) {
  const release = Effect.catchTag(resourcesOf(runtime).releaseHold(), "Conflict", ({ reason }) =>
    Effect.succeed(reason),
  )
  const outcome = yield* waitFor("the release is accepted", release, (one) => typeof one !== "string")
  assert.partialDeepStrictEqual(outcome, { released: true, hold: null })
}, Effect.orDie)
