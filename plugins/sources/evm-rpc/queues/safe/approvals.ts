/*
 * A Safe that owns another Safe signs for it by approving a hash, which does no harm by itself. So the proposal behind
 * that hash is judged too, and the result is kept in `details.approves`. The approval does not page for it: once the
 * approval is signed, that proposal does, so that both are one incident.
 */
import { Effect } from "effect"
import type { Chain } from "../../reading/chain.ts"
import type { Approval } from "../../selectors/queue-details.ts"
import { shownCalls } from "../entries.ts"
import { type Guarded, judge, replaces } from "../judge.ts"
import type { Entry } from "../listing.ts"
import type { QueueBlock } from "../waiting-call.ts"
import { callOf } from "./queue.ts"
import { SafeService } from "./service.ts"
import { hashesApprovedBy } from "./signatures.ts"

/** The most hashes of one proposal that are judged. Any further one counts as unknown. */
const MAX_JUDGED = 8
/** The most unknown hashes that are listed for one proposal. */
const MAX_UNKNOWN = 4

/**
 * Adds to the entries of a Safe's queue what the hashes that they approve would do.
 *
 * @param guardedFor returns what the monitor of a Safe's queue guards, with the code that it trusts
 */
export const withApprovals = Effect.fnUntraced(function* (
  chain: Chain,
  block: QueueBlock,
  guardedFor: (safe: string) => Guarded,
  entries: ReadonlyArray<Entry>,
) {
  const service = yield* SafeService

  const complete = Effect.fnUntraced(function* (entry: Entry): Effect.fn.Return<Entry> {
    const { call } = entry
    if (call.execution.by !== "owners" || call.ended !== null) return entry
    const hashes = new Set(hashesApprovedBy(call.calls ?? [], call.executor).map(({ hash }) => hash))
    if (hashes.size === 0) return entry
    const stored = call.details.approves ?? []
    const earlier = new Map(stored.filter(({ safe }) => safe !== null).map((approval) => [approval.hash, approval]))
    // After a restart, what was known stays until the service has answered. That includes the hashes behind other hashes.
    const known = new Map(earlier)
    const isDue = entry.judgement?.time === block.timestamp
    for (const hash of hashes) {
      const found = service.proposalOf(hash)
      const old = earlier.get(hash)
      if (found === undefined || (old === undefined && known.size === MAX_JUDGED)) continue
      const guarded = guardedFor(found.safe)
      const trusted = guarded.trustedCode
      const approved = callOf(found.safe, found.look, found.proposal, trusted)
      for (const further of found.proposal.approves) hashes.add(further.hash)
      if (old === undefined || isDue) {
        const judged = yield* judge(chain, block, approved, guarded)
        const verdict = old?.verdict && !replaces(judged, old.verdict) ? old.verdict : judged
        const { foreignTargets, refundDrains } = found.proposal
        const harmful = verdict.harmful || refundDrains || foreignTargets.some((target) => !trusted.has(target))
        const calls = old?.calls ?? (yield* shownCalls(chain, block, approved))
        known.set(hash, { hash, safe: found.safe, calls, verdict, harmful })
      }
    }
    const unknown = [...hashes]
      .filter((hash) => !known.has(hash))
      .slice(0, MAX_UNKNOWN)
      .map((hash): Approval => ({ hash, safe: null, calls: null, verdict: null, harmful: false }))
    const hasNews = known
      .values()
      .some(({ hash, harmful }) => !earlier.has(hash) || (harmful && !earlier.get(hash)!.harmful))
    return {
      ...entry,
      call: { ...call, details: { ...call.details, approves: [...known.values(), ...unknown] } },
      isChanged: entry.isChanged || (!entry.isNew && hasNews),
    }
  })

  return yield* Effect.forEach(entries, complete, { concurrency: 16 })
})
