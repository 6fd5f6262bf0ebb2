/* Gathers what one derivation of an address works with. derive.ts explains the terms, and takes the decisions. */
import { Effect } from "effect"
import type { Derivation } from "../../model/watch.ts"
import type { Inspection } from "../../plugin/contract/preset.ts"
import type { InspectionView } from "../presets/presets.ts"
import type { Draft } from "./draft.ts"
import type { MonitorGenerator } from "./monitor-generator.ts"
import { type Backtested, decide } from "./noise.ts"
import type { StoredInspections } from "./packing.ts"
import type { StandIn } from "./stand-ins.ts"
import { type DerivedMonitor, type Marks, type State, stateOf } from "./state.ts"
import type { WatchTarget } from "./targets.ts"
import { generateVersions, type Version } from "./versions.ts"

export interface DerivationInputs {
  readonly target: WatchTarget
  /** The stored derivation, if the address has one. */
  readonly previous: Derivation | undefined
  /** At least one inspection of the address, and those of all the addresses that its choices name. */
  readonly inspected: StoredInspections
  /** What a backtest has shown since the last derivation. */
  readonly backtested: Backtested | undefined
  /** The marks to store with a new inspection. Undefined if there is none. */
  readonly marks: Marks | undefined
  /** The newest primary when the address was added, if this is its first inspection and that is known. */
  readonly headWhenAdded: number | undefined
  readonly now: number
}

/** What a derivation has decided so far. */
interface Decided {
  /** The ids of the monitors that the address has from now on. */
  readonly listed: Array<string>
  /** The entry of each monitor. One that is not listed belongs to a seed file or to the API. */
  readonly entries: Record<string, DerivedMonitor>
  /** For each monitor that has not taken effect yet, the primary after which it judges events, if that is known. */
  readonly since: Map<string, number | undefined>
  /** The ids in `since` whose monitors replace earlier ones, and judge some of their blocks again. */
  readonly replaced: Set<string>
  /** Sentences for the user, such as why a monitor is left out. */
  readonly notes: Set<string>
}

export interface DerivationContext extends DerivationInputs {
  readonly generator: MonitorGenerator
  readonly draft: Draft
  /** The state of the previous derivation, with what a backtest has widened or left out since. */
  readonly before: State
  readonly newest: Inspection
  readonly newestView: InspectionView
  /** The time of the newest inspection, in ms since 1970. */
  readonly inspectedAt: number
  /** False if the previous derivation had the newest inspection too, as after an edit of the watch. */
  readonly isNewInspection: boolean
  /** Whether an address that the monitors' titles may name has another name than before. */
  readonly isRenamed: boolean
  /** The versions of each monitor by its id, the newest first. */
  readonly versions: ReadonlyMap<string, ReadonlyArray<Version>>
  /** The presets that have generated at least one monitor. */
  readonly generatingPresets: ReadonlySet<string>
  /** The presets that the address gets without a choice. */
  readonly usualPresets: ReadonlyArray<string>
  /** By preset, why it has refused its values. */
  readonly refusals: Map<string, string>
  readonly standIns: Readonly<Record<string, StandIn>>
  readonly decided: Decided
}

/** Begins with nothing listed, and with the starts of those monitors that still wait to take effect. */
const nothingDecided = (draft: Draft, previous: Derivation | undefined): Decided => {
  // A monitor that has taken effect has begun to judge its past. An edit must not make it do that again.
  const waiting = Object.entries(previous?.since ?? {}).filter(([id]) => draft.awaitsEffect(id))
  const since = new Map<string, number | undefined>(waiting)
  const replaced = new Set(previous?.replaced?.filter((id) => since.has(id)))
  return { listed: [], entries: {}, since, replaced, notes: new Set() }
}

/** The stand-ins among the monitors that the address has or generates, each with the status that it must have now. */
const findStandIns = (
  draft: Draft,
  versions: DerivationContext["versions"],
  previous: Derivation | undefined,
  before: State,
): Record<string, StandIn> => {
  const standIns: Record<string, StandIn> = {}
  const ids = new Set([...versions.keys(), ...(previous?.monitors ?? [])])
  for (const id of ids) {
    const newestVersion = versions.get(id)?.[0]
    const controller = newestVersion?.monitor.upkeep?.standsInFor ?? before.standIns[id]?.controller
    if (controller !== undefined) standIns[id] = draft.standIn(id, controller)
  }
  return standIns
}

/** Applies the result of a backtest, and generates the versions of the address's monitors. It changes no monitor yet. */
export const beginDerivation = Effect.fnUntraced(function* (
  generator: MonitorGenerator,
  draft: Draft,
  inputs: DerivationInputs,
) {
  const { target, previous, inspected, backtested } = inputs
  const { state: before, notices } = decide(target, stateOf(previous), backtested)
  draft.notices.push(...notices)

  const [inspectedAt, newest] = inspected.inspections.entries().next().value!
  const generated = yield* generateVersions(generator, target, inspected, before, draft.existing)
  const { versions } = generated
  const allVersions = [...versions.values()].flat()
  const context: DerivationContext = {
    ...inputs,
    generator,
    draft,
    before,
    newest,
    newestView: generated.newestView,
    inspectedAt,
    isNewInspection: inspectedAt !== previous?.inspectedAt,
    isRenamed: Object.entries(before.labels).some(([address, name]) => (target.labels[address] ?? null) !== name),
    versions,
    generatingPresets: new Set(allVersions.map(({ candidate }) => candidate.preset.name)),
    usualPresets: generated.usualPresets,
    refusals: generated.refusals,
    decided: nothingDecided(draft, previous),
    standIns: findStandIns(draft, versions, previous, before),
  }
  return context
})
