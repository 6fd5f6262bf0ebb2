/* The repair of named matches: decides from the records and the nodes what each needs. Any doubt refuses them all. */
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
import { readUndeclaredNames, type UndeclaredNames } from "./former-names.ts"
import type { ChainInquiry, RepairParts } from "./parts.ts"
import type { Correction, Planned } from "./queue.ts"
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

const readKnown = Effect.fnUntraced(function* (
  id: string,
  undeclared: UndeclaredNames,
  { action, registry, runtime, written, storage }: Request,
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
  const [applied] = yield* read(names, id)
  const [foreign] = applied || deliveries.length > 0 ? [] : yield* read(undeclared.all, id)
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

const fateOf = (match: Match, survey: Survey, { inquiry, action }: Request) =>
  inquiry.fateOf(
    match,
    survey.oldestOf(match.network).map((one) => one.match),
    action.confirmations,
  )

/** Decides about a match that the action has applied. */
const decideApplied = Effect.fnUntraced(function* (
  { match, stored, record, deliveries }: Known,
  own: AppliedRow,
  survey: Survey,
  request: Request,
): Effect.fn.Return<Decision, Error> {
  const { action, byHand, runtime, registry } = request
  const { id: matchId, network } = match
  const as = { action: action.name, type: matchType(match.monitor), life: own.life, network, emission: null }
  const retraction = { kind: "retracted", matchId, payload: own.payload! } as const
  const fate = yield* fateOf(match, survey, request)
  switch (fate.kind) {
    case "unsure":
      return refuse(fate.reason)
    case "stands":
      return leave("it is applied, and its block is on the chain")
    case "unsupported": {
      if (stored?.isRetracted === false) return leave("it is applied, and the runtime has not retracted it")
      if (stored === null || !registry.actions.has(own.action))
        return refuse("its source cannot tell whether it has left the chain")
      if (Object.keys(record?.standing ?? {}).some((id) => id !== matchId))
        return leave("another match reports its payment")
      const terms = { as: { ...as, action: own.action } }
      const correction = { ...retraction, network, terms, replaces: deliveries.map(({ pk }) => pk) }
      return { step: "revert", reason: "the runtime has retracted it", correction }
    }
    case "mined_again": {
      const twins = yield* Effect.forEach(survey.twinsOf(match), (twin) => fateOf(twin, survey, request))
      if (twins.some(({ kind }) => kind === "stands")) {
        if (!byHand) return refuse(`its transaction was mined again, and applied there too; ${BY_HAND}`)
      } else if (Object.keys(record?.standing ?? {}).some((id) => id !== matchId)) {
        return leave("it is applied, and its payment was mined again")
      } else if (!byHand) {
        return leave(
          "it is applied, and its transaction was mined again; if that no longer makes this payment, undo the credit yourself, and repeat this with --by-hand",
        )
      }
      break
    }
    case "orphaned":
      break
  }
  const hasRecord = record !== undefined && isSameRow(record.applied, own)
  const rows = hasRecord ? [record.row, own] : [own]
  const ended = [matchId, ...Object.keys(hasRecord ? record.standing : {})]
  const replaced = yield* runtime.read("read deliveries", (session) =>
    readKnownDeliveries(session, ended, registry.namesOf(action.name)),
  )
  const orphan = { rows: rows.map((row) => ({ action: row.action, key: row.key })), digest: digestOf(rows) }
  const correction = {
    ...retraction,
    network: fate.network,
    terms: { as, orphan },
    replaces: replaced.map(({ pk }) => pk),
  }
  const appliedBy = own.action === action.name ? "" : `; it was applied under the name "${own.action}"`
  return { step: "revert", reason: `its block has left the chain${appliedBy}`, correction }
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
  const { survey, strangers } = background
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

  const fate = yield* fateOf(match, survey, request)
  if (fate.kind === "unsure") return refuse(fate.reason)
  if (fate.kind === "orphaned" || fate.kind === "mined_again")
    return leave("its block has left the chain, and it is not applied")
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
  "the action has not applied it, and the runtime does not hold it; check that this is the id of a match, or backfill its block"

/** Plans the repair of these matches, and changes nothing. */
export const planNamed = Effect.fnUntraced(function* (
  ids: ReadonlyArray<string>,
  request: Request,
): Effect.fn.Return<ReadonlyArray<Planned>, Error> {
  const { action, byHand, written, registry, storage } = request
  const undeclared = yield* readUndeclaredNames(written, registry, action.name)
  const all = yield* Effect.forEach(new Set(ids), (id) => readKnown(id, undeclared, request))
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
    if (known.match === undefined)
      return Effect.succeed(known.deliveries.length > 0 ? leave("it is not applied") : refuse(UNKNOWN))
    return known.own
      ? decideApplied(known, known.own, survey, request)
      : decideUnapplied(known, { survey, strangers, watchedFrom }, request)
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
