/* What `edge` and `absence` gates remember. */
import type { Cursor } from "../../model/cursor.ts"
import type { JsonObject } from "../../model/fields.ts"
import type { Alert } from "../../model/sink-event.ts"

export interface NewSeries {
  readonly monitor: string
  /** The monitor's `matchRevision`. */
  readonly revision: string
  /**
   * Whether the keys of the series have a clock before their first observation. A rollback then keeps a row for each.
   */
  readonly expectsKeys: boolean
}

/**
 * The keys of an `edge` or `absence` gate, until the monitor is edited, disabled or deleted. An ended series keeps its
 * rows within the journal, because a reorg may retract a resolving match and so reopen an alert.
 */
export interface Series extends NewSeries {
  readonly id: number
  /** The version of the monitor's lists up to which all changes are applied to the series. */
  readonly listVersion: number
  readonly endReason: NonNullable<Alert["reason"]> | null
}

/** What it takes to resolve an alert, even after its match is pruned and its monitor is deleted. */
export interface Firing {
  /**
   * Set by a restore, until the owner has committed the firing match. It is `new`, or a `repeat` for receivers that may
   * have closed the alert. It must be the first field of the stored JSON.
   */
  readonly unsent?: "new" | "repeat"
  /** Set once a rollback has taken back a resolution of the alert. */
  readonly isReopened?: boolean
  readonly alert: Alert
  /** The event of the firing match. It, `time` and the row's cursor are the escalation's once there is one. */
  readonly event: JsonObject
  readonly time: number
  /** The reminder number of the update that made the alert critical, if one did. */
  readonly escalatedAs?: number
  /** The sinks that have a delivery of the firing match or the escalation, and so must get the resolution. */
  readonly sinks: ReadonlyArray<string>
  /**
   * The sinks that get the alert's `announcementOf` when their silence ends. The list is never empty, and is stored in
   * a column of its own, outside the JSON.
   */
  readonly silenced?: ReadonlyArray<string> | undefined
  /** The number and time of the alert's last reminder. They are stored in columns of their own, outside the JSON. */
  readonly reminded?: { readonly number: number; readonly time: number } | undefined
}

/** The match that stands for an open alert: its escalation, or else its firing match. */
export const announcementOf = ({
  alert,
  escalatedAs,
}: Pick<Firing, "alert" | "escalatedAs">): { readonly id: string; readonly alert: Alert } =>
  escalatedAs === undefined
    ? { id: alert.id, alert }
    : { id: alert.escalation!, alert: { ...alert, reminder: escalatedAs, update: true } }

/** When an alert was last reported, in ms. */
export const remindedAt = ({ reminded, time }: Firing): number => reminded?.time ?? time

export const nextReminder = ({ reminded }: Firing): number => (reminded?.number ?? 0) + 1

/**
 * What a rollback needs to undo reminders, which change their alert's row in place. Only the first reminder of a key in
 * a primary is stored, because restoring its row undoes them all.
 */
export interface Reminder {
  readonly primary: number
  /** The key's row as it was before the reminder. */
  readonly before: KeyState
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
  /** The cursor of the key's newest observation. */
  readonly seen: Cursor
  /** When the key's clock started, in ms. */
  readonly since: number | null
  /** The event that started the clock, for gates with `opens`. */
  readonly opened: JsonObject | null
  readonly firing: Firing | null
  /** The primary of the key's next row; null for its newest. */
  readonly until: number | null
}

/** The rows that are stored together with a commit. */
export interface StateChanges {
  readonly put: ReadonlyArray<KeyState>
  readonly remove: ReadonlyArray<KeyState>
  readonly reminders?: ReadonlyArray<Reminder>
  /** Set to resolve the alerts of an ended series. Otherwise the rows and matches of such a series are dropped. */
  readonly afterEnd?: boolean
}

export const nameOfKey = ({ series, key }: SeriesKey): string => `${series} ${key}`
