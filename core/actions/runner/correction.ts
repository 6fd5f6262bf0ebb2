/*
 * A repair runs each correction as the delivery of a new event, so it has the usual leases, retries and faults. That event
 * has life 0, which no match has, so rollbacks pass it by. Its payload is the match with the further field `repair`.
 */
import { hash } from "node:crypto"
import { Effect } from "effect"
import { paymentIdOf } from "../../model/sink-event.ts"
import { type AppliedRow, isSameRow, readApplied, type RowId } from "../store/applied.ts"
import type { Claimed } from "../store/claim.ts"
import { rowsToRead, type Step, stepOf, type StepSources } from "./standing.ts"

/** The start of the id of a correction's event. */
export const CORRECTION = "repair:"

/** How a correction runs. */
export interface Terms {
  /** The delivery that it stands for, which may be of a former name, monitor or network. */
  readonly as: Pick<Claimed, "action" | "type" | "life" | "network" | "emission"> &
    Partial<Pick<Claimed, "pk" | "createdAt">>
  /** For an orphan: the rows to delete, and their digest from before the nodes were asked. */
  readonly orphan?: { readonly rows: ReadonlyArray<RowId>; readonly digest: string } | undefined
  readonly byHand?: boolean
  /** Whether the events of its run are parked, because it repeats a lost run that may have led to a payout. */
  readonly parksEvents?: boolean
}

export const isCorrection = ({ event }: Pick<Claimed, "event">): boolean => event.startsWith(CORRECTION)

/** The delivery that a correction stands for, and its terms. Any other delivery stands for itself. */
export const unwrap = (claimed: Claimed): Omit<Terms, "as"> & { readonly original: Claimed } => {
  if (!isCorrection(claimed)) return { original: claimed }
  const { repair, ...match } = JSON.parse(claimed.payload!) as { readonly repair: Terms }
  return { ...repair, original: { ...claimed, ...repair.as, payload: JSON.stringify(match) } }
}

export const digestOf = (rows: ReadonlyArray<AppliedRow>): string =>
  hash(
    "sha256",
    rows
      .map(({ pk, payload }) => `${pk} ${payload}`)
      .toSorted()
      .join(),
    "base64url",
  )

/** Decides from the present rows what a delivery or a correction would run. */
export const currentStepOf = Effect.fnUntraced(function* (
  claimed: Claimed,
  sources: StepSources,
): Effect.fn.Return<Step, Error> {
  const { original, orphan } = unwrap(claimed)
  const payment = paymentIdOf(original.payload!)
  const ids = orphan?.rows ?? rowsToRead(original, payment, sources.registry)
  const found = yield* sources.written.read("read applied matches", (session) => readApplied(session, ids))
  const applied = ids.flatMap((id) => found.filter((row) => isSameRow(row, id)))
  if (orphan === undefined) return yield* stepOf({ claimed: original, payment, applied }, sources)
  // The payment may have been mined again since the nodes were asked.
  if (digestOf(applied) !== orphan.digest) return { kind: "skip" }
  return { kind: "run", source: original, changes: applied.map((row) => ({ kind: "delete", row })) }
})

/** Decides what the delivery of a correction does. */
export const correctionStepOf = (claimed: Claimed, sources: StepSources): Effect.Effect<Step, Error> =>
  Effect.map(currentStepOf(claimed, sources), (step): Step =>
    step.kind === "run" && unwrap(claimed).byHand ? { kind: "record", changes: step.changes } : step,
  )
