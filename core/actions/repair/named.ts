/*
 * Plans `actions repair ACTION ID...`, which brings a ledger in line with the chain for the matches that an operator names.
 * The ledger is an `Action.whileStanding`. It applies a match (credits it), reverts it after a reorg, and keeps a row for
 * each match that is applied now. With `--by-hand`, the operator has corrected their own tables, so the repair only
 * updates those rows, and runs none of the action's code.
 *
 * 1. Read what is stored about each id (`named-matches.ts`), and what the action has applied beside them.
 * 2. Leave a match alone while one of its deliveries is under way. With `--by-hand`, that refuses the whole repair.
 * 3. Decide about each other match with the nodes' help: `named-applied.ts` may revert one that the action has applied, and
 *    `named-unapplied.ts` may apply one that it has not.
 * 4. Return the plan. If there is any doubt about one match, as when the nodes disagree, refuse the whole repair instead.
 *
 * For example, an operator names three matches. A was credited in block 100, which a reorg has removed. B and C were never
 * credited, and report the same deposit of block 105 through two monitors. The plan reverts A, applies B, and only records
 * C, so that the deposit is credited once.
 */
import { Effect } from "effect"
import { nextOf } from "../../model/cursor.ts"
import { RepairRefused } from "../error.ts"
import { readReversals } from "../store/reversals.ts"
import { readUndeclaredNames, type UndeclaredNames } from "./former-names.ts"
import { decideApplied } from "./named-applied.ts"
import { CORRECT_BY_HAND, type Decision, leave, refuse, REVERSED } from "./named-decision.ts"
import { type NamedId, readNamed, type Request } from "./named-matches.ts"
import { type Background, decideUnapplied } from "./named-unapplied.ts"
import type { Planned } from "./queue.ts"
import { type KnownDelivery, surveyApplied } from "./survey.ts"

const UNKNOWN_ID =
  "the action has not applied it, and the runtime does not hold it; check that this is the id of a match or payment, or backfill its block"

/** Reads what the decisions about all named matches share. */
const readBackground = Effect.fnUntraced(function* (
  named: ReadonlyArray<NamedId>,
  undeclared: UndeclaredNames,
  request: Request,
): Effect.fn.Return<Background, Error> {
  const { action, written, registry, storage } = request
  const matches = named.map(({ match }) => match).filter((match) => match !== undefined)
  const actionNames = [...registry.namesOf(action.name), ...undeclared.former]
  const survey = yield* surveyApplied(written, actionNames, matches)

  const otherNames = undeclared.all.filter((name) => !actionNames.includes(name))
  const otherActions = yield* Effect.forEach(otherNames, (name) =>
    Effect.map(surveyApplied(written, [name], matches), (applied) => ({ name, applied })),
  )

  const { monitors } = yield* storage.resources
  const watchedFrom = new Map<string, number>()
  for (const { definition, effectiveFrom } of monitors)
    watchedFrom.set(definition.id, effectiveFrom === null ? Infinity : nextOf(effectiveFrom))

  const reversed = yield* readReversals(actionNames, request)
  return { survey, otherActions, watchedFrom, reversed }
})

/** Whether a delivery may still change the ledger. One that keeps failing must not prevent a correction by hand. */
const isUnderWay = ({ state, attempts }: KnownDelivery, byHand: boolean): boolean => {
  if (state === "running") return true
  const isReplacedByHand = byHand && attempts > 0
  return state === "waiting" && !isReplacedByHand
}

const decide = Effect.fnUntraced(function* (
  named: NamedId,
  background: Background,
  request: Request,
): Effect.fn.Return<Decision, Error> {
  const { byHand } = request
  if (named.deliveries.some((delivery) => isUnderWay(delivery, byHand))) {
    return byHand
      ? refuse("a delivery of it is about to run; cancel that, or check your tables after it")
      : leave("a delivery of it is under way")
  }
  // Neither the action nor the runtime holds a match with this id.
  if (named.match === undefined) {
    if (background.reversed.has(named.id)) return leave(REVERSED)
    return named.deliveries.length > 0 ? leave("it is not applied") : refuse(UNKNOWN_ID)
  }
  if (named.appliedRow === undefined) return yield* decideUnapplied(named, background, request)
  return yield* decideApplied(named, named.appliedRow, background.survey, request)
})

/**
 * Refuses to run the action for a correction that the operator has already made by hand. That happens if a restore of the
 * action's database has undone its record, while the runtime still has its delivery.
 */
const refuseIfCorrectedByHand = (decision: Decision, deliveries: ReadonlyArray<KnownDelivery>): Decision => {
  if (decision.step !== "apply" && decision.step !== "revert") return decision
  const latest = deliveries.toSorted((a, b) => a.pk - b.pk).at(-1)
  const wouldRepeat = latest?.byHand && latest.kind === decision.correction?.kind
  return wouldRepeat ? refuse(`you have corrected it by hand before; ${CORRECT_BY_HAND}`) : decision
}

/** Plans the repair of the matches or payments with these ids, and changes nothing. */
export const planNamed = Effect.fnUntraced(function* (
  ids: ReadonlyArray<string>,
  request: Request,
): Effect.fn.Return<ReadonlyArray<Planned>, Error> {
  const { action, byHand, written, registry } = request
  const undeclared = yield* readUndeclaredNames(written, registry, action.name)
  const allNamed = yield* readNamed(ids, undeclared, request)
  const background = yield* readBackground(allNamed, undeclared, request)

  const planned: Array<Planned> = []
  const refusals: Array<string> = []
  const creditedPayments = new Set<string>()
  for (const named of allNamed) {
    const needed = yield* decide(named, background, request)
    const decision = byHand ? needed : refuseIfCorrectedByHand(needed, named.deliveries)
    if (decision.step === "refuse") {
      refusals.push(`match ${named.id}: ${decision.reason}`)
      continue
    }
    const paymentToCredit = decision.step === "apply" ? named.match?.payment_id : undefined
    const isCreditedEarlierInPlan = paymentToCredit !== undefined && creditedPayments.has(paymentToCredit)
    if (paymentToCredit !== undefined) creditedPayments.add(paymentToCredit)

    const isDoneByHand = byHand && decision.step !== "none"
    const step = isDoneByHand || isCreditedEarlierInPlan ? "record" : decision.step
    planned.push({ ...decision, match: named.id, step })
  }
  if (refusals.length > 0) return yield* new RepairRefused({ action: action.name, reasons: refusals })
  return planned
})
