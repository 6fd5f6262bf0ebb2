/*
 * Decides whether `actions repair` applies (credits) a match for which a ledger has no row. A missing row does not prove
 * that the deposit is owed, so the match must pass these checks, in order. Each returns the decision that ends the matter,
 * or null if the match passes.
 *
 * 1. The records: it is not retracted, and belongs to this action.
 * 2. The runtime: it was sent to actions, and will not arrive by itself.
 * 3. The chain: its block stands, its payment was made, and the operator has not reversed it.
 * 4. Its block has the action's confirmations.
 * 5. Nothing suggests that it was credited in another way. With `--by-hand`, the operator has checked that in their tables.
 *
 * For example, a monitor began in block 100, and the action's first credit is from block 120. A missing deposit of block
 * 130 is applied. One of block 90, which a backfill has found, is refused: at that time the action may have been an
 * `Action.make`, which keeps no rows, and may have credited it through an earlier monitor.
 */
import { Effect } from "effect"
import { confirmationsOn } from "../../model/confirmations.ts"
import type { Match } from "../../model/sink-event.ts"
import { covers } from "../../model/ranges.ts"
import { matchType, OUTBOX_SINK, recipientOfAction } from "../../storage/events.ts"
import type { MatchRow } from "../../storage/operations/match-search.ts"
import { deliveryKey } from "../model/keys.ts"
import { SUCCESS_MARKS } from "../store/deliveries.ts"
import { readHandled } from "../store/records.ts"
import { askFate, CORRECT_BY_HAND, type Decision, leave, refuse, REVERSED } from "./named-decision.ts"
import type { KnownMatch, Request } from "./named-matches.ts"
import type { MatchFate } from "./parts.ts"
import type { Correction } from "./queue.ts"
import { BY_HAND_FIELD, type KnownDelivery, readDispatch, type Survey } from "./survey.ts"

/** What is read once for all named matches. */
export interface Background {
  /** What the action has applied, also under its former names. */
  readonly survey: Survey
  /** What was applied under the names that this program lacks, and that do not count as the action's former ones. */
  readonly otherActions: ReadonlyArray<{ readonly name: string; readonly applied: Survey }>
  /** The first block that each monitor has watched as it is now. */
  readonly watchedFrom: ReadonlyMap<string, number>
  /** The ids of the matches and payments that were reversed by hand, because they were false. */
  readonly reversed: ReadonlySet<string>
}

/** How the runtime has sent a match. It reaches actions as an event, which the sink `OUTBOX_SINK` stores. */
type Dispatch = Awaited<ReturnType<typeof readDispatch>>

/** A match that the runtime holds, and has not retracted. */
interface Candidate {
  readonly match: Match
  readonly stored: MatchRow
  readonly dispatch: Dispatch
  /** Its delivery to the action, if it has had one since it was last found. */
  readonly delivery: KnownDelivery | undefined
}

const checkOwner = ({ undeclaredRow, stored }: KnownMatch, { byHand }: Request): Decision | null => {
  if (undeclaredRow === undefined) return null
  if (byHand && stored?.isRetracted === false) return null
  return refuse(
    `it is applied by the action "${undeclaredRow.action}", which may be another action or a former name of this one; repair it in a program that has that action`,
  )
}

const checkRecords = ({ match, record }: KnownMatch, { action, registry }: Request): Decision | null => {
  if (record !== undefined) {
    const isRecorded = match.id in record.standing
    const isUnderFormerName = !registry.actions.has(record.row.action)
    if (isRecorded || isUnderFormerName) return leave(`its payment is applied, as the match ${record.applied.key}`)
  }
  if (registry.subscribed(action.name, matchType(match.monitor)) === undefined)
    return refuse(`the action does not subscribe to its monitor "${match.monitor}"`)
  return null
}

