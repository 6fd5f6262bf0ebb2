/*
 * A Safe that owns another Safe signs for it by approving a hash, which does no harm by itself. So the proposal behind
 * that hash is judged too, and the result is kept in `details.approves`.
 */
import { Effect } from "effect"
import type { Hex } from "viem"
import { keccak256 } from "viem/utils"
import type { Chain } from "../../reading/chain.ts"
import type { CallVerdict } from "../../selectors/verdict.ts"
import type { ContractCall } from "../../wire/calls/announced.ts"
import { readArguments, selectorOf } from "../../wire/calls/arguments.ts"
import { unpackPresumed } from "../../wire/calls/batches.ts"
import { shownCalls } from "../entries.ts"
import { type Guarded, judge, replaces } from "../judge.ts"
import type { Entry } from "../listing.ts"
import { askedToRun } from "../stages.ts"
import type { QueueBlock, WaitingCall } from "../waiting-call.ts"
import { callOf } from "./queue.ts"
import { SafeService } from "./service.ts"

/** The most hashes of one proposal that are judged. Any further one counts as unknown. */
const MAX_JUDGED = 8
/** The most unknown hashes that are listed for one proposal. */
const MAX_UNKNOWN = 4

const APPROVE_HASH = selectorOf("approveHash(bytes32)")
const SIGN_MESSAGE = selectorOf("signMessage(bytes)")

/** A hash that a proposal approves. Without `safe`, no queue that is read has its proposal. */
type Approval = {
  readonly hash: string
  readonly safe: string | null
  readonly calls: Entry["shown"]
  readonly verdict: CallVerdict | null
  readonly harmful: boolean
}

/** The hash that a call approves on a Safe, or signs as a message: either the hash itself, or the bytes that owners sign. */
const hashApprovedBy = ({ via, input }: ContractCall): string | undefined => {
  if (via === "call" && input.startsWith(APPROVE_HASH)) return readArguments(input.slice(10), (args) => args.word(0))
  if (via !== "delegatecall" || !input.startsWith(SIGN_MESSAGE)) return undefined
  const message = readArguments(input.slice(10), (args) => args.bytes(0)) ?? ""
  if (/^0x1901[\da-f]{128}$/.test(message)) return keccak256(message as Hex)
  return /^0x[\da-f]{64}$/.test(message) ? message : undefined
}

const hashesIn = ({ calls, executor }: WaitingCall): ReadonlyArray<string> =>
  unpackPresumed(calls ?? [], executor).flatMap((call) => hashApprovedBy(call) ?? [])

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
    const hashes = new Set(hashesIn(call))
    if (hashes.size === 0) return entry
    const stored = (call.details["approves"] ?? []) as ReadonlyArray<Approval>
    const earlier = new Map(stored.filter(({ safe }) => safe !== null).map((approval) => [approval.hash, approval]))
    // After a restart, what was known stays until the service has answered. That includes the hashes behind other hashes.
    const known = new Map(earlier)
    const isDue = entry.judgement?.time === block.timestamp
    let isFirstSignature = false
    for (const hash of hashes) {
      const found = service.proposalOf(hash)
      const old = earlier.get(hash)
      if (found === undefined || (old === undefined && known.size === MAX_JUDGED)) continue
      const guarded = guardedFor(found.safe)
      const trusted = guarded.trustedCode
      const approved = callOf(found.safe, found.look, found.proposal, trusted)
      for (const further of hashesIn(approved)) hashes.add(further)
      if (old === undefined || isDue) {
        const judged = yield* judge(chain, block, approved, guarded)
        const verdict = old?.verdict && !replaces(judged, old.verdict) ? old.verdict : judged
        const { foreignTargets, refundDrains } = found.proposal
        const harmful = verdict.harmful || refundDrains || foreignTargets.some((target) => !trusted.has(target))
        const calls = old?.calls ?? (yield* shownCalls(chain, block, approved))
        known.set(hash, { hash, safe: found.safe, calls, verdict, harmful })
      }
      // A call that a timelock is asked to run has its own alert there.
      isFirstSignature ||= known.get(hash)!.harmful && approved.pages === "never" && askedToRun(approved) === null
    }
    const unknown = [...hashes]
      .filter((hash) => !known.has(hash))
      .slice(0, MAX_UNKNOWN)
      .map((hash): Approval => ({ hash, safe: null, calls: null, verdict: null, harmful: false }))
    // A harmful proposal that is signed pages by itself. One that is not would page once this approval has run.
    const pages = entry.pages || (call.pages !== "never" && isFirstSignature)
    const hasNews = known
      .values()
      .some(({ hash, harmful }) => !earlier.has(hash) || (harmful && !earlier.get(hash)!.harmful))
    return {
      ...entry,
      call: { ...call, details: { ...call.details, approves: [...known.values(), ...unknown] } },
      pages,
      isChanged: entry.isChanged || (!entry.isNew && (hasNews || pages !== entry.pages)),
    }
  })

  return yield* Effect.forEach(entries, complete, { concurrency: 16 })
})
