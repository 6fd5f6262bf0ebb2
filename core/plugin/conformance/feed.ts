import { Effect } from "effect"
import { compareCursors, type Cursor, formatCursor, isAfter } from "../../model/cursor.ts"
import { eventRenderer } from "../../model/event-json.ts"
import type { EventShape } from "../../model/fields.ts"
import { matchIdDeriver } from "../../model/match-id.ts"
import { broken, type ConformanceFailure, list, must } from "./check.ts"
import type { InterestSet, SourceBatch, SourceEvent, SourcePlugin } from "../contract/source.ts"
import { type Timed, timeUnitWarning } from "../time-unit.ts"

/** An event as core sees it: its cursor, the ids of its matches, and its JSON. */
export interface SeenEvent {
  readonly cursor: Cursor
  readonly time: number | null
  /** Everything that must be equal each time the event is read. */
  readonly key: string
  /** The ids of its matches, as one text. */
  readonly ids: string
}

export type Shapes = ReadonlyMap<string, EventShape>

/** The shape of each interest. Fails if a selector is refused or its identity names a missing field. */
export const shapesOf = Effect.fnUntraced(function* (plugin: SourcePlugin, set: InterestSet<unknown>) {
  const shapes = new Map<string, EventShape>()
  for (const { id, selector } of set.interests) {
    const description = plugin.describe(selector)
    if ("problems" in description)
      return yield* broken(`describe refuses the selector ${id}: ${list(description.problems)}`)
    const shape = { ...description, address: plugin.address }
    yield* must(shape.identity.length > 0, `the selector ${id} names no identity fields`)
    yield* Effect.try({
      try: () => matchIdDeriver(shape, { network: "conformance", monitor: id }),
      catch: (error) => broken(`the selector ${id}: ${(error as Error).message}`),
    })
    shapes.set(id, shape)
  }
  return shapes as Shapes
})

/** Checks that batches are consecutive and that their events are in range. Returns the events. */
export const eventsOf = Effect.fnUntraced(function* (
  batches: ReadonlyArray<SourceBatch>,
  after: Cursor,
  shapes: Shapes,
) {
  const seen: Array<SeenEvent> = []
  let end = after
  for (const { events, upTo, resume } of batches) {
    const piece = `the batch from ${formatCursor(end)} (excluded) to ${formatCursor(upTo)} (included)`
    yield* must(isAfter(upTo, end), `${piece} does not advance`)
    let last = end
    for (const event of events) {
      const at = formatCursor(event.cursor)
      yield* must(isAfter(event.cursor, end), `${piece} holds an event at ${at}, at or before its beginning`)
      yield* must(!isAfter(event.cursor, upTo), `${piece} holds an event at ${at}, after its end`)
      yield* must(compareCursors(event.cursor, last) >= 0, `${piece} holds the event at ${at} out of order`)
      last = event.cursor
      seen.push(yield* see(event, shapes))
    }
    const beyond = resume.find(({ primary }) => primary > upTo.primary)
    yield* must(beyond === undefined, `${piece} records a hash of ${beyond?.primary}, after its end`)
    end = upTo
  }
  yield* must(new Set(seen.map(({ key }) => key)).size === seen.length, "two events are identical: index must differ")
  return seen
})

/** Reads an event as core does. */
export const see = (event: SourceEvent, shapes: Shapes): Effect.Effect<SeenEvent, ConformanceFailure> =>
  Effect.try({
    try: () => {
      const fields = event.fields()
      const matches = event.interests.map((id) => {
        const shape = shapes.get(id)
        if (shape === undefined) throw new Error(`it names the interest ${id}, which it was not given`)
        const derive = matchIdDeriver(shape, { network: "conformance", monitor: id })
        return [derive(event.cursor, event.index, fields), JSON.stringify(eventRenderer(shape)(fields))]
      })
      if (matches.length === 0) throw new Error("it concerns no interest")
      if (event.time !== null && !Number.isSafeInteger(event.time))
        throw new Error(timeUnitWarning([event]) ?? "its time is not in whole ms")
      return {
        cursor: event.cursor,
        time: event.time,
        key: JSON.stringify([event.cursor, event.index, event.time, matches.toSorted()]),
        ids: matches
          .map(([id]) => id)
          .toSorted()
          .join(),
      }
    },
    catch: (error) => broken(`the event at ${formatCursor(event.cursor)}: ${(error as Error).message}`),
  })

/** Fails if times seem not to be in milliseconds. */
export const checkTimeUnit = (timed: Timed) => {
  const problem = timeUnitWarning(timed)
  return problem === null ? Effect.void : Effect.fail(broken(problem))
}

/** Fails at the first difference between two reads of the same range. */
export const sameEvents = Effect.fnUntraced(function* (
  what: string,
  expected: ReadonlyArray<SeenEvent>,
  actual: ReadonlyArray<SeenEvent>,
) {
  const keys = new Set(actual.map(({ key }) => key))
  const lacking = expected.find(({ key }) => !keys.has(key))
  if (lacking !== undefined) return yield* broken(`${what}: only the first has ${lacking.key}`)
  const known = new Set(expected.map(({ key }) => key))
  const added = actual.find(({ key }) => !known.has(key))
  if (added !== undefined) return yield* broken(`${what}: only the second has ${added.key}`)
})
