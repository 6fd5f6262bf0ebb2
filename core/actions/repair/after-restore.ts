/* The repair without ids. It repeats what the runtime had decided and the action had done, so it needs no node. */
import { Effect, Struct } from "effect"
import { paymentIdOf } from "../../model/sink-event.ts"
import { currentStepOf, unwrap } from "../runner/correction.ts"
import { writeChanges } from "../store/applied.ts"
import type { DuePosition } from "../store/known-actions.ts"
import { Overtaken } from "../store/records.ts"
import { type ComparedPage, type LostWrite, makeComparison } from "./lost-writes.ts"
import type { RepairParts } from "./parts.ts"
import type { Correction, Planned } from "./queue.ts"

const REASONS = {
  apply: "its apply was lost",
  revert: "its revert was lost",
  record: "its record was lost, and another match decides about its payment",
  none: "the record of your correction by hand was lost; check your tables, correct them if needed, and repair this match with --by-hand",
}

const correctionOf = ({ delivery }: LostWrite): Correction => {
  const { original, orphan } = unwrap(delivery)
  return {
    kind: original.kind!,
    matchId: original.matchId!,
    payload: original.payload!,
    network: delivery.network!,
    terms: { as: Struct.pick(original, ["action", "type", "life", "network", "emission", "pk", "createdAt"]), orphan },
    replaces: [delivery.pk],
  }
}

/** Records a standing match of an applied payment at once. Returns false if the payment is no longer applied. */
const recordNow = Effect.fnUntraced(
  function* ({ delivery }: LostWrite, parts: RepairParts) {
    const step = yield* currentStepOf(delivery, parts)
    if (step.kind === "record")
      yield* parts.written.write("record a match", (session) => writeChanges(session, step.changes))
    return step.kind !== "run"
  },
  Effect.retry({ times: 5, while: ({ cause }: Error) => cause instanceof Overtaken }),
)

/**
 * Passes the lost writes since a time to `carryOut`, page by page. Standing matches are recorded before any retraction is
 * queued, which would otherwise revert a payment that was mined again.
 */
export const repairLostWrites = Effect.fnUntraced(function* (
  action: string,
  { since, dryRun }: { readonly since: number; readonly dryRun: boolean },
  parts: RepairParts,
  carryOut: (page: ReadonlyArray<Planned>) => Effect.Effect<void, Error>,
) {
  const payments = new Set<string>()
  const correctedByHand = new Set<string>()
  const plan = Effect.fnUntraced(function* (lost: LostWrite): Effect.fn.Return<Planned, Error> {
    const correction = correctionOf(lost)
    const payment = paymentIdOf(correction.payload)
    // The backup may hold the correction itself, which a run would repeat.
    if (unwrap(lost.delivery).byHand) correctedByHand.add(payment ?? correction.matchId)
    if (correctedByHand.has(payment ?? correction.matchId))
      return { match: correction.matchId, step: "none", reason: REASONS.none }
    const isFurther = payment !== undefined && payments.has(payment)
    if (payment !== undefined) payments.add(payment)
    const step =
      lost.step.kind === "record" || isFurther ? "record" : lost.step.source.kind === "match" ? "apply" : "revert"
    const isDone =
      !dryRun && correction.kind === "match" && lost.step.kind === "record" && (yield* recordNow(lost, parts))
    return { match: correction.matchId, step, reason: REASONS[step], ...(!isDone && { correction }) }
  })

  const compare = yield* makeComparison(action, parts)
  const retractions: Array<LostWrite> = []
  for (let after: DuePosition | undefined = { due: since, pk: 0 }; after !== undefined;) {
    const { lost, next }: ComparedPage = yield* compare(after)
    const { match = [], retracted = [] } = Object.groupBy(lost, ({ delivery }) => delivery.kind!)
    retractions.push(...retracted)
    yield* carryOut(yield* Effect.forEach(match, plan))
    after = next
  }
  yield* carryOut(yield* Effect.forEach(retractions, plan))
})
