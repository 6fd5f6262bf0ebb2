/*
 * Decides whether `actions repair` reverts a match that a ledger has applied (credited). To revert a real deposit is as
 * bad as to keep a false one, so it depends on what the nodes say of the match, which is called its fate:
 *
 * - `orphaned`: its block has left the chain, and its transaction is in no other. It is reverted.
 * - `stands`: its block is on the chain. It stays, unless its payment is false.
 * - `mined_again`: its transaction is now in another block. It stays, unless its payment is false or was credited twice.
 * - `replaced`, `unsupported`: the source cannot look for its transaction. It is reverted only if the runtime has retracted it.
 * - `unsure`: a node has failed, or the nodes disagree. The repair is refused.
 *
 * A false or doubled credit is reverted only with `--by-hand`, by which the operator says that they have undone it in
 * their tables. That flag also settles a `replaced` match. A revert uses the payload in the action's own row, so it works
 * after the match's network is gone.
 *
 * For example, a node reported 7,000 in block 100, but the receipt shows 700. A plain repair leaves the credit, and tells
 * the operator to undo it. With `--by-hand` it is reverted, and its ids are noted so that no rewind applies it again.
 */
import { Effect } from "effect"
import type { Match } from "../../model/sink-event.ts"
import { matchType } from "../../storage/events.ts"
import { digestOf } from "../runner/correction.ts"
import { type AppliedRow, isSameRow } from "../store/applied.ts"
import { askFate, CORRECT_BY_HAND, type Decision, leave, otherMatchesOf, refuse } from "./named-decision.ts"
import type { KnownMatch, Request } from "./named-matches.ts"
import type { MatchFate, PaymentFate } from "./parts.ts"
import { BY_HAND_FIELD, readKnownDeliveries, type Survey } from "./survey.ts"

/** The fate of a match whose transaction may be on the chain, with what the nodes say of its payment. */
type MinedFate = Extract<MatchFate, { payment: PaymentFate }>

const UNDO_BY_HAND = "undo the credit yourself, and repeat this with --by-hand"

const NOT_DISPROVED = "nothing disproves it, so no reversal is recorded; if you have undone the credit, put it back"

const BLOCK_STANDS = "it is applied, and its block is on the chain"

/**
 * Whether the chain shows that a credit is false, so that its reversal by hand is recorded. A block that lacks the
 * transaction is enough, unless the operator has entered the credit by hand: repeating that command must not reverse it.
 */
const isFalseCredit = (payment: PaymentFate, match: Match): boolean =>
  payment.kind === "disproved" || (payment.kind === "absent" && !(BY_HAND_FIELD in match))

/** Makes the retraction that reverts an applied row, as a delivery to the action with this name. */
const retractionOf = ({ id: matchId, network, monitor }: Match, row: AppliedRow, action: string) => ({
  kind: "retracted" as const,
  matchId,
  payload: row.payload!,
  network,
  terms: { as: { action, type: matchType(monitor), life: row.life, network, emission: null } },
})

/** Decides about a match whose source cannot look for its transaction. It only repeats a retraction of the runtime. */
const followRuntime = (known: KnownMatch, row: AppliedRow, fate: MatchFate, { registry }: Request): Decision => {
  const { match, stored, deliveries } = known
  const advice =
    fate.kind === "replaced" ? `; if its payment was not mined again in another block, ${UNDO_BY_HAND}` : ""
  const isNameDeclared = registry.actions.has(row.action)
  const canRevert = stored?.isRetracted === true && isNameDeclared
  if (!canRevert) {
    if (fate.kind === "stands") return leave(BLOCK_STANDS)
    if (stored?.isRetracted === false) return leave(`it is applied, and the runtime has not retracted it${advice}`)
    return refuse(`its source cannot tell whether it has left the chain${advice}`)
  }
  if (otherMatchesOf(known).length > 0) return leave(`another match reports its payment${advice}`)
  const correction = { ...retractionOf(match, row, row.action), replaces: deliveries.map(({ pk }) => pk) }
  return { step: "revert", reason: "the runtime has retracted it", correction }
}

