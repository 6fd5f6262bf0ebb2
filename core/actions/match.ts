import type { Schema } from "effect"
import type { Match as MatchBody } from "../model/sink-event.ts"
import { refuseInvalid } from "./error.ts"

/** A subscription to the matches of a monitor, and to their retractions. */
export interface MatchOf<A = any> {
  readonly kind: "match"
  readonly monitor: string
  /**
   * The version of `schema`, starting at 1. A later version retries the payloads that an earlier one could not read.
   */
  readonly version: number
  readonly schema: Schema.Codec<A, any>
}

/** A match, or its retraction, as an action gets it. */
export interface MatchEvent<A> extends Pick<MatchBody, "alert" | "sum" | "count"> {
  readonly type: "match" | "retracted"
  /**
   * The delivery id that other sinks also use: `<match id>` or `<match id>-<life>`, with `-r` appended for a
   * retraction.
   */
  readonly id: string
  readonly monitor: string
  readonly network: string
  /** The same in every life and in retractions. Use it as the key of the action's effect. */
  readonly matchId: string
  /** Starts at 1 and increases each time a retracted match becomes canonical again. */
  readonly life: number
  /** The id of the gate emission that this match belongs to. */
  readonly emission: string | null
  /** The match's event. A retraction carries the event of the retracted match. */
  readonly payload: A
}

/** A monitor's hit that passed its gate, as sinks get it. */
export type Match = MatchBody

/** The matches of monitors, as events. */
export const Match = {
  /**
   * Subscribes to a monitor's matches and retractions. The monitor must list `actions` among its sinks.
   * @param schema of the match's event: `Schema.Struct({ args: Schema.Struct({ value: Schema.String }) })`
   */
  of: <A, I>(
    monitor: string,
    schema: Schema.Codec<A, I>,
    { version = 1 }: { readonly version?: number } = {},
  ): MatchOf<A> => {
    const problems = []
    if (monitor === "") problems.push({ path: "monitor", message: "must be the id of a monitor, not empty" })
    if (!Number.isSafeInteger(version) || version < 1) {
      problems.push({ path: "version", message: `must be a positive integer, not ${version}` })
    }
    refuseInvalid(`the subscription to matches of "${monitor}"`, problems)
    return { kind: "match", monitor, version, schema }
  },
}
