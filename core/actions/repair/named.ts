/*
 * The repair of named matches: decides from the records and the nodes what each needs. Any doubt refuses them all, as when
 * a node fails or the nodes disagree. A revert uses the stored payload, so it works after the match's network is gone.
 */
import { Effect } from "effect"
import { confirmationsOn } from "../../model/confirmations.ts"
import { nextOf } from "../../model/cursor.ts"
import type { Match } from "../../model/sink-event.ts"
import { matchType, OUTBOX_SINK, recipientOfAction } from "../../storage/events.ts"
import type { MatchRow } from "../../storage/operations/match-search.ts"
import { covers } from "../../storage/operations/pruned-ranges.ts"
import type { Action } from "../define/action.ts"
import { RepairRefused } from "../error.ts"
import { deliveryKey } from "../model/keys.ts"
import { digestOf } from "../runner/correction.ts"
import { type AppliedRow, isSameRow, paymentKey, type PaymentRecord, readApplied } from "../store/applied.ts"
import { SUCCESS_MARKS } from "../store/deliveries.ts"
import { readHandled } from "../store/records.ts"
import { findStoredMatches, readRecords } from "./credits.ts"
import { readUndeclaredNames, type UndeclaredNames } from "./former-names.ts"
import type { ChainInquiry, MatchFate, PaymentFate, RepairParts } from "./parts.ts"
import type { Correction, Planned } from "./queue.ts"
import { readReversals } from "../store/reversals.ts"
import {
  BY_HAND_FIELD,
  type KnownDelivery,
  readDispatch,
  readKnownDeliveries,
  type Survey,
  surveyApplied,
} from "./survey.ts"

interface Request extends RepairParts {
  readonly action: Action
  readonly byHand: boolean
  readonly inquiry: ChainInquiry
}

/** What is read once for all named matches. */
interface Background {
  readonly survey: Survey
  /** The surveys of the names that this program lacks, and that do not count as the action's former ones. */
  readonly strangers: ReadonlyArray<{ readonly name: string; readonly applied: Survey }>
  /** The first block that each monitor has watched as it is now. */
  readonly watchedFrom: ReadonlyMap<string, number>
  /** The ids of the matches and payments that were reversed by hand, because they were false. */
  readonly reversed: ReadonlySet<string>
}

/** What is stored about a named match. */
interface Known {
  readonly match: Match
  readonly stored: MatchRow | null
  readonly deliveries: ReadonlyArray<KnownDelivery>
  /** Its row, if the action has applied it. */
  readonly own: AppliedRow | undefined
  /** The record of its payment, if that is applied. */
  readonly record: (PaymentRecord & { readonly row: AppliedRow }) | undefined
  /** Its row under a name that this program lacks, which may be the action's name before a rename. */
  readonly foreign: AppliedRow | undefined
}

type Decision = Omit<Planned, "match"> | { readonly step: "refuse"; readonly reason: string }

const leave = (reason: string): Decision => ({ step: "none", reason })
const refuse = (reason: string): Decision => ({ step: "refuse", reason })

const BY_HAND = "check your tables, correct them if needed, and repeat this with --by-hand"

const UNDO = "undo the credit yourself, and repeat this with --by-hand"

const REVERSED = "you have reversed it by hand, because the nodes did not show its payment"

const NOT_DISPROVED = "nothing disproves it, so no reversal is recorded; if you have undone the credit, put it back"

/**
 * Whether the chain shows that a credit is false, so that its reversal by hand is recorded. A block that lacks the
 * transaction is enough, unless the operator has entered the credit by hand: repeating that command must not reverse it.
 */
const isFalseCredit = (payment: PaymentFate, match: Match): boolean =>
  payment.kind === "disproved" || (payment.kind === "absent" && !(BY_HAND_FIELD in match))

