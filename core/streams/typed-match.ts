/* Gives the matches of a Stream the types of their monitors, whether they were stored or scanned. */
import { Result } from "effect"
import { matchesOf } from "../actions/define/match.ts"
import { eventReader } from "../actions/define/payload.ts"
import type { MatchView } from "../definitions/views.ts"
import type { CompiledMonitor } from "../flow/pipeline/matcher.ts"
import { UnreadableMatch } from "../history/feed/typed.ts"
import type { Cursor } from "../model/cursor.ts"
import type { Fields } from "../model/fields.ts"
import type { SourceEvent } from "../plugin/contract/source.ts"
import type { TypedMonitor } from "../plugin/typed-monitor.ts"
import type { Scannable } from "./monitors.ts"

export interface TypedMatch {
  readonly id: string
  readonly monitor: string
  readonly network: string
  /** The decoded event, or a `Misfit`. */
  readonly event: unknown
  readonly cursor: Cursor
  readonly time: number | null
}

/** Stands for an event that does not fit its monitor's types. The Stream fails once it has yielded the matches before it. */
class Misfit {
  readonly reason: string

  constructor(reason: string) {
    this.reason = reason
  }
}

/** The error of a match whose event does not fit, or null. `position` is the one after the match. */
export const unreadableOf = (match: TypedMatch, position: string | null): UnreadableMatch | null =>
  match.event instanceof Misfit
    ? new UnreadableMatch({ monitor: match.monitor, matchId: match.id, position, reason: match.event.reason })
    : null

const DERIVE_ID = Symbol("derive id")

/**
 * The id of a scanned match is derived when it is read, because that is a sixth of a scan's work, and most tables use the
 * cursor. The getter is the match's own, so that copies and JSON have the id, and shared, so that all matches have one shape.
 */
const LAZY_ID = {
  enumerable: true,
  get(this: { readonly [DERIVE_ID]: () => string }): string {
    return this[DERIVE_ID]()
  },
}

/**
 * Returns the functions that give one network's matches the types of their monitors.
 * @param own the monitors that a lane scans with, if they are this program's, and so have exactly the declared types
 */
export const makeTyping = (
  monitors: ReadonlyArray<TypedMonitor>,
  network: string,
  own: ReadonlyArray<Scannable> | null,
) => {
  const readers = new Map(monitors.map((monitor) => [monitor.id, eventReader(matchesOf(monitor).schema)]))
  const renderers = new Map(own?.map(({ compiled, renderTyped }) => [compiled.id, renderTyped]))
  const decode = (monitor: string, json: unknown) =>
    Result.getOrElse(readers.get(monitor)!(json), (reason) => new Misfit(reason))

  return {
    ofStored: ({ id, monitor, event, cursor, time }: MatchView): TypedMatch => ({
      monitor,
      network,
      event: decode(monitor, event),
      cursor,
      time,
      id,
    }),

    /** Throws as `render` does. */
    ofScanned: (monitor: CompiledMonitor, { cursor, time, index }: SourceEvent, fields: Fields): TypedMatch => {
      const event = renderers.get(monitor.id)?.(fields) ?? decode(monitor.id, monitor.render(fields))
      const match = { monitor: monitor.id, network, event, cursor, time }
      let id: string | undefined
      Object.defineProperty(match, DERIVE_ID, { value: () => (id ??= monitor.matchId(cursor, index, fields)) })
      return Object.defineProperty(match, "id", LAZY_ID) as TypedMatch
    },
  }
}

export type Typing = ReturnType<typeof makeTyping>
