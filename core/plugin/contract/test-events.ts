/* Capability of a plugin: completing and selecting the events that a test of a monitor describes. */
import type { Fields } from "../../model/fields.ts"
import type { Problem } from "../../model/problem.ts"
import type { Interest } from "./run.ts"

/** One event of a test. */
export interface TestEvent<Config, Selector> {
  /** The event's fields as the test gives them. They are not checked yet. */
  readonly written: Readonly<Record<string, unknown>>
  readonly interest: Interest<Selector>
  /** The network's config, or undefined if the test has none. References to secrets are not resolved. */
  readonly config: Config | undefined
  /** The event's made-up position: `primary` counts from 1, and `index` within that from 0. */
  readonly primary: number
  readonly index: number
  /** The event's time in ms since 1970. */
  readonly time: number
  /** The selected events before it, oldest first. */
  readonly earlier: ReadonlyArray<{ readonly fields: Fields; readonly time: number }>
}

/** Some fields of an event at any depth, or why the source cannot have an event as it is written. */
export type TestDefaults = { readonly fields: Fields } | { readonly problems: ReadonlyArray<Problem> }

/**
 * The hooks that complete the events of a test. They run in this order, and must not reach a node. What a test gives
 * always wins over their results.
 */
export interface TestEvents<Config, Selector> {
  /** Values with which the selector selects the event. Other fields are null if they may be, and otherwise empty or 0. */
  readonly defaults?: (event: TestEvent<Config, Selector>) => TestDefaults | PromiseLike<TestDefaults>
  /** Further defaults that follow from the other fields or from earlier events, such as the sample before. */
  readonly derive?: (fields: Fields, event: TestEvent<Config, Selector>) => Fields | PromiseLike<Fields>
  /** Why the selector does not select the event, as in `its value is too low`; null if it does. Lists are tested already. */
  readonly miss?: (fields: Fields, event: TestEvent<Config, Selector>) => string | null | PromiseLike<string | null>
}

export interface Testing<Config, Selector> {
  /** The hooks for `blockwatcher test`. Without them, the selector selects every event that its lists hold. */
  readonly testEvents?: TestEvents<Config, Selector>
}