/** Reads what is stored about a match. `rowKey` is the key of its row, which a payment's record may give. */
const readKnown = Effect.fnUntraced(function* (
  id: string,
  undeclared: UndeclaredNames,
  { action, registry, runtime, written, storage }: Request,
  rowKey = id,
) {
  const read = (actions: ReadonlyArray<string>, key: string) =>
    written.read("read applied matches", (session) =>
      readApplied(
        session,
        actions.map((name) => ({ action: name, key })),
      ),
    )
  const names = registry.namesOf(action.name)
  const deliveries = yield* runtime.read("read deliveries", (session) => readKnownDeliveries(session, [id], names))
  const [applied] = yield* read(names, rowKey)
  const [foreign] = applied || deliveries.length > 0 ? [] : yield* read(undeclared.all, rowKey)
  const stored = yield* storage.matchById(id)
  const payload = (applied ?? foreign ?? stored)?.payload
  if (payload == null) return { id, deliveries, match: undefined }
  const match = JSON.parse(payload) as Match
  const isInherited =
    foreign !== undefined &&
    undeclared.former.includes(foreign.action) &&
    registry.subscribed(action.name, matchType(match.monitor)) !== undefined
  const own = isInherited ? foreign : applied
  const holders = isInherited ? [foreign.action] : [...names, ...undeclared.former]
  const records = match.payment_id === undefined ? [] : yield* read(holders, paymentKey(match.payment_id))
  const row = records.find((one) => names.includes(one.action)) ?? records[0]
  const record = row && { ...(JSON.parse(row.payload!) as PaymentRecord), row }
  return { id, match, stored, deliveries, own, record, foreign }
})

/** Reads the matches that these ids name. A payment's id names its applied match, or else its stored ones. */
const readNamed = Effect.fnUntraced(function* (
  ids: ReadonlyArray<string>,
  undeclared: UndeclaredNames,
  request: Request,
) {
  const { action, registry, runtime, written } = request
  const asMatches = yield* Effect.forEach(new Set(ids), (id) => readKnown(id, undeclared, request))
  const others = asMatches.flatMap(({ id, match, deliveries }) => (match || deliveries.length > 0 ? [] : [id]))
  const records = yield* readRecords(written, [...registry.namesOf(action.name), ...undeclared.former], others)
  const stored = Map.groupBy(
    (yield* findStoredMatches(runtime, new Set(others.filter((id) => !records.has(id))))).filter(
      ({ monitor }) => registry.subscribed(action.name, matchType(monitor)) !== undefined,
    ),
    ({ payment_id }) => payment_id,
  )
  const named = new Map<string, (typeof asMatches)[number]>()
  for (const known of asMatches) {
    const applied = records.get(known.id)?.applied.key
    const keys = applied === undefined ? stored.get(known.id)?.map(({ id }) => id) : [applied]
    if (keys === undefined) named.set(known.id, known)
    for (const key of keys ?? []) named.set(key, yield* readKnown(key.split(" ")[0]!, undeclared, request, key))
  }
  return [...named.values()]
})

const otherMatchesOf = ({ match, record }: Pick<Known, "match" | "record">) =>
  Object.keys(record?.standing ?? {}).filter((id) => id !== match.id)

const fateOf = (known: Pick<Known, "match" | "record">, survey: Survey, { inquiry, action }: Request) => {
  const { match } = known
  const neighbours = Effect.succeed(survey.oldestOf(match.network).map((one) => one.match))
  const credit = { match, equalBefore: survey.equalsOf(match), otherMatches: otherMatchesOf(known), neighbours }
  return inquiry.fateOf(credit, action.confirmations)
}

const retractionOf = ({ id: matchId, network, monitor }: Match, own: AppliedRow, action: string) => ({
  kind: "retracted" as const,
  matchId,
  payload: own.payload!,
  network,
  terms: { as: { action, type: matchType(monitor), life: own.life, network, emission: null } },
})

/** Decides about an applied match whose source cannot look for its transaction, so that only the runtime can retract it. */
const decideByRuntime = (known: Known, own: AppliedRow, fate: MatchFate, { registry }: Request): Decision => {
  const { match, stored, deliveries } = known
  const orByHand = fate.kind === "replaced" ? `; if its payment stands in no other block, ${UNDO}` : ""
  const canRevert = stored?.isRetracted === true && registry.actions.has(own.action)
  if (!canRevert && fate.kind === "stands") return leave("it is applied, and its block is on the chain")
  if (stored?.isRetracted === false) return leave(`it is applied, and the runtime has not retracted it${orByHand}`)
  if (!canRevert) return refuse(`its source cannot tell whether it has left the chain${orByHand}`)
  if (otherMatchesOf(known).length > 0) return leave(`another match reports its payment${orByHand}`)
  const correction = { ...retractionOf(match, own, own.action), replaces: deliveries.map(({ pk }) => pk) }
  return { step: "revert", reason: "the runtime has retracted it", correction }
}

