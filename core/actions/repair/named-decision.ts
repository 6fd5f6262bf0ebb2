/* What the decisions about applied and unapplied matches share: their result, their advice, and their question to the nodes. */
import { Effect } from "effect"
import type { KnownMatch, Request } from "./named-matches.ts"
import type { MatchFate } from "./parts.ts"
import type { Planned } from "./queue.ts"
import type { Survey } from "./survey.ts"

export type Decision = Omit<Planned, "match"> | { readonly step: "refuse"; readonly reason: string }

/** Does nothing about this match. The rest of the repair goes on. */
export const leave = (reason: string): Decision => ({ step: "none", reason })

/** Stops the whole repair, so that nothing changes. */
export const refuse = (reason: string): Decision => ({ step: "refuse", reason })

export const CORRECT_BY_HAND = "check your tables, correct them if needed, and repeat this with --by-hand"

export const REVERSED = "you have reversed it by hand, because the nodes did not show its payment"

type MatchWithRecord = Pick<KnownMatch, "match" | "record">

/** The ids of the other matches that report this match's payment, and that are not retracted. */
export const otherMatchesOf = ({ match, record }: MatchWithRecord): ReadonlyArray<string> =>
  Object.keys(record?.standing ?? {}).filter((id) => id !== match.id)

/** Asks the nodes what has become of a match's block and payment. */
export const askFate = (
  known: MatchWithRecord,
  survey: Survey,
  { inquiry, action }: Request,
): Effect.Effect<MatchFate> => {
  const { match } = known
  const credit = {
    match,
    equalBefore: survey.equalsOf(match),
    otherMatches: otherMatchesOf(known),
    neighbours: Effect.succeed(survey.oldestOf(match.network).map((applied) => applied.match)),
  }
  return inquiry.fateOf(credit, action.confirmations)
}
