/*
 * After a reorg, a network reads the new blocks with the current definitions. If a deposit is credited in block 100, its
 * token is then removed from the monitor, and a reorg mines it again in block 101, the deposit stays reverted.
 */
import { Clock, Effect } from "effect"
import { counted } from "../../base/format.ts"
import { trackedOf } from "../../definitions/catalog/monitor-table.ts"
import { OwnedNetwork } from "../../flow/ownership/owned-network.ts"
import { skippedOfMonitor } from "../../flow/pipeline/skipped.ts"
import { backfillRemedy } from "../../model/causes.ts"
import { nextOf } from "../../model/cursor.ts"
import { BY_OPERATOR } from "../../storage/operations/journal-gaps.ts"
import type { Invalidation } from "../../storage/storage.ts"
import { SupervisedNetwork } from "./supervised-network.ts"

/**
 * Reports the payments that a reorg is about to retract, and whose definition no longer runs. An edited monitor gets a
 * fault. One that has left the network only causes a warning, because that is usually a rename.
 */
export const reportEditedPayments = Effect.fnUntraced(function* ({ from, cause }: Invalidation) {
  if (cause === BY_OPERATOR) return
  const { network, owner, storage } = yield* OwnedNetwork
  const { catalog } = yield* SupervisedNetwork
  const running = catalog.enabledMonitorsOf(network)
  const revisions = new Set(running.map(({ stored }) => stored.matchRevision))
  const payments = yield* storage.paymentsAfter(network, from)
  const edited = payments.filter(({ revision }) => !revisions.has(revision))
  for (const [id, own] of Map.groupBy(edited, ({ monitor }) => monitor)) {
    const count = own.reduce((sum, one) => sum + one.count, 0)
    // The range lies before the fork, because a rollback forgets the ranges after it.
    const block = Math.max(0, nextOf(from) - 1)
    const text = `a reorg after block ${block} has retracted ${counted(count, "payment")} of an earlier definition. A payment that is mined again is credited only if a current monitor selects it`
    yield* Effect.logWarning(`monitor "${id}": ${text}`)
    const entry = running.find(({ stored }) => stored.definition.id === id)
    const tracked = entry && trackedOf(entry)
    if (!entry || !tracked) continue
    const sinks = catalog.effectiveSinks(entry.stored.definition)
    const reason = `${text}. To read the new blocks again, run ${backfillRemedy({ resource: id, blocks: { from: block }, sinks })}`
    const range = { from: block, to: block, count: 1, code: "edit_reorged", reason } as const
    tracked.skipped.note(range, yield* Clock.currentTimeMillis)
    yield* storage.putSkipped(owner, [skippedOfMonitor(tracked)])
  }
})
