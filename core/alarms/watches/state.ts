import type { Json } from "../../model/fields.ts"
import type { Derivation } from "../../model/watch.ts"
import type { Party, PresetValues, Upkeep } from "../../plugin/contract/preset.ts"
import type { StandIn } from "./stand-ins.ts"

/** How long a monitor's new values wait, in ms since 1970. Between the two bounds, they wait for the end of its alert. */
export type Wait = { readonly since: number; readonly atLeast: number; readonly atMost: number }

/** How a monitor of an address was last generated. */
export type DerivedMonitor = {
  readonly preset: string
  readonly values: PresetValues
  /** The time of the inspection that it is made from. */
  readonly from: number
  readonly title: string
  /** Set if the stored monitor is to be replaced or dropped as soon as it has no open alert. */
  readonly isStale?: true
  /** Set while the choices have other values than the stored monitor. */
  readonly wait?: Wait
  readonly reveals?: NonNullable<Upkeep["reveals"]>
  readonly covers?: ReadonlyArray<string>
  readonly isOfController?: true
  readonly warnsOnly?: true
  readonly isUnverified?: true
  /** The primary of the inspection that added it. A reorg of that primary may undo the monitor. */
  readonly added?: { readonly primary: number }
  /** The time from which inspections have no longer found what it watches. */
  readonly goneAt?: number
  /** The number of matches after which it is backtested. Left out once it is known to stay as it is. */
  readonly backtestAfter?: number
}

/** What the last inspection of an address took into account: up to where its matches and values were read, and its ABI. */
export type Marks = {
  /** The position in the network's feed up to which matches were read. */
  readonly position: number
  /**
   * The time of the last sample that was read. Unlike its primary, a time does not come again after a reorg.
   */
  readonly fellAt: number
  /** The primary up to which the source was asked for arrivals. Release 0.5.0 did not store it. */
  readonly arrivalsTo?: number
  /** The position in the feed up to which the source was given the changes of control. Release 0.7.0 gave it none. */
  readonly changesTo?: number
  /** The revision of the `abi` that the watch gave for the address, if it gave one. */
  readonly abi?: string
  /** Those of its plugin's `presetKeys` that the network had at the inspection. */
  readonly presetKeys?: string
}

/** Why a monitor is left out as noise. */
type LeftOut = {
  /** The reason, as a sentence. */
  readonly reason: string
  /** Whether its past matches could be counted. Only releases up to 0.7.0 left a monitor out if not. */
  readonly isCounted: boolean
}

/** A search for controllers that the last inspections could not finish. */
export type UnfinishedSearch = {
  readonly reason: string
  readonly tries: number
  /** The primary after which the monitors of the missing controllers must judge, if that is known. */
  readonly since: number | null
}

/** What the last inspection of an address has found, as far as people are shown it. */
export type Profile = {
  /** The chain of control, one step in each sentence. Null if the source does not look for controllers. */
  readonly control: ReadonlyArray<string> | null
  /** Left out if the source gives none, and in what release 0.6.0 stored. */
  readonly parties?: ReadonlyArray<Party>
  readonly proxies: ReadonlyArray<{ readonly kind: string; readonly implementations: ReadonlyArray<string> }>
  /** What the address held at that time, in words. */
  readonly held: ReadonlyArray<string>
  readonly blindSpots: ReadonlyArray<string>
}

/** The `state` of a derivation. */
export type State = {
  /** The revision of the choices that the address was derived with. */
  readonly choices: string
  /** The presets that those choices asked for. */
  readonly asked: ReadonlyArray<string>
  /** The presets that the address gets without a choice. */
  readonly usual: ReadonlyArray<string>
  /** The addresses that its titles may name, by their canonical form, with the names that watches gave them. */
  readonly labels: Readonly<Record<string, string | null>>
  /**
   * How each monitor was generated, by its id. One that the derivation does not list belongs to a seed file or to the
   * API, and is left alone.
   */
  readonly monitors: Readonly<Record<string, DerivedMonitor>>
  /** The stand-ins that it generates, by id, even the withdrawn ones. Release 0.8.0 has none. */
  readonly standIns?: Readonly<Record<string, StandIn>>
  /** The newest primary when the address was added, if that is known. Backtests end there. */
  readonly headWhenAdded?: number
  /** The presets whose monitors a release up to 0.7.0 has held back for a backtest. The next derivation starts them. */
  readonly uncounted: ReadonlyArray<string>
  /** For each of those presets, the primary after which its monitors will judge. */
  readonly uncountedSince: Readonly<Record<string, number>>
  /** By preset, the wider limits that were chosen against noise. */
  readonly widened: Readonly<Record<string, PresetValues>>
  /** By id, the monitors that would fire all the time. */
  readonly leftOut: Readonly<Record<string, LeftOut>>
  /** The stored inspections, as `packInspections` writes them. */
  readonly findings: string | null
  /** Null until the address is inspected, and while its last inspection is one of release 0.5.0. */
  readonly profile: Profile | null
  /** The `memory` of the last inspection, which the next one is given. */
  readonly memory: Json
  readonly marks: Marks | null
  /** When an inspection that has changed or missed something is checked by another. */
  readonly recheckAt: number | null
  readonly unfinishedSearch?: UnfinishedSearch
  /** Set from the notice that the address has no capacity for a holding, until it has capacity again. */
  readonly isFull?: true
}

const NOTHING: State = {
  choices: "",
  asked: [],
  usual: [],
  labels: {},
  monitors: {},
  uncounted: [],
  uncountedSince: {},
  widened: {},
  leftOut: {},
  findings: null,
  profile: null,
  memory: null,
  marks: null,
  recheckAt: null,
}

export const stateOf = (derivation: Derivation | undefined): State => ({
  ...NOTHING,
  ...(derivation?.state as Partial<State> | null | undefined),
})
