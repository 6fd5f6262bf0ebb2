import { counted, type Finding } from "../../../../../core/plugin/index.ts"

/** With this many deferred events and samples, a monitor has fallen behind. */
const BEHIND = 10_000

/**
 * How many waiting events and samples begin a warning, and below how many it ends. They differ so that the warning does
 * not flicker.
 */
const WARN_FROM = BEHIND / 2
const WARN_UNTIL = BEHIND * 0.4

/**
 * How long a deferred block may wait before it counts as overdue. Every event of a plugin's function waits for a
 * moment, which is worth no warning.
 */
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

/** How long a monitor's oldest deferral may wait before the monitor has a warning, and before it has an error. */
const LONG_WAIT_MS = 60_000
const TOO_LONG_MS = 15 * 60_000

/** Notes about once a second how far the network is, to tell how long a block has waited. */
export class WaitingTimes {
  readonly #marks: Array<{ readonly block: number; readonly at: number }> = []

  msOf(oldest: number, emitted: number, now: number): number {
    const marks = this.#marks
    const last = marks.at(-1)
    const isDue = last === undefined || (emitted > last.block && now - last.at >= 1000)
    if (isDue) marks.push({ block: emitted, at: now })
    // Of the marks that are too old, the last says enough.
    while (marks.length > 0 && (marks[0]!.block < oldest || now - (marks[1]?.at ?? now) >= TOO_LONG_MS)) marks.shift()
    return now - (marks[0]?.at ?? now)
  }
}

interface Lag {
  /** The number of events and samples that wait. */
  readonly size: number
  readonly oldestBlock: number
  /** How long the oldest deferred block has waited in this run. */
  readonly waitedMs: number
  /** Whether the oldest deferred block is more than `journal_depth` blocks old. */
  readonly isOld: boolean
  /** Whether the oldest deferred block is overdue, and holds the clock of an `absence` gate. */
  readonly delaysAbsence: boolean
  readonly readsPeers: boolean
  readonly readsFunctions: boolean
}

export type LagFinding = Pick<Finding, "level" | "problem">

export const NO_LAG: LagFinding = { level: "warning", problem: null }

/**
 * Returns the warning or error that a monitor shows for its waiting deferrals. A long wait for another network can be
 * normal, so `PeerWaits` judges that.
 */
export const lagFinding = (
  { size, oldestBlock, waitedMs, isOld, delaysAbsence, readsPeers, readsFunctions }: Lag,
  shown: LagFinding,
): LagFinding => {
  const advice = readsPeers
    ? "check the nodes and confirmations of the other networks that it reads, narrow its selector or raise its every"
    : readsFunctions
      ? "make its functions faster, narrow its selector or predicate, or raise its every"
      : "add a node that answers them to urls"
  const waiting = `${counted(size, "event or sample waits for its", "events and samples wait for their")} reads, the oldest in block ${oldestBlock}; they are stored, and their matches will arrive late; ${advice}`
  if (size >= BEHIND || ((isOld || waitedMs >= TOO_LONG_MS) && !readsPeers))
    return { level: "error", problem: `it has fallen behind: ${waiting}` }
  if (delaysAbsence) {
    const problem = `it is behind: its absence gate waits for the reads of block ${oldestBlock}, so its alerts will arrive late; ${advice}`
    return { level: "warning", problem }
  }
  const isShown = shown.problem !== null
  const isLong = !readsPeers && waitedMs >= (isShown ? LONG_WAIT_MS / 2 : LONG_WAIT_MS)
  return isLong || size >= (isShown ? WARN_UNTIL : WARN_FROM) ? { level: "warning", problem: waiting } : NO_LAG
}
