import { type Finding, formatCount } from "../../../../core/plugin/index.ts"

/** With this many deferred events and samples, a monitor has fallen behind. */
const BEHIND = 10_000

/** A warning begins with the first number and ends below the second, so that it does not flicker. */
const [WARN_FROM, WARN_UNTIL] = [BEHIND / 2, BEHIND * 0.4]

interface Lag {
  /** The number of events and samples that wait. */
  readonly size: number
  readonly oldestBlock: number
  /** Whether that block is more than `journal_depth` blocks old. */
  readonly isOld: boolean
  readonly readsPeers: boolean
  readonly readsFunctions: boolean
}

export type LagFinding = Pick<Finding, "level" | "problem">

export const NO_LAG: LagFinding = { level: "warning", problem: null }

/** What a monitor says about its deferrals. A long wait for another network can be normal, and `PeerWaits` judges it. */
export const lagFinding = (
  { size, oldestBlock, isOld, readsPeers, readsFunctions }: Lag,
  shown: LagFinding,
): LagFinding => {
  const advice = readsPeers
    ? "check the nodes and confirmations of the other networks that it reads, narrow its selector or raise its every"
    : readsFunctions
      ? "make its functions faster, narrow its selector or predicate, or raise its every"
      : "add a node that answers them to urls"
  const waiting = `${formatCount(size)} events and samples wait for their reads, the oldest in block ${oldestBlock}; they are stored, and their matches will arrive late; ${advice}`
  if (size >= BEHIND || (isOld && !readsPeers)) return { level: "error", problem: `it has fallen behind: ${waiting}` }
  return size >= (shown.problem === null ? WARN_FROM : WARN_UNTIL) ? { level: "warning", problem: waiting } : NO_LAG
}
