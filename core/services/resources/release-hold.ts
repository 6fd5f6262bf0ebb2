/* Shows and ends the hold, which model/hold/hold.ts explains. */
import { Effect } from "effect"
import { isChain } from "../../definitions/catalog/is-chain.ts"
import { Conflict } from "../../definitions/error.ts"
import { networksWithLedger } from "../../definitions/warnings/ledgers.ts"
import { planRelease, releasedOf, type ReleaseOptions } from "../../model/hold/hold.ts"
import { hasGoneBack, type HoldRecord } from "../../model/hold/record.ts"
import { positionNoun } from "../../model/position-noun.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { isOnHold } from "../../runtime/network/hold.ts"
import { Storage } from "../../storage/storage.ts"

const WAIT_OR_PAUSE =
  "wait, and then check its ledgers again. If you pause it in the console instead, payouts go on without its missing credits and reversals"

export const makeHoldCommands = Effect.gen(function* () {
  const engine = yield* Engine
  const storage = yield* Storage
  const { holds, catalog } = engine

  /** Why a network's ledgers may still lack credits or reversals, or null. A pause by the user excuses a network. */
  const findUnread = Effect.fnUntraced(function* (network: string) {
    const progress = yield* storage.pipeline(network)
    if (progress?.paused) return null
    if (isOnHold(engine, network))
      return `network ${network} has not read since the restore, so first run \`blockwatcher release --reading\``
    const head = holds.stored().resumedHeads.get(network)
    if (head === undefined) return `network ${network} has not seen its chain's head yet, so ${WAIT_OR_PAUSE}`
    if ((yield* storage.invalidation(network)) !== null) return `network ${network} is rolling back, so wait for it`
    const reached = progress?.checkpoint?.primary ?? -1
    if (reached >= head) return null
    const noun = positionNoun(isChain(catalog, network))
    return `network ${network} has finished ${noun} ${reached} of the ${head} that its chain had when it resumed, and the rest must be confirmed and read, so ${WAIT_OR_PAUSE}`
  })

  const requireRescan = Effect.fnUntraced(function* ({ beganAt }: HoldRecord) {
    const unread = yield* Effect.forEach(networksWithLedger(engine), findUnread)
    // The networks come first, because their rescan adds deliveries.
    const obstacles = [...unread.filter((text) => text !== null), ...(yield* holds.obstacles(beganAt))]
    if (obstacles.length > 0)
      return yield* new Conflict({ reason: `the books cannot be right yet: ${obstacles.join("; ")}` })
  })

  const hold = Effect.map(holds.refresh, holds.current)

  const releaseHold = Effect.fn("Resources.releaseHold")(function* (options: ReleaseOptions = {}) {
    yield* engine.sync
    const before = yield* hold
    const plan = planRelease(holds.stored(), before, options)
    if ("refusal" in plan) return yield* new Conflict({ reason: plan.refusal })
    // A record for which nothing waits yet would hold the first payout, so it needs the same care.
    const loss = plan.ends.find(hasGoneBack)
    if (loss !== undefined && (plan.needsRescan || before === null)) yield* requireRescan(loss)
    yield* storage.releaseHolds(plan)
    return releasedOf(plan, before, yield* hold)
  })

  return { hold, releaseHold }
})
