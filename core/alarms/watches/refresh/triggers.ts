/*
 * Reads from the stored matches and values of derived monitors what calls for a refresh. Nothing is queued for it, so a
 * restart or another owner finds the same triggers again, from the marks that were stored with the last inspection.
 */
import { Effect, Predicate } from "effect"
import type { Json } from "../../../model/fields.ts"
import type { Match } from "../../../model/sink-event.ts"
import type { Point } from "../../../model/value-history.ts"
import type { Plotted } from "../../../flow/pipeline/values/plotted.ts"
import type { Clue, Upkeep } from "../../../plugin/contract/preset.ts"
import type { MonitorActivity } from "../../../storage/operations/monitor-activity.ts"
import { Storage } from "../../../storage/storage.ts"
import type { ReadMarks } from "../state.ts"
import type { Counted } from "./pace.ts"

/** A reason to inspect an address again, or to look at its transfers. */
export interface RefreshTrigger extends Counted {
  readonly clue?: Clue
  /** The trigger's priority, for when not all can be followed. A fall weighs its share of the balance, and a match weighs more. */
  readonly weight: number
}

/** A derived monitor whose matches or values can trigger a refresh. */
export interface Revealing {
  readonly id: string
  readonly reveals: Upkeep["reveals"]
  readonly plotted: Plotted | undefined
  /** Whether it samples the chain's coin, from which an account pays the fees of its own transactions. */
  readonly isOfCoin: boolean
  /** The primary with which its first sample is compared, while it is new. */
  readonly since: number | undefined
}

/** The most matches of one monitor that are read at once. More would not be followed. */
const PAGE = 50

/** The shares of a balance from which a fall is large, and from which it counts. A smaller fall of the coin counts as a fee. */
const FALL = { large: 0.05, least: 0.001 }

/** The age of the oldest fall that is followed. The values of an adopted monitor reach further back than its watch. */
const OLDEST_FALL_MS = 7 * 86_400_000

const triggerOfMatch = ({ reveals }: Revealing, payload: string, primary: number): ReadonlyArray<RefreshTrigger> => {
  const { event, alert } = JSON.parse(payload) as Match
  if (alert?.status === "resolved" || (alert?.reminder !== undefined && alert.update !== true)) return []
  if (reveals === "control") return [{ cause: "control", weight: 0 }]
  const clue = { from: primary, to: primary, event }
  return [reveals === "outflow" ? { cause: "alarm", clue, weight: 3 } : { cause: "clue", clue, weight: 2 }]
}

/** The most matches of one monitor of control that an inspection is given. The next inspection gets the rest. */
const MAX_CHANGES = 5000

/** Reads the events that monitors of control have matched between two positions of the feed, and tells how far it got. */
export const readChanges = Effect.fnUntraced(function* (
  network: string,
  monitors: ReadonlyArray<Revealing>,
  after: number,
  upTo: number,
) {
  const storage = yield* Storage
  const pages = yield* Effect.forEach(
    monitors.filter(({ reveals }) => reveals === "control" && after < upTo),
    ({ id }) => storage.feedPage({ network, monitors: [id], kinds: ["match"], after, upTo, limit: MAX_CHANGES }),
  )
  return {
    changes: pages.flat().flatMap((item) => (item.kind === "match" ? [(JSON.parse(item.payload) as Match).event] : [])),
    changesTo: Math.min(upTo, ...pages.flatMap((page) => page[MAX_CHANGES - 1]?.position ?? [])),
  }
})

const fallsIn = (
  points: ReadonlyArray<Point>,
  after: number,
  { since, isOfCoin }: Revealing,
): ReadonlyArray<RefreshTrigger> => {
  const known = points.filter(([, , value]) => value !== null)
  const oldest = Math.max(after, (known.at(-1)?.[1] ?? 0) - OLDEST_FALL_MS)
  return known.flatMap(([to, time, value], i): ReadonlyArray<RefreshTrigger> => {
    const before = known[i - 1]
    if (time <= oldest) return []
    // The value before the first sample is not stored, so it may have fallen.
    if (before === undefined)
      return since === undefined || since >= to ? [] : [{ cause: "clue", clue: { from: since + 1, to }, weight: 0 }]
    const weight = 1 - Number(value) / Number(before[2])
    const clue = { from: before[0] + 1, to }
    if (weight >= FALL.least) return [{ cause: weight >= FALL.large ? "clue" : "trifle", clue, weight }]
    // The size of a fee says nothing about what its transaction has brought, so all fees weigh the same.
    return isOfCoin && weight > 0 ? [{ cause: "fee", clue, weight: 0 }] : []
  })
}

const valueIn = (sample: Json, { paths }: Plotted): number =>
  Number(paths[0]!.reduce<unknown>((at, key) => (Predicate.hasProperty(at, key) ? at[key] : undefined), sample))

/** Makes the reader of one monitor's triggers. It reads from the database only when the monitor's activity has changed. */
export const makeTriggerReader = (network: string, start: ReadMarks) => {
  let { position, fellAt } = start
  let lastMatches: string | undefined
  let lastSample: { readonly events: number; readonly value: number } | undefined
  /**
   * The time of a sample whose value may have fallen, until that value is read. Values are stored a moment after their
   * sample.
   */
  let awaited: number | null = null

  const ofMatches = Effect.fnUntraced(function* (monitor: Revealing, activity: MonitorActivity, end: number) {
    const matches = `${activity.matches} ${activity.lastMatchAt}`
    if (matches === lastMatches) return []
    const items = yield* Storage.use((storage) =>
      storage.feedPage({ network, monitors: [monitor.id], kinds: ["match"], after: position, upTo: end, limit: PAGE }),
    )
    lastMatches = matches
    position = end
    return items.flatMap((item) =>
      item.kind === "match" ? triggerOfMatch(monitor, item.payload, item.cursor.primary) : [],
    )
  })

  const ofFalls = Effect.fnUntraced(function* (monitor: Revealing, activity: MonitorActivity) {
    const { id, reveals, plotted, isOfCoin } = monitor
    if (reveals !== "outflow" || plotted === undefined || activity.lastEventAt === null) return []
    const last = lastSample
    const { events } = activity
    const value = valueIn(activity.lastSample, plotted)
    lastSample = { events, value }
    if (last === undefined || events > last.events + 1 || value < last.value * (isOfCoin ? 1 : 1 - FALL.least))
      awaited = activity.lastEventAt
    if (awaited === null) return []
    const { members } = yield* Storage.use((storage) => storage.monitorValues(network, id, plotted.revision))
    const points = members[0]?.series[0] ?? []
    const triggers = fallsIn(points, fellAt, monitor)
    fellAt = Math.max(fellAt, points.at(-1)?.[1] ?? 0)
    if (fellAt >= awaited) awaited = null
    return triggers
  })

  return { ofMatches, ofFalls, readTo: () => (awaited === null ? null : fellAt) }
}
