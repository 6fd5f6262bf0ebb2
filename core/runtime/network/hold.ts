/*
 * How a network obeys the hold. It first fixes its start, so that the wait loses nothing, and then counts as paused.
 * The user's own pause is a separate flag, which neither the hold nor its release changes.
 */
import { Effect } from "effect"
import { backoffSchedule } from "../../base/backoff.ts"
import { hasLedger } from "../../definitions/warnings/ledgers.ts"
import { untilStored } from "../../flow/ownership/until-stored.ts"
import { hasGoneBack, isNewDatabase } from "../../model/hold/record.ts"
import type { Source } from "../../plugin/contract/source.ts"
import { Storage } from "../../storage/storage.ts"
import { SupervisedNetwork, type SupervisorOptions } from "./supervised-network.ts"

/** Whether a network must not read. It follows the catalog, so that a ledger which is added during a hold waits at once. */
export const isOnHold = (parts: Pick<SupervisorOptions, "holds" | "catalog" | "sinks">, network: string): boolean => {
  const { records, heldNetworks } = parts.holds.stored()
  return records.some(
    (record) =>
      record.holdsNetworks && (heldNetworks.includes(network) || (!isNewDatabase(record) && hasLedger(parts, network))),
  )
}

/** Makes the two steps with which one run of a source obeys the hold. */
export const obeyHold = Effect.fnUntraced(function* (source: Source<unknown>) {
  const supervised = yield* SupervisedNetwork
  const { network, holds, condition, mailbox } = supervised
  const storage = yield* Storage
  const isRealChain = yield* Effect.gen(function* () {
    for (const isExempt of [source.isTestnet, source.isLocal]) if (isExempt && (yield* isExempt)) return false
    return true
  }).pipe(Effect.retry(backoffSchedule(500, 10_000)), Effect.orDie, Effect.cached)

  const holdIfNew = Effect.gen(function* () {
    if (!holds.stored().records.some(isNewDatabase) || !hasLedger(supervised, network) || !(yield* isRealChain)) return
    yield* storage
      .holdNetworks([network])
      .pipe(Effect.andThen(holds.refresh), untilStored(condition.status), Effect.orDie)
  })

  const needsHead = () => {
    const { records, resumedHeads } = holds.stored()
    return records.some(hasGoneBack) && !resumedHeads.has(network) && hasLedger(supervised, network)
  }

  return {
    /** Waits while the network is on hold. Run it before the source, and before each batch, because a ledger may be new. */
    untilFree: Effect.gen(function* () {
      if (holds.stored().records.length === 0) return
      yield* holdIfNew
      if (isOnHold(supervised, network)) yield* mailbox.send({ _tag: "Refresh" })
      while (isOnHold(supervised, network)) yield* holds.changed.next
    }),
    /** Stores the first head after a restore or failover, up to which the network must read before payouts can go on. */
    noteHead: (head: number): Effect.Effect<void> =>
      Effect.suspend(() =>
        // After a failure, the next head is stored instead, which is only later.
        needsHead() ? Effect.ignore(Effect.andThen(storage.putResumedHead(network, head), holds.refresh)) : Effect.void,
      ),
  }
})
