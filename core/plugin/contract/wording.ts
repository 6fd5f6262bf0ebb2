import { Schema } from "effect"
import type { Json, JsonObject } from "../../model/fields.ts"

/* How a source words its events for people. Core makes every text harmless, and limits lengths and counts. */

const maybe = Schema.optional

/** One detail of a `WordedEvent`, such as the sender of a transfer, with an optional link. */
export const WordedField = Schema.Struct({
  name: Schema.String,
  value: Schema.String,
  url: maybe(Schema.NullOr(Schema.String)),
  /** Whether the field's value is a whole address or id. A digest shows only these fields of its members. */
  identifies: maybe(Schema.Boolean),
})
export type WordedField = typeof WordedField.Type

/** The amount that an event moves. With it, the totals of gates have a unit. */
export const WordedAmount = Schema.Struct({
  /** The amount in the smallest unit. */
  value: Schema.BigInt,
  decimals: Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 255 })),
  unit: Schema.String,
  /** The token's address. The chain's own coin has none. */
  token: maybe(Schema.String),
  /** Set if later events may count the same funds again, as with a fall within a window. Gates do not add these up. */
  overlaps: maybe(Schema.Boolean),
  /** Ends a sentence with this unit: `(token 0xA0b8…eB48)`. */
  note: maybe(Schema.String),
  /**
   * The path of the event's field that holds the amount, such as `args.value`, if that is an amount in every event of
   * the selector.
   */
  path: maybe(Schema.String),
  /** The field that decides the unit, such as `address`, unless every event of the selector has the same. */
  unitPath: maybe(Schema.String),
})
export type WordedAmount = typeof WordedAmount.Type

/** An event in words, as a source's `wording` returns it. The runtime builds messages for people from it. */
export const WordedEvent = Schema.Struct({
  /** One sentence without a full stop: what happened, where, and how much. */
  text: Schema.String.check(Schema.isPattern(/\S/)),
  /** What the event means, in a few words. It leads the title of a monitor that a watch derives. */
  headline: maybe(Schema.String),
  /** The details of the event. As with `links`, the most important come first. */
  fields: maybe(Schema.Array(WordedField)),
  links: maybe(Schema.Array(Schema.Struct({ name: Schema.String, url: Schema.String }))),
  /** The event's time in ms since 1970. */
  time: maybe(Schema.NullOr(Schema.Finite)),
  amount: maybe(WordedAmount),
  /**
   * For an event that is compared with a window of time. If it resolves an alert that has lasted at least this long,
   * the alert has only run out, and its message does not speak of a recovery. With 0, that holds for any alert, as it
   * should when the last step of a plan is the harm itself.
   */
  lapsesAfterMs: maybe(Schema.Finite),
  /**
   * Set if the event only tells how one thing goes on, as the steps of a proposal do. If it updates an alert, a pager adds
   * it to that alert's incident, and opens no other.
   */
  isProgress: maybe(Schema.Boolean),
})
export type WordedEvent = typeof WordedEvent.Type

/** What the events of a selector are called, as in `No {one} for 25 h {place}` and `3 {many} within 1 h {place}`. */
export const WordedSelector = Schema.Struct({
  one: Schema.String,
  many: Schema.String,
  place: maybe(Schema.String),
  /** The whole addresses of `place`. */
  fields: maybe(Schema.Array(WordedField)),
})
export type WordedSelector = typeof WordedSelector.Type

/** How a plotted number is shown. */
export const WordedUnit = Schema.Struct({ decimals: maybe(WordedAmount.fields.decimals), unit: maybe(Schema.String) })
export type WordedUnit = typeof WordedUnit.Type

/** What a source's `wording` gets beside the event, so that it can name addresses and link to an explorer. */
export interface WordingContext<Config, Selector> {
  /** The selector of the revision that made the match, or else of a later one. Undefined if none is known. */
  readonly selector: Selector | undefined
  /** The network's config, or undefined if the network is gone. Its secrets are not resolved. */
  readonly config: Config | undefined
  /** Looks an address up in the network's `names`. */
  readonly nameOf: (address: string) => string | undefined
  /** Looks up what the inspection of a watch has given for an address under `vocabularies`. */
  readonly vocabularyOf?: ((address: string) => Json | undefined) | undefined
  /** The network's `explorer`, without a slash at its end. */
  readonly explorer: string | undefined
}

/**
 * How a source words its events. The functions must be pure. If one throws or returns something else, core uses plain
 * words.
 */
export interface Wording<Config, Selector> {
  readonly event: (event: JsonObject, context: WordingContext<Config, Selector>) => WordedEvent
  readonly selector?: (selector: Selector, context: WordingContext<Config, Selector>) => WordedSelector
  /** The unit of a plotted number, given its path in a sample, such as `["reads", "assets"]`. */
  readonly unit?: (path: ReadonlyArray<string>, context: WordingContext<Config, Selector>) => WordedUnit
  /** Corrects a monitor's `message` that one of the source's presets wrote wrongly. It returns any other as it is. */
  readonly template?: (written: string) => string
}