/** Plans the revert of an applied match, which also ends all other matches of its payment. */
const planRevert = Effect.fnUntraced(function* (
  { match, record }: KnownMatch,
  row: AppliedRow,
  fate: Extract<MatchFate, { network: string }>,
  { action, runtime, registry }: Request,
): Effect.fn.Return<Decision, Error> {
  const holdsPayment = record !== undefined && isSameRow(record.applied, row)
  const removedRows = holdsPayment ? [record.row, row] : [row]
  const endedMatches = holdsPayment ? [match.id, ...Object.keys(record.standing)] : [match.id]
  const deliveries = yield* runtime.read("read deliveries", (session) =>
    readKnownDeliveries(session, endedMatches, registry.namesOf(action.name)),
  )
  const orphan = {
    rows: removedRows.map((removed) => ({ action: removed.action, key: removed.key })),
    digest: digestOf(removedRows),
  }
  const retraction = retractionOf(match, row, action.name)
  const correction = {
    ...retraction,
    network: fate.network,
    terms: { ...retraction.terms, orphan },
    replaces: deliveries.map(({ pk }) => pk),
  }

  const appliedBy = row.action === action.name ? "" : `; it was applied under the name "${row.action}"`
  const isFalse = "payment" in fate && isFalseCredit(fate.payment, match)
  if (!isFalse) return { step: "revert", reason: `its block has left the chain${appliedBy}`, correction }

  // A match whose block has left the chain may be true in that block, and must be applied if a reorg brings the block back.
  const falseMatches = fate.kind === "stands" ? endedMatches : []
  const disproved = match.payment_id === undefined ? falseMatches : [...falseMatches, match.payment_id]
  return { step: "revert", reason: `${fate.payment.reason}${appliedBy}`, correction, disproved }
})

/** Leaves a false credit to the operator, and says what to do. */
const adviseUndo = (payment: PaymentFate): Decision => {
  const condition = payment.kind === "absent" ? "if that transaction never existed, " : ""
  return leave(`it is applied, but ${payment.reason}; ${condition}${UNDO_BY_HAND}`)
}

/** Decides about a match whose block is on the chain, and whose payment is not known to be false. */
const decideStanding = (known: KnownMatch, row: AppliedRow, fate: MinedFate, request: Request): Decision => {
  const { payment } = fate
  const isRetracted = known.stored?.isRetracted === true
  if (request.byHand && payment.kind !== "paid" && !isRetracted)
    return leave(`it is applied, its block is on the chain, and ${NOT_DISPROVED}: ${payment.reason}`)
  return fate.isByHash ? followRuntime(known, row, fate, request) : leave(BLOCK_STANDS)
}

/**
 * Whether another applied match already credits the payment of a match that was mined again. Without the ids of payments,
 * that is one with an equal event of the same transaction. It counts if its block stands, or if it was mined again too and
 * has the same monitor.
 */
const isCreditedTwice = Effect.fnUntraced(function* (match: Match, survey: Survey, request: Request) {
  let isDoubled = false
  for (const equal of survey.twinsOf(match)) {
    const { kind } = yield* askFate({ match: equal, record: undefined }, survey, request)
    if (kind === "stands" || (kind === "mined_again" && equal.monitor === match.monitor)) isDoubled = true
  }
  return isDoubled
})

/** Leaves the only credit of a transaction that was mined again. */
const keepMinedAgain = (known: KnownMatch, payment: PaymentFate): Decision => {
  const isConfirmed = payment.kind === "paid" || otherMatchesOf(known).length > 0
  return isConfirmed
    ? leave("it is applied, and its payment was mined again")
    : leave(`it is applied, its transaction was mined again, and ${NOT_DISPROVED}: ${payment.reason}`)
}

/** Decides about a match that the action has applied, and for which it keeps this row. */
export const decideApplied = Effect.fnUntraced(function* (
  known: KnownMatch,
  row: AppliedRow,
  survey: Survey,
  request: Request,
): Effect.fn.Return<Decision, Error> {
  const { match } = known
  const { byHand } = request
  const fate = yield* askFate(known, survey, request)
  if (fate.kind === "unsure") return refuse(fate.reason)
  if (fate.kind === "unsupported") return followRuntime(known, row, fate, request)

  const revert = Effect.suspend(() => {
    // Later decisions must not count this credit, so that only one of two doubled credits is reverted.
    survey.remove(match)
    return planRevert(known, row, fate, request)
  })
  if (fate.kind === "orphaned") return yield* revert
  if (fate.kind === "replaced") return byHand ? yield* revert : followRuntime(known, row, fate, request)
  if (isFalseCredit(fate.payment, match)) return byHand ? yield* revert : adviseUndo(fate.payment)
  if (fate.kind === "stands") return decideStanding(known, row, fate, request)

  // Its transaction was mined again.
  const isDoubled = yield* isCreditedTwice(match, survey, request)
  if (!isDoubled) return keepMinedAgain(known, fate.payment)
  if (!byHand) return refuse(`its transaction was mined again, and applied there too; ${CORRECT_BY_HAND}`)
  return yield* revert
})
