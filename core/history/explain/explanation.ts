import { defang, oneLine } from "../../base/defang.ts"
import { Refused } from "../../definitions/error.ts"
import type { JsonObject } from "../../model/fields.ts"
import type { MatchDelivery } from "../../storage/storage.ts"

/** How far an event gets. `MATCHED` also stands for one that would match, but that the monitor did not see. */
export type Verdict = "NOT_SELECTED" | "PREDICATE_FALSE" | "PREDICATE_FAILED" | "HELD_BY_GATE" | "MATCHED"

/** What a monitor does with one event, and why. */
export interface Explanation {
  readonly verdict: Verdict
  /** The explanation in sentences, on one line. */
  readonly text: string
  /** The event, or null if the explanation is about no single event. */
  readonly event: JsonObject | null
  /** The event in a sentence. */
  readonly summary: string | null
  /** The id of its match, if one is stored. */
  readonly matchId: string | null
  /** The deliveries of the match, as far as they are still stored. */
  readonly deliveries: ReadonlyArray<MatchDelivery>
}

/** An explanation, without the parts that it lacks. */
export type Finding = Pick<Explanation, "verdict" | "text"> & Partial<Omit<Explanation, "summary">>

/** Joins sentences, and leaves out those that do not apply. */
export const sentences = (...parts: Array<string | false | null | undefined>): string => parts.filter(Boolean).join(" ")

const MAX_REASON = 500

/** A reason as part of a sentence. What it quotes may come from a chain; the rest holds names such as `args.value`. */
export const reasonText = (reason: string): string =>
  oneLine(reason, MAX_REASON).replace(/"(?:[^"\\]|\\.)*"?/g, (quoted) => defang(quoted, MAX_REASON))

export const refuse = (path: string, message: string): Refused =>
  new Refused({ resource: "the question", problems: [{ path, message }] })