const checkDispatch = ({ isInFeed, hasEvent, states }: Dispatch, { action, registry }: Request): Decision | null => {
  const atOutbox = states.get(OUTBOX_SINK)
  const atAction = new Set(registry.namesOf(action.name).map((name) => states.get(recipientOfAction(name))))
  if (atAction.has("unconfirmed") || atOutbox === "unconfirmed")
    return refuse("it waits for its confirmations, and is applied when it has them")
  if (atOutbox === "pending" || atOutbox === "offered") return leave("it is on its way to the action")
  if (atOutbox === "dead" || atAction.has("dead")) return refuse("it is a dead letter; replay that instead")
  const wasSent = isInFeed || hasEvent || atOutbox === "delivered"
  return wasSent ? null : refuse("its monitor may not have matched it; backfill its block")
}

const checkChain = (match: Match, fate: MatchFate, { reversed }: Background, { byHand }: Request): Decision | null => {
  if (fate.kind === "unsure") return refuse(fate.reason)
  if (fate.kind === "orphaned" || fate.kind === "mined_again" || fate.kind === "replaced")
    return leave("its block has left the chain, and it is not applied")

  // A source that cannot ask its nodes says nothing about the payment.
  const payment = fate.kind === "stands" ? fate.payment : undefined
  const isReversed = reversed.has(match.id) || reversed.has(match.payment_id ?? "")
  if (isReversed) {
    if (payment?.kind !== "paid") return leave(REVERSED)
    const shownAgain = `${REVERSED}. A node shows it now, but no repair undoes a reversal; if it was paid, enter it yourself, and reconcile with --rows`
    return byHand ? leave(shownAgain) : refuse(shownAgain)
  }
  if (payment?.kind === "disproved") return leave(`it is not applied, and ${payment.reason}`)
  const isInDoubt = payment?.kind === "doubted" || payment?.kind === "absent"
  if (isInDoubt && !byHand) return refuse(`${payment.reason}; if it was paid, ${CORRECT_BY_HAND}`)
  return null
}

const hasConfirmations = Effect.fnUntraced(function* (
  { match, stored, delivery }: Candidate,
  { action, inquiry }: Request,
) {
  const wanted = confirmationsOn(action.confirmations, match.network)
  if (wanted === 0) return true
  if (wanted === null) return false
  const isConfirmed = yield* inquiry.isConfirmed(match.network, stored.cursor.primary, wanted)
  // If the nodes cannot tell, a delivery is proof, because an action gets one only after its confirmations.
  return isConfirmed ?? delivery !== undefined
})

/** Whether the action may have had a delivery of a match, of which nothing is left. */
const mayHaveLostDelivery = Effect.fnUntraced(function* (
  { match, stored, dispatch }: Candidate,
  { watchedFrom }: Background,
  { storage }: Request,
) {
  const block = stored.cursor.primary
  const isEventPruned = dispatch.states.get(OUTBOX_SINK) === "delivered" && !dispatch.hasEvent
  if (isEventPruned) return true
  // Before its monitor began, it may have come under another id, or from a database that is lost.
  if (block < (watchedFrom.get(match.monitor) ?? Infinity)) return true
  const pruned = yield* storage.prunedHistory(match.network, match.monitor)
  return covers(pruned.ofSink(OUTBOX_SINK), block)
})

/** Whether the action may have credited a match while it was an `Action.make`, which leaves no row. */
const mayHaveRun = Effect.fnUntraced(function* (candidate: Candidate, background: Background, request: Request) {
  const { match, delivery } = candidate
  const { survey } = background
  if (delivery === undefined) {
    const mayHaveCome = yield* mayHaveLostDelivery(candidate, background, request)
    return mayHaveCome && !survey.hasAppliedBefore(match)
  }
  if (delivery.state !== "succeeded") return false
  if (delivery.mark === SUCCESS_MARKS.standing || delivery.mark === SUCCESS_MARKS.replaced) return false
  if (delivery.mark === SUCCESS_MARKS.plain || delivery.mark === SUCCESS_MARKS.unwritten) return true

  // No mark says which kind of action ran. It may be an `Action.make` if it left a handled record, or ran before the first row.
  const keys = [deliveryKey(request.runtime.name, delivery)]
  const handled = yield* request.written.read("read delivery records", (session) => readHandled(session, keys))
  const [firstApplied] = survey.oldestOf(match.network)
  return handled.size > 0 || delivery.pk < (firstApplied?.pk ?? Infinity)
})