/** Plans the end of an applied match, with all other matches of its payment. */
const reverse = Effect.fnUntraced(function* (
  { match, record }: Known,
  own: AppliedRow,
  fate: Extract<MatchFate, { network: string }>,
  { action, runtime, registry }: Request,
): Effect.fn.Return<Decision, Error> {
  const hasRecord = record !== undefined && isSameRow(record.applied, own)
  const rows = hasRecord ? [record.row, own] : [own]
  const ended = [match.id, ...Object.keys(hasRecord ? record.standing : {})]
  const replaced = yield* runtime.read("read deliveries", (session) =>
    readKnownDeliveries(session, ended, registry.namesOf(action.name)),
  )
  const orphan = { rows: rows.map((row) => ({ action: row.action, key: row.key })), digest: digestOf(rows) }
  const retraction = retractionOf(match, own, action.name)
  const correction = {
    ...retraction,
    network: fate.network,
    terms: { ...retraction.terms, orphan },
    replaces: replaced.map(({ pk }) => pk),
  }
  const appliedBy = own.action === action.name ? "" : `; it was applied under the name "${own.action}"`
  if (!("payment" in fate) || !isFalseCredit(fate.payment, match))
    return { step: "revert", reason: `its block has left the chain${appliedBy}`, correction }
  // A match whose block has left the chain may be true in that block, and must be applied if a reorg brings the block back.
  const falseMatches = fate.kind === "stands" ? ended : []
  const disproved = match.payment_id === undefined ? falseMatches : [...falseMatches, match.payment_id]
  return { step: "revert", reason: `${fate.payment.reason}${appliedBy}`, correction, disproved }
})

/** Decides about a match that the action has applied. */
const decideApplied = Effect.fnUntraced(function* (
  known: Known,
  own: AppliedRow,
  survey: Survey,
  request: Request,
): Effect.fn.Return<Decision, Error> {
  const { byHand } = request
  const fate = yield* fateOf(known, survey, request)
  switch (fate.kind) {
    case "unsure":
      return refuse(fate.reason)
    case "unsupported":
      return decideByRuntime(known, own, fate, request)
    case "replaced":
      if (!byHand) return decideByRuntime(known, own, fate, request)
      break
    case "stands":
    case "mined_again": {
      const { payment } = fate
      if (isFalseCredit(payment, known.match)) {
        const condition = payment.kind === "absent" ? "if that transaction never existed, " : ""
        if (!byHand) return leave(`it is applied, but ${payment.reason}; ${condition}${UNDO}`)
        break
      }
      if (fate.kind === "stands") {
        if (byHand && payment.kind !== "paid" && known.stored?.isRetracted !== true)
          return leave(`it is applied, its block is on the chain, and ${NOT_DISPROVED}: ${payment.reason}`)
        return fate.isByHash
          ? decideByRuntime(known, own, fate, request)
          : leave("it is applied, and its block is on the chain")
      }
      const twins = yield* Effect.forEach(survey.twinsOf(known.match), (match) =>
        Effect.map(fateOf({ match, record: undefined }, survey, request), ({ kind }) => ({
          kind,
          monitor: match.monitor,
        })),
      )
      if (
        twins.some(
          ({ kind, monitor }) => kind === "stands" || (kind === "mined_again" && monitor === known.match.monitor),
        )
      ) {
        if (!byHand) return refuse(`its transaction was mined again, and applied there too; ${BY_HAND}`)
      } else if (payment.kind === "paid" || otherMatchesOf(known).length > 0) {
        return leave("it is applied, and its payment was mined again")
      } else {
        return leave(`it is applied, its transaction was mined again, and ${NOT_DISPROVED}: ${payment.reason}`)
      }
      break
    }
    case "orphaned":
      break
  }
  survey.remove(known.match)
  return yield* reverse(known, own, fate, request)
})

/** Whether the action may have credited a match while it was an `Action.make`, which leaves no row. */
const mayHaveRun = Effect.fnUntraced(function* (
  match: Match,
  { primary }: MatchRow["cursor"],
  delivery: KnownDelivery | undefined,
  isEventPruned: boolean,
  { survey, watchedFrom }: Background,
  { runtime, written, storage }: Request,
) {
  const { network, monitor } = match
  const [first] = survey.oldestOf(network)
  if (delivery === undefined) {
    // Before its monitor began, it may have come under another id, or from a database that is lost.
    const mayHaveCome =
      isEventPruned ||
      primary < (watchedFrom.get(monitor) ?? Infinity) ||
      covers((yield* storage.prunedHistory(network, monitor)).ofSink(OUTBOX_SINK), primary)
    return mayHaveCome && !survey.hasAppliedBefore(match)
  }
  if (
    delivery.state !== "succeeded" ||
    delivery.mark === SUCCESS_MARKS.standing ||
    delivery.mark === SUCCESS_MARKS.replaced
  )
    return false
  if (delivery.mark === SUCCESS_MARKS.plain || delivery.mark === SUCCESS_MARKS.unwritten) return true
  const keys = [deliveryKey(runtime.name, delivery)]
  const handled = yield* written.read("read delivery records", (session) => readHandled(session, keys))
  return handled.size > 0 || delivery.pk < (first?.pk ?? Infinity)
})

