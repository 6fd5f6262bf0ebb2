/*
 * The notes of blocks whose matches an action may lack. Those about a lost database of the runtime are kept in the program's,
 * because a container without a volume loses the runtime's at every start.
 */
import type { Match } from "../../model/sink-event.ts"
import { notesUnder } from "./notes.ts"
import type { Session } from "./session.ts"

/** The first and last block in which an action has applied a monitor's matches. */
export interface AppliedBlocks {
  readonly monitor: string
  readonly network: string
  readonly oldest: number
  readonly newest: number
}

/** What an action had applied when a new database of the runtime first met it. It waits for its network's start. */
export interface AppliedNote extends AppliedBlocks {
  readonly kind: "applied"
  readonly action: string
  /** The id of that database. */
  readonly database: number
}

/** Blocks whose matches an action may lack. It waits for an operator. */
export interface SkippedNote {
  readonly kind: "skipped"
  readonly action: string
  readonly monitor: string
  readonly network: string
  readonly from: number
  readonly to: number
}

/** Blocks whose matches 0.10.0 stored while it took the action for dropped. The runtime's own database keeps this note. */
export interface MissedNote extends Omit<SkippedNote, "kind"> {
  readonly kind: "missed"
}

/** The block from which a monitor may not have reached an action. The runtime's own database keeps this note too. */
export interface CutOffNote extends Omit<SkippedNote, "kind" | "to"> {
  readonly kind: "cut off"
}

export type LossNote = AppliedNote | SkippedNote | MissedNote | CutOffNote

/**
 * How many blocks before a loss are in doubt too, because deliveries run out of order and reorgs go unseen. An action that
 * is cut off at block 500 is compared from block 372.
 */
export const MARGIN_BLOCKS = 128

export const lossNotes = notesUnder<LossNote>("lost runtime ")

const PAGE = 1_000

/** Reads all that an action has applied. Records of payments, and matches whose event has no block, are left out. */
export const readAppliedBlocks = async (session: Session, action: string): Promise<ReadonlyArray<AppliedBlocks>> => {
  const found = new Map<string, AppliedBlocks>()
  for (let after: string | undefined = ""; after !== undefined;) {
    const rows: ReadonlyArray<{ readonly key: string; readonly payload: string | null }> = await session.all(
      `select match_id as "key", payload from blockwatcher_applied_matches
        where action = ? and match_id > ? order by match_id limit ${PAGE}`,
      [action, after],
    )
    for (const { payload } of rows) {
      const { monitor, network, event } = JSON.parse(payload ?? "{}") as Match<
        { block?: { number?: unknown } } | undefined
      >
      const block = event?.block?.number
      if (typeof block !== "number") continue
      const key = JSON.stringify([monitor, network])
      const { oldest = block, newest = block } = found.get(key) ?? {}
      found.set(key, { monitor, network, oldest: Math.min(oldest, block), newest: Math.max(newest, block) })
    }
    after = rows[PAGE - 1]?.key
  }
  return [...found.values()]
}
