import type { Cursor } from "../model/cursor.ts"

/**
 * Why a delivery is dead, which decides what sends it again. A payment may also have `autoReplay`, whatever its cause.
 *
 * - `transient`: it used up its retries. A retraction is resent on a timer.
 * - `permanent`: it gets no retries.
 * - `secret:TIME`: the receiver refused the `file:` secrets that were read at this ISO time. It is sent again with later ones.
 */
export type DeadCause = "transient" | "permanent" | `secret:${string}`

/** A dead letter as it is listed. Times are in ms since 1970. */
export interface DeadLetterRow {
  readonly seq: number
  /** Its sequence number among the dead letters of all networks. */
  readonly died: number
  readonly network: string
  readonly sink: string
  readonly monitor: string
  readonly matchId: string
  readonly life: number
  readonly cursor: Cursor
  readonly kind: "match" | "retracted"
  readonly attempts: number
  readonly reason: string
  readonly cause: DeadCause
  /** Set if it is replayed automatically. */
  readonly autoReplay?: true
  readonly createdAt: number
  readonly payload: string | null
  /** Whether the match has been retracted since. */
  readonly ended: boolean
}

/** Why a dead letter cannot be replayed. */
export type NoReplay = "RETRACTED" | "NO_REPLAY_RETRACTED" | "NO_REPLAY_PAYLOAD"

/** Why a replay of this row is refused, or null. */
export const noReplay = (row: Pick<DeadLetterRow, "kind" | "ended" | "payload">): NoReplay | null => {
  if (row.kind === "retracted") return "NO_REPLAY_RETRACTED"
  if (row.ended) return "RETRACTED"
  return row.payload === null ? "NO_REPLAY_PAYLOAD" : null
}

/** The kind of a dead letter: a canonical match, a retracted match (`ended`), or a retraction. */
export type LetterKind = "match" | "ended" | "retracted"

export const letterKinds: ReadonlyArray<LetterKind> = ["match", "ended", "retracted"]

/** The number of dead letters of one sink and monitor. */
export interface DeadLetterCount {
  readonly sink: string
  readonly monitor: string
  readonly letters: number
}

/** Selects the dead letters of a network, optionally of one sink or monitor. */
export interface DeadLetterFilter {
  readonly network: string
  readonly sink?: string
  readonly monitor?: string
}

/** A filter of dead letters that also selects by kind and reason. */
export interface LetterFilter extends DeadLetterFilter {
  readonly kind?: DeadLetterRow["kind"]
  /** Whether the match was retracted. */
  readonly ended?: boolean
  /** The start of the reason, as a group has it. It needs `sink`. */
  readonly summary?: string
}

/** The kinds that pass a filter. */
export const kindsOf = ({ kind, ended }: Pick<LetterFilter, "kind" | "ended">): ReadonlyArray<LetterKind> =>
  letterKinds.filter(
    (of) =>
      (kind === undefined || (kind === "retracted") === (of === "retracted")) &&
      (ended === undefined || ended === (of !== "match")),
  )

/** Identifies a dead letter and gives its order and its `createdAt`. */
export type DeadLetterKey = readonly [seq: number, died: number, createdAt: number]

/** A dead letter that is replayed automatically, without its payload. */
export type AutoReplayKey = Pick<DeadLetterRow, "seq" | "died" | "kind" | "monitor">

/** A retraction that is a dead letter. */
export interface DeadRetraction {
  readonly seq: number
  /** Its sequence number among the dead letters. */
  readonly died: number
  readonly matchId: string
  readonly life: number
  readonly reason: string
  readonly cause: DeadCause
  /** Set if it is replayed automatically. */
  readonly autoReplay?: true
  /**
   * The match's payload. As in a `DeliveryRow`, it is empty unless the match resolved or escalated an alert, or has an
   * `incident`.
   */
  readonly payload: string
  /**
   * Whether the match is canonical again in a later life, which has the same id at the receiver.
   *
   * - `none`: it is not.
   * - `unsent`: it is, and no attempt to deliver that life to this sink is recorded.
   * - `sent`: it is, and the receiver may have that life.
   * - `unknown`: the rows needed to decide may have been pruned.
   */
  readonly laterLife: "none" | "unsent" | "sent" | "unknown"
}
