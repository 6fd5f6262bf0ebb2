import { Predicate, Result, type Schema } from "effect"
import type { Match as MatchBody } from "../../model/sink-event.ts"
import { unknownOptions } from "../../plugin/config/unknown-options.ts"
import { schemaOf, type TypedMonitor } from "../../plugin/typed-monitor.ts"
import { DefinitionInvalid, refuseInvalid } from "../error.ts"

/** A subscription to the matches of a monitor, and to their retractions. */
export interface MatchOf<A = any> {
  readonly kind: "match"
  readonly monitor: string
  /**
   * The version of `schema`, starting at 1. A later version retries the payloads that an earlier one could not read.
   *
   * Matches are stored without a version, so during a deploy the previous release still handles each that fits its
   * schema.
   */
  readonly version: number
  readonly schema: Schema.Codec<A, any>
  /** The typed monitor that it was made from. */
  readonly definition?: TypedMonitor<A>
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
  /**
   * The match's id, which is the same in every life and in retractions. Use it as the key of the action's effect, unless
   * the payload has a `payment`, whose id also outlasts a rename.
   */
  readonly matchId: string
  /** The match's life. It starts at 1, and increases each time a retracted match becomes canonical again. */
  readonly life: number
  /** The id of the gate emission that this match belongs to. */
  readonly emission: string | null
  /** The match's event. A retraction carries the event of the retracted match. */
  readonly payload: A
}

/** A monitor's hit that passed its gate, as sinks get it. */
export type Match<Event = MatchBody["event"]> = MatchBody<Event>

/** The matches of monitors, as events. */
export const Match = {
  /**
   * Subscribes an action to the matches and retractions of a monitor that is defined elsewhere, such as in a seed file.
   * The monitor must list `actions` among its sinks. A typed monitor needs no `Match.of`: pass it as `on` directly.
   *
   * @param schema decodes the event of each match
   *
   * @example
   * ```ts
   * import { Match, Schema } from "blockwatcher"
   *
   * const deposits = Match.of("deposits", Schema.Struct({ args: Schema.Struct({ value: Schema.BigInt }) }))
   * ```
   */
  of: <A, I>(monitor: string, schema: Schema.Codec<A, I>, options: { readonly version?: number } = {}): MatchOf<A> => {
    const { version = 1 } = options
    const problems = [...unknownOptions<typeof options>(options, { version: true })]
    if (monitor === "") problems.push({ path: "monitor", message: "must be the id of a monitor, not empty" })
    if (!Number.isSafeInteger(version) || version < 1) {
      problems.push({ path: "version", message: `must be a positive integer, not ${version}` })
    }
    refuseInvalid(`the subscription to matches of "${monitor}"`, problems)
    return { kind: "match", monitor, version, schema }
  },
}

export const isMonitor = (value: unknown): value is TypedMonitor => Predicate.hasProperty(value, "selector")

/** The subscription to a typed monitor. Throws `DefinitionInvalid` if its selector is wrong. */
export const matchesOf = <A>(definition: TypedMonitor<A>): MatchOf<A> => {
  const what = `monitor "${definition.id}"`
  const schema = Result.getOrThrowWith(schemaOf(definition), (problems) => new DefinitionInvalid({ what, problems }))
  return { ...Match.of(definition.id, schema), definition }
}
