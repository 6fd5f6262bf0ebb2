import { Record } from "effect"
import { oncePerObject } from "../../base/shared-values.ts"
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

/** Up to where the matches and values of an address's monitors were read. */
export type ReadMarks = {
  /** The position in the network's feed up to which matches were read. */
  readonly position: number
  /**
   * The time of the last sample that was read. Unlike its primary, a time does not come again after a reorg.
   */
  readonly fellAt: number
}

/** What the last inspection of an address took into account. */
export type Marks = ReadMarks & {
  /** The primary up to which the source was asked for arrivals. Null if it was never asked. */
  readonly arrivalsTo: number | null
  /** The position in the feed up to which the source was given the changes of control. */
  readonly changesTo: number
  /** The revision of the `abi` that the watch gave for the address, if it gave one. */
  readonly abi?: string
  /** Those of its plugin's `presetKeys` that the network had at the inspection. */
  readonly presetKeys?: string
}

/** Why a monitor is left out as noise. */
type LeftOut = {
  /** The reason, as a sentence. */
  readonly reason: string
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
  /** Left out if the inspection gives none. */
  readonly parties?: ReadonlyArray<Party>
  readonly proxies: ReadonlyArray<{ readonly kind: string; readonly implementations: ReadonlyArray<string> }>
  /** What the address held at that time, in words. */
  readonly held: ReadonlyArray<string>
  readonly blindSpots: ReadonlyArray<string>
}

/** What a derivation stores as its `state`. */
export type StoredState = {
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
  /** The stand-ins that it generates, by id, even the withdrawn ones. */
  readonly standIns: Readonly<Record<string, StandIn>>
  /** The newest primary when the address was added. Backtests end there. Null if it is unknown. */
  readonly headWhenAdded: number | null
  /** By preset, the wider limits that were chosen against noise. */
  readonly widened: Readonly<Record<string, PresetValues>>
  /** By id, the monitors that would fire all the time. */
  readonly leftOut: Readonly<Record<string, LeftOut>>
  /** The stored inspections, as `packInspections` writes them. */
  readonly findings: string | null
  /** Null until an inspection has recorded one. */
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

/** The monitors that an address should have, but that were held back for a backtest. The next derivation starts them. */
type HeldBack = {
  /** Whether there are any, be it whole presets or single monitors. */
  readonly isAny: boolean
  readonly presets: ReadonlyArray<string>
  /** By preset, the primary after which its monitors must judge, if that is known. */
  readonly since: Readonly<Record<string, number>>
}

/** The state of a derivation as it is read, whichever release has stored it. */
export type State = StoredState & {
  readonly heldBack: HeldBack
  /** Whether the address was inspected, but no profile was recorded. It stays so until the next inspection. */
  readonly isProfileUnrecorded: boolean
}

/** A `state` as any release may have stored it. */
type StateOfAnyRelease = Partial<Omit<StoredState, "marks" | "leftOut">> & {
  readonly marks?: (ReadMarks & Partial<Marks>) | null
  readonly leftOut?: Readonly<Record<string, LeftOut & { readonly isCounted?: boolean }>>
  readonly uncounted?: HeldBack["presets"]
  readonly uncountedSince?: HeldBack["since"]
}

const UNINSPECTED: StoredState = {
  choices: "",
  asked: [],
  usual: [],
  labels: {},
  monitors: {},
  standIns: {},
  headWhenAdded: null,
  widened: {},
  leftOut: {},
  findings: null,
  profile: null,
  memory: null,
  marks: null,
  recheckAt: null,
}

/**
 * Converts a stored state to today's shape. The stored one stays as it is until the address is derived again.
 *
 * - 0.5.0 stored no `profile` and no `arrivalsTo`.
 * - Releases up to 0.7.0 stored no `headWhenAdded` and no `changesTo`. They held presets back until their backtest
 *   (`uncounted`), and left out a monitor whose past matches they could not count (`isCounted: false`).
 * - Releases up to 0.13.0 left out `standIns` if there were none, and `headWhenAdded` if it was unknown.
 */
const readState = ({
  marks = null,
  leftOut = {},
  uncounted = [],
  uncountedSince = {},
  ...stored
}: StateOfAnyRelease): State => {
  const state = { ...UNINSPECTED, ...stored }
  const noisy = Record.filter(leftOut, ({ isCounted }) => isCounted !== false)
  const hasUncountedMonitor = Record.size(noisy) < Record.size(leftOut)
  return {
    ...state,
    marks: marks && { arrivalsTo: null, changesTo: 0, ...marks },
    leftOut: Record.map(noisy, ({ reason }) => ({ reason })),
    heldBack: { isAny: uncounted.length > 0 || hasUncountedMonitor, presets: uncounted, since: uncountedSince },
    isProfileUnrecorded: state.findings !== null && state.profile === null,
  }
}

const WITHOUT_DERIVATION = readState({})

// The state of each address is asked for several times a second.
const stateIn = oncePerObject(({ state }: Derivation) => readState((state ?? {}) as StateOfAnyRelease))

export const stateOf = (derivation: Derivation | undefined): State =>
  derivation === undefined ? WITHOUT_DERIVATION : stateIn(derivation)
