import type { Cursor } from "../model/cursor.ts"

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
  readonly createdAt: number
  readonly payload: string | null
  /** Whether the match has been retracted since. */
  readonly ended: boolean
}

/** Why a dead letter cannot be replayed. */
export type NoReplay = "RETRACTED" | "NO_REPLAY_RETRACTED" | "NO_REPLAY_PAYLOAD"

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

/** Also selects by kind. */
export interface LetterFilter extends DeadLetterFilter {
  readonly kind?: DeadLetterRow["kind"]
  /** Whether the match was retracted. */
  readonly ended?: boolean
}

/** Identifies a dead letter and gives its order. */
export type DeadLetterKey = readonly [seq: number, died: number]
