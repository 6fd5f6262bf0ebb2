import type { RpcNode } from "../../rpc/nodes.ts"
import type { Ballot } from "./ballots.ts"
import type { HashWindow } from "./hash-window.ts"

/** The nodes that have the same block at one height. */
interface Side {
  readonly hash: string
  readonly nodes: ReadonlyArray<RpcNode>
  /** The highest block that one of them showed; -1 if none of them answered this time. */
  readonly reach: number
}

/** Nodes that have another block than those that are followed. */
export interface Dispute {
  readonly height: number
  readonly followed: Side
  readonly other: Side
}

interface Voter extends Pick<Ballot, "node" | "hashes"> {
  readonly reach: number
}

const names = ({ nodes }: Side): string => nodes.map(({ client }) => client.label).join(" and ")

/** Says which nodes differ, which are followed, and what to do. */
export const describeDispute = ({ height, followed, other }: Dispute): string => {
  const blocks = `block ${height} is ${other.hash} at ${names(other)} and ${followed.hash} at ${names(followed)}`
  if (followed.nodes.length < other.nodes.length)
    return `the nodes disagree: ${blocks}. ${names(other)} are only at block ${other.reach}, and are followed if they advance. Remove the nodes that are wrong from urls`
  return followed.nodes.length > other.nodes.length
    ? `the nodes disagree: ${blocks}. The majority is followed; ${names(other)} is on another fork and is not used. ` +
        "Upgrade or resync the node that is wrong, or remove it from urls"
    : `the nodes disagree and the vote is a tie: ${blocks}. The network stays on the fork of ${names(followed)}. ` +
        "Remove the node that is wrong from urls, or add another one to break the tie"
}

/** Healthy nodes differ by up to this many blocks. */
const USUAL_LAG = 2

/** The emitted fork during a tie. */
interface Tie {
  /** The highest block that it had when the tie began. */
  readonly reach: number
  readonly hasGrown: boolean
  /** Since when the other fork has been longer. */
  readonly shorterSince: number | null
}

/**
 * Decides which fork to follow: at each height, that of most nodes that have the height. A tie keeps the emitted fork,
 * unless that is the shorter one and never grows: then its node has stopped on an orphaned block. Where nothing was
 * emitted yet, a tie goes to the longer fork.
 */
export class Majority {
  readonly #known: HashWindow
  #disputes: ReadonlyArray<Dispute> = []
  #tie: Tie | null = null

  constructor(known: HashWindow) {
    this.#known = known
  }

  /** The disputes of the last count. */
  get disputes(): ReadonlyArray<Dispute> {
    return this.#disputes
  }

  /**
   * Counts ballots. Returns the nodes whose fork replaces emitted blocks; none if those blocks are still canonical.
   *
   * @param stallMs how long a fork may go without a new block before it counts as orphaned
   */
  count(ballots: ReadonlyArray<Ballot>, now: number, stallMs: number): ReadonlyArray<RpcNode> {
    let voters = [...ballots.map(voterOf), ...this.#absent(ballots)]
    const heights = [...new Set(voters.flatMap(({ hashes }) => [...hashes.keys()]))].toSorted((a, b) => a - b)
    const disputes: Array<Dispute> = []
    let replacing: ReadonlyArray<RpcNode> = []
    for (const height of heights) {
      const emitted = this.#known.hashOf(height)
      const sides = this.#sidesAt(height, voters)
      const ours = sides.find(({ hash }) => hash === emitted)
      const rival = sides.find((side) => side !== ours)
      if (rival === undefined) continue
      const followed = ours === undefined || this.#beats(rival, ours, now, stallMs) ? rival : ours
      const others = sides.filter((side) => side !== followed)
      disputes.push(...others.map((other) => ({ height, followed, other })))
      voters = voters.filter(({ node }) => !others.some(({ nodes }) => nodes.includes(node)))
      if (emitted !== undefined && followed !== ours) {
        replacing = followed.nodes.filter((node) => ballots.some((ballot) => ballot.node === node))
        break
      }
    }
    this.#disputes = disputes
    if (disputes.length === 0) this.#tie = null
    return replacing
  }

  #beats(rival: Side, ours: Side, now: number, stallMs: number): boolean {
    const lead = rival.nodes.length - ours.nodes.length
    if (lead < 0) return false
    if (lead === 0) {
      const { reach = ours.reach, hasGrown = false, shorterSince = null } = this.#tie ?? {}
      const since = rival.reach > ours.reach ? (shorterSince ?? now) : null
      this.#tie = { reach, hasGrown: hasGrown || ours.reach > reach, shorterSince: since }
      return !this.#tie.hasGrown && since !== null && now - since >= stallMs
    }
    // A majority that has stopped before the newest emitted block is on an orphaned fork; one that lags keeps growing.
    const isGrowing = this.#disputes.some(({ other }) => other.hash === rival.hash && other.reach < rival.reach)
    return isGrowing || rival.reach + USUAL_LAG >= Math.min(ours.reach, this.#known.newest!.primary)
  }

  /**
   * The earlier votes of the followed nodes that did not answer this time. They still count, so that an outage does not
   * let the minority win.
   */
  #absent(ballots: ReadonlyArray<Ballot>): ReadonlyArray<Voter> {
    const votes = this.#disputes.flatMap(({ height, followed: { nodes, hash } }) =>
      nodes.map((node) => ({ node, height, hash })),
    )
    return [...Map.groupBy(votes, ({ node }) => node)]
      .filter(([node]) => !ballots.some((ballot) => ballot.node === node))
      .map(([node, own]) => ({ node, hashes: new Map(own.map(({ height, hash }) => [height, hash])), reach: -1 }))
  }

  /**
   * Groups the voters by their block at a height: the largest side first, then the longest, then in the order of
   * `urls`.
   */
  #sidesAt(height: number, voters: ReadonlyArray<Voter>): ReadonlyArray<Side> {
    // A pruned node that has a later emitted block vouches for the earlier ones.
    const vouches = ({ hashes }: Voter) =>
      [...hashes].some(([at, hash]) => at > height && this.#known.hashOf(at) === hash)
    const hashOf = (voter: Voter) =>
      voter.hashes.get(height) ?? (vouches(voter) ? this.#known.hashOf(height) : undefined)
    return [...Map.groupBy(voters, hashOf)]
      .flatMap(([hash, group]) =>
        hash === undefined
          ? []
          : [{ hash, nodes: group.map(({ node }) => node), reach: Math.max(...group.map(({ reach }) => reach)) }],
      )
      .toSorted((a, b) => b.nodes.length - a.nodes.length || b.reach - a.reach)
  }
}

/**
 * Turns a ballot into a voter, whose reach is the highest block that the node served by number. The head that a node
 * claims does not count.
 */
const voterOf = ({ node, hashes }: Ballot): Voter => ({ node, hashes, reach: Math.max(-1, ...hashes.keys()) })
