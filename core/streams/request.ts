/* The options and errors that `Feed.stream` and `Feed.batches` share. */
import { Array, Effect, Formatter, Predicate, Result } from "effect"
import { isMonitor } from "../actions/define/match.ts"
import { DefinitionInvalid } from "../actions/error.ts"
import { InvalidPosition, type NotFound, type StalePosition } from "../definitions/error.ts"
import { unknownOptions } from "../plugin/config/unknown-options.ts"
import { schemaOf, type TypedMonitor } from "../plugin/typed-monitor.ts"
import type { StorageError } from "../storage/error.ts"
import type { Follow } from "./follow.ts"
import type { FollowRequest } from "./plan.ts"
import type { MatchRetracted, RetractedMatch } from "../history/feed/item.ts"
import type { MissingHistory } from "../history/feed/missing-history.ts"
import type { JsonReads, UnreadableMatch } from "../history/feed/typed.ts"

/** Where `Feed.stream` or `Feed.batches` starts. */
export interface StreamOptions {
  /**
   * The first block.
   *
   * - A number, such as the block in which the contract was deployed, or one for each network, as in `{ eth: 100 }`. It may
   *   be before the network's start, because what the feed lacks is read from the node.
   * - `"beginning"` is the network's start. A monitor with a gate, samples, a list or `payment` is read only from the feed,
   *   which fails with `MissingHistory` or `StalePosition` if that lacks its first items.
   * - `"now"` skips all that is stored when the Stream starts to run, so `Feed.stream` can yield the retraction of a match
   *   that you never saw.
   */
  readonly from: "beginning" | "now" | number | Readonly<Record<string, number>>
  /**
   * The `position` that you have saved last. It wins over `from`, unless it is null or undefined. `Feed.stream` also takes
   * `"0"` for the oldest item that is kept, whatever is missing before it.
   */
  readonly after?: string | null | undefined
  /**
   * What `after` means if it was saved with other monitors, another `from` or another database. `"rebuild"` undoes
   * everything and reads it again, and `"continue"` applies the change from that position on. Without it, `Feed.batches`
   * fails, and `Feed.stream` continues after an edit, with a warning.
   */
  readonly ifChanged?: "rebuild" | "continue" | undefined
}

/**
 * What `Feed.stream` and `Feed.batches` can fail with. After a `StorageError`, continue from your last position, because
 * running a Stream from `"now"` again would skip items. After `NotFound`, save the monitor first, and then do the same.
 */
export type StreamError =
  | NotFound
  | StalePosition
  | MissingHistory
  | InvalidPosition
  | UnreadableMatch
  | DefinitionInvalid
  | StorageError

/** The members of `Feed` that a Stream uses. */
export interface FeedReads extends Pick<JsonReads, "open"> {
  readonly retractedMatch: (item: MatchRetracted) => Effect.Effect<RetractedMatch | null, StorageError>
  readonly follow: Follow
}

/** Checks the monitors, which JavaScript or a copy with another selector can leave without types. */
const checkMonitors = Effect.fnUntraced(function* (name: string, given: unknown) {
  const invalid = (message: string) =>
    new DefinitionInvalid({ what: `the monitor of ${name}`, problems: [{ path: "", message }] })
  const monitors = new Map<string, TypedMonitor>()
  for (const monitor of Array.ensure(given)) {
    if (!isMonitor(monitor)) {
      return yield* invalid(
        "must be a typed monitor, such as the result of evmEvent, or a list of them; to follow a monitor by its id, use feed.open",
      )
    }
    if (monitors.has(monitor.id)) return yield* invalid(`lists the id "${monitor.id}" twice; list each monitor once`)
    const schema = schemaOf(monitor)
    if (Result.isFailure(schema))
      return yield* new DefinitionInvalid({ what: `monitor "${monitor.id}"`, problems: schema.failure })
    monitors.set(monitor.id, monitor)
  }
  if (monitors.size === 0) return yield* invalid("is an empty list; give at least one monitor")
  return [...monitors.values()]
})

const isBlock = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= 0

const isFrom = (from: unknown): boolean =>
  from === "beginning" ||
  from === "now" ||
  isBlock(from) ||
  (Predicate.isObject(from) && Object.values(from).every(isBlock))

/** What is wrong with the options, or null. An unknown one is refused, because a misspelt `after` would skip or repeat items. */
const problemOf = (name: string, options: StreamOptions): string | null => {
  const [unknown] = unknownOptions<StreamOptions>(options, { from: true, after: true, ifChanged: true })
  if (unknown !== undefined) return `"${unknown.path}" of ${name} ${unknown.message}`
  const starts = '"beginning" or "now", or a block as a whole number from 0 on, or such a number for each network'
  if (!Predicate.isObject(options) || options.from === undefined)
    return `${name} needs the option \`from\`: ${starts}. A saved position goes in \`after\``
  if (!isFrom(options.from))
    return `\`from\` of ${name} is ${Formatter.format(options.from)}, but must be ${starts}. A saved position goes in \`after\``
  const isKnown = [undefined, "rebuild", "continue"].includes(options.ifChanged)
  return isKnown ? null : `\`ifChanged\` of ${name} must be "rebuild" or "continue"`
}

export const checkRequest = Effect.fnUntraced(function* (
  member: "stream" | "batches",
  given: unknown,
  options: StreamOptions,
): Effect.fn.Return<FollowRequest, DefinitionInvalid | InvalidPosition> {
  const name = `Feed.${member}`
  const monitors = yield* checkMonitors(name, given)
  const reason = problemOf(name, options)
  if (reason !== null) return yield* new InvalidPosition({ reason })
  const { from, after = null, ifChanged } = options
  return { monitors, from, after, ifChanged, isTable: member === "batches" }
})