/** Decides about a match that the action has not applied. */
const decideUnapplied = Effect.fnUntraced(function* (
  { match, stored, record, deliveries, foreign }: Known,
  background: Background,
  request: Request,
): Effect.fn.Return<Decision, Error> {
  const { action, byHand, runtime, registry, inquiry } = request
  const { survey, strangers, reversed } = background
  const { id: matchId, network, monitor } = match
  if (foreign !== undefined && (!byHand || stored?.isRetracted !== false)) {
    return refuse(
      `it is applied by the action "${foreign.action}", which may be another action or a former name of this one; repair it in a program that has that action`,
    )
  }
  if (stored?.isRetracted !== false) return leave("it is retracted, and not applied")
  if (record !== undefined && (matchId in record.standing || !registry.actions.has(record.row.action)))
    return leave(`its payment is applied, as the match ${record.applied.key}`)
  const type = matchType(monitor)
  if (registry.subscribed(action.name, type) === undefined)
    return refuse(`the action does not subscribe to its monitor "${monitor}"`)

  const { isInFeed, hasEvent, emission, states } = yield* runtime.read("read a match", (session) =>
    readDispatch(session, stored.pk),
  )
  const atSink = states.get(OUTBOX_SINK) ?? ""
  const isWaiting = registry.namesOf(action.name).some((name) => states.get(recipientOfAction(name)) === "unconfirmed")
  if (isWaiting || atSink === "unconfirmed")
    return refuse("it waits for its confirmations, and is applied when it has them")
  if (atSink === "pending" || atSink === "offered") return leave("it is on its way to the action")
  if (atSink === "dead") return refuse("it is a dead letter; replay that instead")
  if (!isInFeed && !hasEvent && atSink !== "delivered")
    return refuse("its monitor may not have matched it; backfill its block")

  const fate = yield* fateOf({ match, record: undefined }, survey, request)
  if (fate.kind === "unsure") return refuse(fate.reason)
  if (fate.kind === "orphaned" || fate.kind === "mined_again" || fate.kind === "replaced")
    return leave("its block has left the chain, and it is not applied")
  const payment = fate.kind === "stands" ? fate.payment : undefined
  if (reversed.has(matchId) || reversed.has(match.payment_id ?? "")) {
    if (payment?.kind !== "paid") return leave(REVERSED)
    const shownAgain = `${REVERSED}. A node shows it now, but no repair undoes a reversal; if it was paid, enter it yourself, and reconcile with --rows`
    return byHand ? leave(shownAgain) : refuse(shownAgain)
  }
  if (payment?.kind === "disproved") return leave(`it is not applied, and ${payment.reason}`)
  const isInDoubt = payment?.kind === "doubted" || payment?.kind === "absent"
  if (isInDoubt && !byHand) return refuse(`${payment.reason}; if it was paid, ${BY_HAND}`)
  const delivery = deliveries.find(({ kind, life }) => kind === "match" && life === stored.life)
  const wanted = confirmationsOn(action.confirmations, network)
  const isDeep =
    wanted === 0 || (wanted !== null && (yield* inquiry.isConfirmed(network, stored.cursor.primary, wanted)))
  // An action gets a delivery only after its confirmations.
  if (!(isDeep ?? delivery !== undefined))
    return refuse("its block is not known to have the action's confirmations; try again later")

  if (!byHand && record === undefined) {
    if (delivery?.code === "maybe_duplicate")
      return refuse("its delivery was held back as a possible duplicate; retry that if it is none")
    const [twin] = survey.twinsOf(match)
    if (twin !== undefined)
      return refuse(
        `the match ${twin.id} has applied an equal event of its transaction; if they are two payments, ${BY_HAND}`,
      )
    const stranger = strangers.find(({ applied }) => applied.hasPaymentOf(match) || applied.twinsOf(match).length > 0)
    if (stranger !== undefined && delivery === undefined)
      return refuse(
        `its payment is applied by the action "${stranger.name}", which may be a former name of this one; ${BY_HAND}`,
      )
    if (yield* mayHaveRun(match, stored.cursor, delivery, atSink === "delivered" && !hasEvent, background, request))
      return refuse(`the action may have had it as an Action.make, which records no applied matches; ${BY_HAND}`)
  }
  const correction: Correction = {
    kind: "match",
    matchId,
    payload: byHand ? JSON.stringify({ ...JSON.parse(stored.payload), [BY_HAND_FIELD]: true }) : stored.payload,
    network,
    terms: { as: { action: delivery?.action ?? action.name, type, life: stored.life, network, emission } },
    replaces: deliveries.map(({ pk }) => pk),
    undelivered: delivery === undefined ? stored.pk : undefined,
  }
  if (record !== undefined) return { step: "record", reason: "another match has applied its payment", correction }
  survey.add(match)
  return { step: "apply", reason: "it stands, and is not applied", correction }
})

