/* What a reader asks about one match. */
import { Clock, Effect } from "effect"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { atLevel, levelsOf } from "../../model/resource.ts"
import type { Alert } from "../../model/sink-event.ts"
import { type MatchDelivery, type MatchReference, Storage, type StoredMatch } from "../../storage/storage.ts"
import type { FoundMatch, HoldingSilence } from "./item.ts"
import { firingMatch } from "./open-alerts.ts"
import { awaitSlice } from "./time-slices.ts"
import { matchView } from "./view.ts"

/** Matches per query, which keeps it to a few ms. */
const STEP = 256

export const findMatch = Effect.fn("Feed.match")(function* (written: string) {
  const storage = yield* Storage
  const id = written.trim().toLowerCase()
  const row = yield* storage.matchById(id)
  if (row !== null) return { match: matchView(row), life: row.life, retracted: row.isRetracted } satisfies FoundMatch
  const alert = yield* storage.openAlert(id)
  return alert?.id !== id ? null : ({ match: firingMatch(alert), retracted: false } satisfies FoundMatch)
})

export const deliveriesOf = Effect.fnUntraced(function* (matches: ReadonlyArray<MatchReference>) {
  const storage = yield* Storage
  const found = []
  for (let next = 0; next < matches.length; next += STEP) {
    yield* awaitSlice
    found.push(...(yield* storage.matchDeliveries(matches.slice(next, next + STEP))))
  }
  return found
})

/** The newest life of a stored match, with what became of it at each sink. */
export interface DeliveredMatch extends StoredMatch {
  readonly deliveries: ReadonlyArray<MatchDelivery>
}

export const matchesInPrimary = Effect.fnUntraced(function* (network: string, primary: number) {
  yield* awaitSlice
  const lives = yield* (yield* Storage).matchesAt(network, null, primary)
  const newest = [...new Map(lives.map((match) => [match.id, match])).values()]
  const deliveries = yield* deliveriesOf(newest.map((match) => ({ ...match, network })))
  return newest.map((match, i): DeliveredMatch => ({ ...match, deliveries: deliveries[i]! }))
})

/** Returns the silences that now hold one alert of a monitor or, without `shownKey`, the monitor's matches. */
export const silencesOf = (
  catalog: Catalog,
  monitor: string,
  shownKey?: string,
  severity?: Alert["severity"],
): Effect.Effect<ReadonlyArray<HoldingSilence>> =>
  Effect.map(Clock.currentTimeMillis, (now) => {
    const definition = catalog.monitors.get(monitor)?.stored.definition
    if (definition === undefined) return []
    const key = shownKey === undefined ? undefined : (catalog.gateOf(monitor)?.parseKey(shownKey) ?? undefined)
    const levels = shownKey === undefined ? levelsOf(definition) : [atLevel(definition, severity)]
    const held = levels.flatMap((level) =>
      catalog.sinksAt(level).flatMap((sink) => {
        const silence = catalog.silenceOf(level, sink, now, key)
        return silence === undefined ? [] : [{ sink, silence }]
      }),
    )
    return Array.from(
      Map.groupBy(held, ({ silence }) => silence.id),
      ([id, all]) => ({ id, until: all[0]!.silence.end, sinks: [...new Set(all.map(({ sink }) => sink))] }),
    )
  })
