import { Clock, Effect } from "effect"
import { bisect } from "../../base/bisect.ts"
import { keyOfPageCursor, pageCursor } from "../../base/page-cursor.ts"
import type { Catalog, MonitorEntry } from "../../definitions/catalog/catalog.ts"
import { withText } from "../../definitions/catalog/monitor-search.ts"
import { idOf } from "../../definitions/catalog/monitor-table.ts"
import { InvalidPosition, Refused } from "../../definitions/error.ts"
import type { MonitorView } from "../../definitions/views.ts"
import { MatchIndex } from "../../model/match-index.ts"
import { levelsOf } from "../../model/resource.ts"
import type { SilenceMatch } from "../../model/routing.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { monitorView } from "./views-of.ts"

/** The conditions of a search for monitors. A monitor must meet all that are given. */
export interface MonitorSearch {
  /** Words that must all occur in the id, title, labels or selector, in any case. */
  readonly text?: string
  readonly network?: string
  /** Only those that a route or silence with this `match` would select. */
  readonly match?: SilenceMatch
  /** Only those that send to this sink, by themselves or through a route. */
  readonly sink?: string
  /** Only those with an `error` or a `warning`. */
  readonly withProblems?: boolean
  /** Only the enabled ones, or only the disabled ones. */
  readonly enabled?: boolean
  /** The size of the page. The default is 50. */
  readonly first?: number
  /** The cursor of an earlier page. */
  readonly after?: string
}

/** A page of the monitors that fit a `MonitorSearch`. */
export interface MonitorPage {
  /** The monitors of this page, ordered by id. */
  readonly items: ReadonlyArray<{ readonly cursor: string; readonly node: MonitorView }>
  readonly hasNextPage: boolean
  readonly endCursor: string | null
  /** The number of monitors on all pages. */
  readonly totalCount: number
}

/** Queries whose cost follows their result, not the number of monitors. */
export interface MonitorQueries {
  /** Reads the monitors with these ids, and leaves out those that do not exist. */
  readonly monitorsById: (ids: ReadonlyArray<string>) => Effect.Effect<ReadonlyArray<MonitorView>>
  /** The monitors with an `error` or a `warning`, ordered by id. */
  readonly monitorsWithProblems: Effect.Effect<ReadonlyArray<MonitorView>>
  readonly searchMonitors: (search?: MonitorSearch) => Effect.Effect<MonitorPage, Refused | InvalidPosition>
  /** The number of monitors of each network. */
  readonly monitorCounts: Effect.Effect<ReadonlyArray<{ readonly id: string; readonly count: number }>>
}

/** Where the state of monitors comes from. In a cluster, only the owner of a network knows all of it. */
export interface MonitorStates {
  /** The monitors with problems, ordered by id. */
  readonly withProblems: Effect.Effect<ReadonlyArray<MonitorEntry>>
  readonly complete: (local: ReadonlyArray<MonitorView>) => Effect.Effect<ReadonlyArray<MonitorView>>
}

const MAX_TEXT = 500

const cursorOf = (id: string): string => pageCursor("monitor", id)

/** The index of the first monitor after a cursor, whose own monitor may be gone. */
const indexAfter = (monitors: ReadonlyArray<MonitorEntry>, cursor: string): Effect.Effect<number, InvalidPosition> => {
  const id = keyOfPageCursor("monitor", cursor)
  if (id === null) return Effect.fail(new InvalidPosition({ reason: "it is not a cursor of monitors" }))
  return Effect.succeed(bisect(-1, monitors.length, (at) => idOf(monitors[at]!) > id))
}

const selectedBy = (
  catalog: Catalog,
  monitors: ReadonlyArray<MonitorEntry>,
  match?: SilenceMatch,
): ReadonlyArray<MonitorEntry> => {
  if (match === undefined) return monitors
  const index = new MatchIndex([{ match }], (selecting) => selecting.length > 0, catalog.servedBy)
  return monitors.filter(({ stored }) => levelsOf(stored.definition).some((level) => index.of(level)))
}

const withEnabled = (monitors: ReadonlyArray<MonitorEntry>, enabled?: boolean): ReadonlyArray<MonitorEntry> =>
  enabled === undefined ? monitors : monitors.filter(({ stored }) => (stored.definition.enabled !== false) === enabled)

const refusal = (path: string, message: string) =>
  new Refused({ resource: "the search", problems: [{ path, message }] })

/** Makes the `MonitorQueries`. Without `states`, they use what this process knows. */
export const makeMonitorQueries = Effect.fnUntraced(function* (
  states?: MonitorStates,
): Effect.fn.Return<MonitorQueries, never, Engine> {
  const engine = yield* Engine
  const { monitors, networks } = engine.catalog
  const { withProblems, complete }: MonitorStates = states ?? {
    withProblems: Effect.map(Clock.currentTimeMillis, (now) => engine.monitorProblems.at(now)),
    complete: Effect.succeed,
  }

  const viewsOf = (entries: ReadonlyArray<MonitorEntry>) =>
    Effect.flatMap(Clock.currentTimeMillis, (now) => complete(entries.map((entry) => monitorView(engine, entry, now))))

  const select = Effect.fnUntraced(function* ({ text = "", network, withProblems: wanted }: MonitorSearch) {
    if (wanted !== true) return withText(monitors.ordered(network), text)
    const found = withText(yield* withProblems, text)
    return network === undefined ? found : found.filter(({ stored }) => stored.definition.network === network)
  })

  const sendingTo = (entries: ReadonlyArray<MonitorEntry>, sink: string | undefined) =>
    sink === undefined
      ? entries
      : entries.filter(({ stored }) => engine.catalog.effectiveSinks(stored.definition).includes(sink))

  return {
    monitorsById: (ids) => Effect.suspend(() => viewsOf(ids.flatMap((id) => monitors.get(id) ?? []))),
    monitorsWithProblems: Effect.flatMap(withProblems, viewsOf),
    monitorCounts: Effect.sync(() => Array.from(networks.keys(), (id) => ({ id, count: monitors.ordered(id).length }))),
    searchMonitors: Effect.fnUntraced(function* (search = {}) {
      const { text = "", first = 50, after } = search
      if (text.length > MAX_TEXT) {
        return yield* refusal("text", `has ${text.length} characters; at most ${MAX_TEXT} are accepted`)
      }
      if (!Number.isInteger(first) || first < 1) return yield* refusal("first", `is ${first}; it must be at least 1`)
      const candidates = withEnabled(yield* select(search), search.enabled)
      const found = sendingTo(selectedBy(engine.catalog, candidates, search.match), search.sink)
      const start = after === undefined ? 0 : yield* indexAfter(found, after)
      const views = yield* viewsOf(found.slice(start, start + first))
      const items = views.map((node) => ({ cursor: cursorOf(node.id), node }))
      const endCursor = items.at(-1)?.cursor ?? null
      return { items, hasNextPage: start + first < found.length, endCursor, totalCount: found.length }
    }),
  }
})
