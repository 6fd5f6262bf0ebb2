import type { Cursor } from "../../model/cursor.ts"
import type { JsonObject } from "../../model/fields.ts"
import type { Alert } from "../../model/sink-event.ts"
import type { Read, Write } from "../queries.ts"
import type { Owner } from "../network-row.ts"

export interface NewSeries {
  readonly monitor: string
  /** The monitor's `matchRevision`. */
  readonly revision: string
  /** Whether its keys have a clock before their first observation. A rollback then keeps a row for each. */
  readonly expectsKeys: boolean
}

/**
 * The keys of an `edge` or `absence` gate, until the monitor is edited, disabled or deleted. An ended series keeps its
 * rows within the journal, because a reorganisation may retract a resolving match and so reopen an alert.
 */
export interface Series extends NewSeries {
  readonly id: number
  /** The version of its lists whose changes are all applied. */
  readonly listVersion: number
  readonly endReason: NonNullable<Alert["reason"]> | null
}

/** What it takes to resolve an alert, even after its match is pruned and its monitor is deleted. */
export interface Firing {
  /**
   * Set by a restore, until the owner has minted the firing match. It is `new`, or a `repeat` for receivers that may
   * have closed the alert. It must be the first field of the stored JSON.
   */
  readonly unsent?: "new" | "repeat"
  readonly alert: Alert
  readonly event: JsonObject
  readonly time: number
  readonly sinks: ReadonlyArray<string>
}

/** The `since` of an expected key whose rows were all rolled back. Its clock starts again with the next batch. */
export const UNSTARTED = -1

export interface SeriesKey {
  readonly series: number
  readonly key: string
}

/** The state of a key from `cursor` on. */
export interface KeyState extends SeriesKey {
  readonly cursor: Cursor
  /** Its newest observation. */
  readonly seen: Cursor
  /** The start of its clock, in ms. */
  readonly since: number | null
  /** The event that started the clock, for gates with `opens`. */
  readonly opened: JsonObject | null
  readonly firing: Firing | null
  /** The primary of the key's next row; null for its newest. */
  readonly until: number | null
}

/** The rows that are stored together with a mint. */
export interface StateChanges {
  readonly put: ReadonlyArray<KeyState>
  readonly remove: ReadonlyArray<KeyState>
  /** Set to resolve the alerts of an ended series. Otherwise the rows and matches of such a series are dropped. */
  readonly afterEnd?: boolean
}

export interface AlertOperations {
  /** The series that have not ended, and those that have ended while alerts are still firing. */
  readonly alertSeries: (network: string) => Read<ReadonlyArray<Series>>
  /** The series that have ended. Their rows stay until their end leaves the journal. */
  readonly endedSeries: (network: string) => Read<ReadonlyArray<Series>>
  /** Returns the monitor's series, which is created if necessary; null unless it is enabled with this revision. */
  readonly startSeries: (owner: Owner, series: NewSeries) => Write<Series | null>
  /** Moves keys to a series that has ended, and returns it. It is a new one unless `to` is given. */
  readonly removeKeys: (owner: Owner, series: Series, keys: ReadonlyArray<string>, to: number | null) => Write<number>
  readonly setListVersion: (owner: Owner, series: number, version: number) => Write<void>
  /** The newest row of each key that has one. */
  readonly keyStates: (network: string, keys: ReadonlyArray<SeriesKey>) => Read<ReadonlyArray<KeyState>>
  /** Keys with a running clock and no alert, the oldest clock first. An ended series has none. */
  readonly waitingKeys: (network: string, series: number, limit: number) => Read<ReadonlyArray<KeyState>>
  /** Keys with a running clock or an alert, in their own order, starting at `from`. */
  readonly activeKeys: (network: string, series: number, from: string, limit: number) => Read<ReadonlyArray<KeyState>>
  /** Keys with a firing alert, in cursor order. */
  readonly firingKeys: (network: string, series: number, limit: number) => Read<ReadonlyArray<KeyState>>
  /** Those of them whose alert is `unsent`. */
  readonly unsentKeys: (network: string, series: number, limit: number) => Read<ReadonlyArray<KeyState>>
}