/** Refuses a run that would repeat a correction by hand, whose record a restore has undone. */
const unlessCorrected = (decision: Decision, deliveries: ReadonlyArray<KnownDelivery>): Decision => {
  if (decision.step !== "apply" && decision.step !== "revert") return decision
  const last = deliveries.toSorted((a, b) => a.pk - b.pk).at(-1)
  return last?.byHand && last.kind === decision.correction?.kind
    ? refuse(`you have corrected it by hand before; ${BY_HAND}`)
    : decision
}

const UNKNOWN =
  "the action has not applied it, and the runtime does not hold it; check that this is the id of a match or payment, or backfill its block"

/** Plans the repair of these matches, and changes nothing. */
export const planNamed = Effect.fnUntraced(function* (
  ids: ReadonlyArray<string>,
  request: Request,
): Effect.fn.Return<ReadonlyArray<Planned>, Error> {
  const { action, byHand, written, registry, storage } = request
  const undeclared = yield* readUndeclaredNames(written, registry, action.name)
  const all = yield* readNamed(ids, undeclared, request)
  const names = [...registry.namesOf(action.name), ...undeclared.former]
  const named = all.flatMap(({ match }) => match ?? [])
  const survey = yield* surveyApplied(written, names, named)
  const strangers = yield* Effect.forEach(
    undeclared.all.filter((name) => !names.includes(name)),
    (name) => Effect.map(surveyApplied(written, [name], named), (applied) => ({ name, applied })),
  )
  const watchedFrom = new Map(
    (yield* storage.resources).monitors.map(({ definition, effectiveFrom }) => [
      definition.id,
      effectiveFrom === null ? Infinity : nextOf(effectiveFrom),
    ]),
  )
  const reversed = yield* readReversals(names, request)
  // A delivery that keeps failing is a reason to correct by hand.
  const isUnderWay = ({ state, attempts }: KnownDelivery) =>
    state === "running" || (state === "waiting" && !(byHand && attempts > 0))
  const decide = (known: (typeof all)[number]): Effect.Effect<Decision, Error> => {
    if (known.deliveries.some(isUnderWay)) {
      return Effect.succeed(
        byHand
          ? refuse("a delivery of it is about to run; cancel that, or check your tables after it")
          : leave("a delivery of it is under way"),
      )
    }
    if (known.match === undefined) {
      if (reversed.has(known.id)) return Effect.succeed(leave(REVERSED))
      return Effect.succeed(known.deliveries.length > 0 ? leave("it is not applied") : refuse(UNKNOWN))
    }
    return known.own
      ? decideApplied(known, known.own, survey, request)
      : decideUnapplied(known, { survey, strangers, watchedFrom, reversed }, request)
  }

  const planned: Array<Planned> = []
  const refusals: Array<string> = []
  const payments = new Set<string>()
  for (const known of all) {
    const needed = yield* decide(known)
    const decision = byHand ? needed : unlessCorrected(needed, known.deliveries)
    if (decision.step === "refuse") {
      refusals.push(`match ${known.id}: ${decision.reason}`)
      continue
    }
    const payment = decision.step === "apply" ? known.match?.payment_id : undefined
    const runsNothing = (byHand && decision.step !== "none") || (payment !== undefined && payments.has(payment))
    if (payment !== undefined) payments.add(payment)
    planned.push({ ...decision, match: known.id, step: runsNothing ? "record" : decision.step })
  }
  return refusals.length === 0 ? planned : yield* new RepairRefused({ action: action.name, reasons: refusals })
})
