/*
 * Widens or drops the monitors of a watch that fire all the time, by the rule of `add`. A monitor's own matches only cause its
 * backtest. The evidence is the blocks from before its address was added, so an attack cannot silence what reports it.
 */
import { Effect, Result, Struct } from "effect"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { agedAt, isCatchingUp } from "../../flow/pipeline/watch-start.ts"
import type { Notice } from "../../model/notice.ts"
import type { Derivation } from "../../model/watch.ts"
import { Storage } from "../../storage/storage.ts"
import { makeOffers, type Offer } from "../presets/offers/offers.ts"
import { candidatesOf } from "./candidates.ts"
import { existingOn } from "./draft.ts"
import { unpackInspections } from "./stored-inspections.ts"
import { type State, stateOf } from "./state.ts"
import type { WatchTarget } from "./targets.ts"
import type { MonitorGenerator } from "./monitor-generator.ts"

/** A monitor keeps firing if it has so many matches within these days. At a lower rate it would be no noise. */
export const KEEPS_FIRING = { matches: 5, days: { info: 1, warning: 5, critical: 5 } }
/** A backtest that read too little is repeated when the matches have grown by this factor: at 20 and at 80, and then no more. */
const REPEAT = { factor: 4, belowMatches: 80 }
const POLL_MS = 2000

/** The monitors of an address whose backtest is due, by id, each with its number of matches. */
export type Firing = ReadonlyMap<string, number>

/** What a backtest has shown: an offer for the preset of each firing monitor, unless it failed. */
export interface Backtested {
  readonly firing: Firing
  readonly offers: ReadonlyArray<Offer>
}

/** Finds the monitors whose backtest is due. It reads only what is stored, so a restart or another owner finds the same. */
export const makeFiringFinder = (catalog: Catalog, network: string) => {
  let seen = new Map<string, { readonly matches: number; readonly isFrequent: boolean }>()
  let polledAt = -Infinity

  /** The monitors that may still be backtested. One that the user has asked for, or that another address needs, may not. */
  const undecidedOf = ({ key, choices }: WatchTarget) => {
    const { monitors, leftOut } = stateOf(catalog.watches.derivations.get(key))
    return Object.entries(monitors).filter(
      ([id, { preset, backtestAfter }]) =>
        backtestAfter && !(preset in choices) && !(id in leftOut) && catalog.watches.ownersOf(id).length === 1,
    )
  }

  const poll = Effect.fnUntraced(function* (targets: ReadonlyArray<WatchTarget>, now: number) {
    if (Math.abs(now - polledAt) < POLL_MS) return
    const storage = yield* Storage
    const next = new Map() as typeof seen
    const feed = { network, after: 0, upTo: Number.MAX_SAFE_INTEGER, newestFirst: true }
    for (const [id, { matches }] of yield* storage.monitorActivity(targets.flatMap(undecidedOf).map(([one]) => one))) {
      if (seen.get(id)?.matches === matches) next.set(id, seen.get(id)!)
      else if (matches >= KEEPS_FIRING.matches) {
        const times = (yield* storage.matchKeys(feed, KEEPS_FIRING.matches, [id])).flatMap(({ time }) => time ?? [])
        const days = KEEPS_FIRING.days[catalog.monitors.get(id)?.stored.definition.severity ?? "warning"]
        next.set(id, { matches, isFrequent: Math.max(...times) - Math.min(...times) <= days * 86_400_000 })
      }
    }
    ;[seen, polledAt] = [next, now]
  })

  /** Whether a monitor still reads the blocks since its address was added. Its replacement would not read the rest. */
  const readsPast = (id: string): boolean => {
    const active = catalog.monitors.get(id)?.active
    const ranges = active !== undefined && Result.isSuccess(active) ? active.success.compiled.skipped.all : []
    return ranges.flatMap((range) => agedAt(range, polledAt) ?? []).some(isCatchingUp)
  }

  const of = (target: WatchTarget): Firing =>
    new Map(
      undecidedOf(target).flatMap(([id, { backtestAfter }]) => {
        const { matches = 0, isFrequent } = seen.get(id) ?? {}
        return isFrequent && matches >= backtestAfter! && !readsPast(id) ? [[id, matches]] : []
      }),
    )

  return { poll, of }
}

/** Backtests the presets of an address's firing monitors, and returns an offer for each. */
export const countPast = Effect.fnUntraced(function* (
  generator: MonitorGenerator,
  catalog: Catalog,
  derivation: Derivation,
  firing: Firing,
) {
  const { findings, monitors, widened, headWhenAdded } = stateOf(derivation)
  const { inspections, values } = yield* unpackInspections(generator, findings)
  const [newest] = inspections.values()
  const found = newest ?? (yield* generator.inspect(derivation.address))
  // Only new monitors are counted. An adopted one may have the user's limit, and so keeps its preset from being widened.
  const existing = existingOn(catalog, derivation.network)
  for (const [id, { backtestAfter }] of Object.entries(monitors)) if (backtestAfter) existing.delete(id)
  const subject = yield* generator.subjectOf(found, values, existing)
  const presets = generator.presets.filter(({ name }) => firing.keys().some((id) => monitors[id]!.preset === name))
  const { candidates } = yield* candidatesOf(subject, presets, {}, widened)
  const starts = firing.keys().map((id) => catalog.monitors.get(id)?.effectiveFrom?.primary ?? 0)
  return (yield* makeOffers(subject, candidates, undefined, headWhenAdded ?? Math.min(...starts))).offers
})

/** Whether the backtest has read all blocks for each monitor of an offer. */
export const isWhollyCounted = ({ monitors }: Offer): boolean => monitors.every(({ isCounted }) => isCounted)

/** Applies a backtest to the state of an address. Returns the new state, and the notices that tell of it. */
export const decide = (
  { choices, network, written }: WatchTarget,
  state: State,
  backtested: Backtested | undefined,
) => {
  const monitors = { ...state.monitors }
  const widened = { ...state.widened }
  const leftOut = { ...state.leftOut }
  const sentences = new Set<string>()
  for (const [id, matches] of backtested?.firing ?? []) {
    const old = monitors[id]
    if (old === undefined || old.preset in choices) continue
    const offer = backtested!.offers.find(({ preset }) => preset.name === old.preset)
    const { isNoise, isCounted, isBrief } = offer?.monitors.find(({ definition }) => definition.id === id) ?? {}
    if (isNoise) {
      leftOut[id] = { reason: offer!.leftOut! }
      sentences.add(`${offer!.leftOut} To get it back, name the preset in the watch.`)
      continue
    }
    monitors[id] = Struct.omit(old, ["backtestAfter"])
    if (offer?.widened) {
      widened[old.preset] = offer.values
      sentences.add(`${offer.widened} For another limit, give the preset its values in the watch.`)
    } else if (!isCounted || isBrief) {
      if (matches < REPEAT.belowMatches) monitors[id] = { ...old, backtestAfter: matches * REPEAT.factor }
      if (old.backtestAfter === KEEPS_FIRING.matches)
        sentences.add(
          `Too few of those blocks could be read, so ${old.preset} stays as it is. If its messages are harmless, give the preset a wider limit in the watch, or set it to false.`,
        )
    }
  }
  const { address, name = address } = written
  const notices = Array.from(sentences, (sentence): Notice => ({
    title: `The watch of ${name} has a monitor that keeps firing`,
    text: `The server backtests such a monitor on the blocks of ${network} from before ${address} was added. ${sentence}`,
  }))
  return { state: { ...state, monitors, widened, leftOut }, notices }
}