const checkOtherCredits = Effect.fnUntraced(function* (
  candidate: Candidate,
  background: Background,
  request: Request,
): Effect.fn.Return<Decision | null, Error> {
  const { match, delivery } = candidate
  if (delivery?.code === "maybe_duplicate")
    return refuse("its delivery was held back as a possible duplicate; retry that if it is none")

  const [equal] = background.survey.twinsOf(match)
  if (equal !== undefined)
    return refuse(
      `the match ${equal.id} has applied an equal event of its transaction; if they are two payments, ${CORRECT_BY_HAND}`,
    )

  const otherAction = background.otherActions.find(
    ({ applied }) => applied.hasPaymentOf(match) || applied.twinsOf(match).length > 0,
  )
  if (otherAction !== undefined && delivery === undefined)
    return refuse(
      `its payment is applied by the action "${otherAction.name}", which may be a former name of this one; ${CORRECT_BY_HAND}`,
    )

  if (yield* mayHaveRun(candidate, background, request))
    return refuse(`the action may have had it as an Action.make, which records no applied matches; ${CORRECT_BY_HAND}`)
  return null
})

/** Makes the delivery that applies a match, in place of its earlier deliveries. */
const correctionOf = (
  { match, stored, dispatch, delivery }: Candidate,
  earlier: ReadonlyArray<KnownDelivery>,
  { action, byHand }: Request,
): Correction => ({
  kind: "match",
  matchId: match.id,
  payload: byHand ? JSON.stringify({ ...JSON.parse(stored.payload), [BY_HAND_FIELD]: true }) : stored.payload,
  network: match.network,
  terms: {
    as: {
      action: delivery?.action ?? action.name,
      type: matchType(match.monitor),
      life: stored.life,
      network: match.network,
      emission: dispatch.emission,
    },
  },
  replaces: earlier.map(({ pk }) => pk),
  undelivered: delivery === undefined ? stored.pk : undefined,
})

/** Decides about a match that the action has not applied. */
export const decideUnapplied = Effect.fnUntraced(function* (
  known: KnownMatch,
  background: Background,
  request: Request,
): Effect.fn.Return<Decision, Error> {
  const { match, stored, record, deliveries } = known
  const byOwner = checkOwner(known, request)
  if (byOwner !== null) return byOwner
  if (stored?.isRetracted !== false) return leave("it is retracted, and not applied")
  const byRecords = checkRecords(known, request)
  if (byRecords !== null) return byRecords

  const dispatch = yield* request.runtime.read("read a match", (session) => readDispatch(session, stored.pk))
  const byDispatch = checkDispatch(dispatch, request)
  if (byDispatch !== null) return byDispatch

  const fate = yield* askFate({ match, record: undefined }, background.survey, request)
  const byChain = checkChain(match, fate, background, request)
  if (byChain !== null) return byChain

  // A match begins a new life each time that it is found again after a retraction.
  const delivery = deliveries.find(({ kind, life }) => kind === "match" && life === stored.life)
  const candidate: Candidate = { match, stored, dispatch, delivery }
  if (!(yield* hasConfirmations(candidate, request)))
    return refuse("its block is not known to have the action's confirmations; try again later")

  const isPaymentApplied = record !== undefined
  if (!request.byHand && !isPaymentApplied) {
    const byOtherCredits = yield* checkOtherCredits(candidate, background, request)
    if (byOtherCredits !== null) return byOtherCredits
  }

  const correction = correctionOf(candidate, deliveries, request)
  if (isPaymentApplied) return { step: "record", reason: "another match has applied its payment", correction }
  // Later decisions count this credit, so that an equal event is not applied too.
  background.survey.add(match)
  return { step: "apply", reason: "the match is valid, and the action has not applied it", correction }
})
