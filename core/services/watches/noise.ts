import { Effect } from "effect"
import type { Derivation } from "../../model/watch.ts"
import type { Existing } from "../presets/offers/existing.ts"
import { makeOffers, type Offer } from "../presets/offers/offers.ts"
import { candidatesOf } from "./candidates.ts"
import { unpackInspections } from "./stored-inspections.ts"
import { type State, stateOf } from "./state.ts"
import type { WatchTarget } from "./targets.ts"
import type { MonitorGenerator } from "./monitor-generator.ts"

/* Keeps monitors that would fire all the time out of a watch, as `add` does, and stores those decisions. */

/**
 * Backtests those monitors of an address that may be noise and are not counted yet, and returns an offer for each
 * preset.
 */
export const countPast = Effect.fnUntraced(function* (
  generator: MonitorGenerator,
  { choices }: WatchTarget,
  derivation: Derivation,
  existing: Existing,
) {
  const { findings, uncounted, widened, leftOut } = stateOf(derivation)
  const { inspections, values } = yield* unpackInspections(generator, findings)
  const [newest] = inspections.values()
  const found = newest ?? (yield* generator.inspect(derivation.address))
  const subject = yield* generator.subjectOf(found, values, existing)
  const presets = generator.presets.filter(({ name }) => uncounted.includes(name))
  const { candidates } = yield* candidatesOf(subject, presets, choices, widened)
  const undecided = candidates.map((one) => ({
    ...one,
    monitors: one.monitors.filter(({ definition }) => !(definition.id in leftOut)),
  }))
  return (yield* makeOffers(subject, undecided)).offers
})

/** Whether the backtest has read all blocks for each new monitor of an offer. */
export const isWhollyCounted = ({ monitors }: Offer): boolean =>
  monitors.every(({ state, isCounted }) => state !== "new" || isCounted)

/**
 * Updates an address's widened limits and left-out monitors from the results of backtests. `quiet` has the ids of the
 * monitors that may start now.
 */
export const decide = (state: State, offers: ReadonlyArray<Offer>, isNewInspection: boolean) => {
  const widened = { ...state.widened }
  const leftOut = Object.fromEntries(
    Object.entries(state.leftOut).filter(([, { isCounted }]) => isCounted || !isNewInspection),
  )
  const quiet = new Set<string>()
  for (const offer of offers) {
    if (offer.widened !== null) widened[offer.preset.name] = offer.values
    for (const { definition, isNoise, isCounted } of offer.monitors) {
      if (isNoise) leftOut[definition.id] = { reason: offer.leftOut!, isCounted }
      else quiet.add(definition.id)
    }
  }
  return { widened, leftOut, quiet }
}
