import { type Finding, formatCount } from "../../../../core/plugin/index.ts"

/** With this many deferred events and samples, a monitor has fallen behind. */
const BEHIND = 10_000

/** A warning begins with the first number and ends below the second, so that it does not flicker. */
const [WARN_FROM, WARN_UNTIL] = [BEHIND / 2, BEHIND * 0.4]

/** Every event of a function waits for a moment, which is worth no warning. */
const OVERDUE_MS = 5000

/** The block that the network had reached between one and two `OVERDUE_MS` ago; −1 at first. */
export class OverdueBlock {
  #block = -1
  #next = { block: -1, since: -Infinity }

  at(now: number, emitted: number): number {
    if (now - this.#next.since >= OVERDUE_MS) {
      this.#block = this.#next.block
      this.#next = { block: emitted, since: now }
    }
    return this.#block
  }
}

interface Lag {
  /** The number of events and samples that wait. */
  readonly size: number
  readonly oldestBlock: number
  /** Whether that block is more than `journal_depth` blocks old. */
  readonly isOld: boolean
  /** Whether that block is overdue, and holds the clock of an `absence` gate. */
  readonly delaysAbsence: boolean
  readonly readsPeers: boolean
  readonly readsFunctions: boolean
}

export type LagFinding = Pick<Finding, "level" | "problem">

export const NO_LAG: LagFinding = { level: "warning", problem: null }

/** What a monitor says about its deferrals. A long wait for another network can be normal, and `PeerWaits` judges it. */
export const lagFinding = (
  { size, oldestBlock, isOld, delaysAbsence, readsPeers, readsFunctions }: Lag,
  shown: LagFinding,
): LagFinding => {
  const advice = readsPeers
    ? "check the nodes and confirmations of the other networks that it reads, narrow its selector or raise its every"
    : readsFunctions
      ? "make its functions faster, narrow its selector or predicate, or raise its every"
      : "add a node that answers them to urls"
  const waiting = `${formatCount(size)} events and samples wait for their reads, the oldest in block ${oldestBlock}; they are stored, and their matches will arrive late; ${advice}`
  if (size >= BEHIND || (isOld && !readsPeers)) return { level: "error", problem: `it has fallen behind: ${waiting}` }
  if (delaysAbsence) {
    const problem = `it is behind: its absence gate waits for the reads of block ${oldestBlock}, so its alerts will arrive late; ${advice}`
    return { level: "warning", problem }
  }
  return size >= (shown.problem === null ? WARN_FROM : WARN_UNTIL) ? { level: "warning", problem: waiting } : NO_LAG
}
