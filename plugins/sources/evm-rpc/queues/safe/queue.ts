/*
 * A Safe's queue as calls that wait. The service is trusted with nothing: it can add warnings, within a limit, but only
 * a verified signature lets a proposal page. The chain ends a proposal when its nonce is used. The service ends one only by
 * leaving it out of two complete lists in a row, so a service that fails leaves every proposal as it was. It cannot end one
 * that pages, because it could then page again and again by hiding that proposal and showing it.
 */
import { Effect } from "effect"
import { counted, shortHex } from "../../../../../core/plugin/index.ts"
import { evmAddress } from "../../../../shared/evm-address.ts"
import { refundOf } from "../../wire/calls/safe.ts"
import { endedAsRun } from "../logged-queue.ts"
import type { Queue, QueueRequest, WaitingCall } from "../waiting-call.ts"
import { highestRefundOf } from "./refund.ts"
import { executedSince, type Executions, nonceAt } from "./executions.ts"
import type { CheckedProposal, Look } from "./look.ts"
import { SafeService, UNKNOWN_QUEUE } from "./service.ts"

/** The limits for the proposals of one Safe that no owner has signed, and which the service could therefore invent. */
const MAX_UNSIGNED = 10
const MAX_UNSIGNED_DIGITS = 2 * 64 * 1024

const nonceOf = ({ details }: WaitingCall): bigint => BigInt(details.nonce!)

/**
 * Turns a proposal into a call that waits.
 * @param approver a Safe whose signed proposal approves this one, which then pages as if it were signed
 */
export const callOf = (
  safe: string,
  look: Look,
  proposal: CheckedProposal,
  trusted: ReadonlySet<string>,
  approver: string | null = null,
): WaitingCall => {
  const { hash, call, gas, gasToken, refundReceiver, signers, claimedHash, refundDrains } = proposal
  const [safeTxGas, baseGas, gasPrice] = gas.map(String) as [string, string, string]
  const nonce = `${proposal.nonce}`
  const refund = highestRefundOf(proposal)
  const delegates = proposal.foreignTargets.filter((target) => !trusted.has(target))
  const isBacked = signers.length > 0 || approver !== null
  return {
    id: hash,
    executor: safe,
    execution: { by: "owners", terms: { safeTxGas, baseGas, gasPrice, gasToken, refundReceiver, nonce } },
    calls: refund === 0n ? [call] : [call, refundOf(proposal, refundReceiver, refund)],
    sender: proposal.claimedSender ?? signers[0] ?? null,
    transaction: null,
    stage: signers.length > 0 && signers.length >= look.threshold ? "approved" : "proposed",
    ended: null,
    runsFrom: null,
    runsUntil: null,
    pages: !isBacked ? "never" : delegates.length > 0 || refundDrains ? "always" : "if_harmful",
    details: {
      nonce,
      safe_tx_hash: hash,
      domain_hash: look.domain,
      message_hash: proposal.messageHash,
      claimed_hash: claimedHash === hash ? null : claimedHash,
      signers: [...signers],
      approver,
      threshold: `${look.threshold}`,
      delegates,
      refund_drains: refundDrains,
    },
  }
}

const PAGING: ReadonlyArray<WaitingCall["pages"]> = ["never", "if_harmful", "always"]

/**
 * Updates a waiting proposal with what the service says now, but never lowers its stage or its paging. Otherwise a
 * service that hides a signature and shows it again could have it told again.
 */
const advanced = (before: WaitingCall, now: WaitingCall): WaitingCall => {
  if (PAGING.indexOf(now.pages) < PAGING.indexOf(before.pages)) return { ...before, stage: laterOf(before, now) }
  return { ...now, stage: laterOf(before, now), sender: before.sender, details: { ...before.details, ...now.details } }
}

const laterOf = (before: WaitingCall, now: WaitingCall) => (before.stage === "approved" ? before.stage : now.stage)

/**
 * Whether the service has deleted a proposal. One list is not enough, because the service also leaves out a proposal
 * that has just run, perhaps in a block that our node does not have yet.
 */
const isDeleted = (call: WaitingCall, looks: ReadonlyArray<Look>): boolean =>
  looks.length > 0 &&
  looks.every(({ lack, nonce, proposals }) => lack === null && nonceOf(call) >= nonce && !proposals.has(call.id))

/** Takes each signed proposal, and as many of the unsigned ones as the limits allow beside those that wait already. */
const admit = (waiting: ReadonlyArray<WaitingCall>, added: ReadonlyArray<WaitingCall>): ReadonlyArray<WaitingCall> => {
  const capacity = { calls: MAX_UNSIGNED, digits: MAX_UNSIGNED_DIGITS }
  const fits = ({ pages, calls }: WaitingCall) => {
    if (pages !== "never") return true
    const digits = calls![0]!.input.length
    if (capacity.calls === 0 || digits > capacity.digits) return false
    capacity.calls--
    capacity.digits -= digits
    return true
  }
  waiting.forEach(fits)
  return added.filter(fits)
}

/** Ends a proposal whose nonce is used. `hasRun` is what the Safe has run since the last sample, or null if that is not known. */
const withUsedNonce = (call: WaitingCall, hasRun: Executions | null): WaitingCall => {
  if (hasRun === null) return { ...call, ended: "replaced", details: { ...call.details, may_have_run: true } }
  if (!hasRun.has(call.id)) return { ...call, ended: "replaced" }
  const success = hasRun.get(call.id)
  return endedAsRun(success ? call : { ...call, details: { ...call.details, has_failed: true } }, success)
}

const list = Effect.fnUntraced(function* (request: QueueRequest) {
  const { chain, address: safe, block, previous, isLive, trusted, warn } = request
  const service = yield* SafeService
  const { look, recent, problem } = isLive ? yield* service.queueOf(safe) : UNKNOWN_QUEUE
  const approvers = service.approvers()
  const listed = new Map(
    look?.proposals
      .entries()
      .map(([hash, proposal]) => [hash, callOf(safe, look, proposal, trusted, approvers.get(hash))]),
  )
  const before = previous?.calls ?? []
  const nonce = before.length + listed.size === 0 ? 0n : yield* nonceAt(chain, safe, block)
  const hasRun = before.some((call) => nonceOf(call) < nonce)
    ? yield* executedSince(chain, safe, previous!.block, block)
    : new Map<string, never>()

  const kept = before.map((call): WaitingCall => {
    if (nonceOf(call) < nonce) return withUsedNonce(call, hasRun)
    if (!previous!.paging.has(call.id) && isDeleted(call, recent)) return { ...call, ended: "cancelled" }
    return listed.has(call.id) ? advanced(call, listed.get(call.id)!) : call
  })
  for (const { id } of before) listed.delete(id)
  const fresh = [...listed.values()].filter((call) => nonceOf(call) >= nonce)
  const added = admit(
    kept.filter(({ ended }) => ended === null),
    fresh,
  )

  const left = fresh.length - added.length
  const untold = `${counted(left, "proposal")} that no owner has signed ${left === 1 ? "is" : "are"} not told, because there are too many or they are too large`
  const reason = problem ?? look?.lack ?? (left > 0 ? untold : null)
  // After a restart, a warning stays until the service has answered.
  if (reason !== null || look !== undefined)
    yield* warn(reason && `proposals to the Safe ${shortHex(evmAddress.format(safe))} may go unseen: ${reason}`)
  return [...kept, ...added].map((call) => ({ ...call, details: { ...call.details, safe_nonce: `${nonce}` } }))
})

export const safeQueue: Queue = { list }
