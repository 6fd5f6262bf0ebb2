/*
 * Work alone cannot choose between nodes, because an outdated one accepts blocks that the others refuse.
 *
 * A node votes for the blocks of its chain. It votes against a block if it has another in its place, or holds its branch
 * invalid. A node that only lags does not vote. A block that has lost stays out until another node takes it up.
 */
import { Effect, Semaphore } from "effect"
import type { Anchor } from "../../../core/plugin/index.ts"
import { type Nodes, RpcFailure, type RpcNode } from "../../shared/json-rpc/index.ts"
import { Branches, type Tip } from "./branches.ts"

/**
 * The number of polls for which comparisons are reused. They expire because a node can find a block invalid while no
 * tip changes.
 */
const KEPT_POLLS = 12

/**
 * The number of polls in which nodes must differ before that is reported, because they see a reorg at
 * different times.
 */
const REPORTED_AFTER = 3

/** Healthy nodes differ by up to this many blocks. */
const USUAL_LAG = 2

/** A disagreement about the first block of a branch: which nodes have that block, and which vote against it. */
interface Dispute {
  readonly block: Anchor
  readonly holders: ReadonlyArray<Tip>
  readonly against: ReadonlyArray<Tip>
  /** Those of `against` that hold the branch invalid. */
  readonly refusers: ReadonlyArray<Tip>
}

/** The result of the nodes' vote on which branch to follow. */
export interface TipVoteResult {
  /** The tips that may be followed, in the given order; at least one. */
  readonly standing: ReadonlyArray<Tip>
  readonly disagreement: string | null
  /** The first emitted block that has lost the vote. */
  readonly orphanedFrom: number | undefined
}

const names = (tips: ReadonlyArray<Tip>): string => tips.map(({ node }) => node.client.label).join(" and ")

const describe = ({ block, holders, against, refusers }: Dispute, hasLost: boolean): string => {
  const others = against.filter((tip) => !refusers.includes(tip))
  const objections = [
    ...(refusers.length > 0 ? [`its branch is invalid at ${names(refusers)}`] : []),
    ...(others.length > 0 ? [`another block is in its place at ${names(others)}`] : []),
  ]
  const lead = holders.length - against.length
  const rule =
    lead === 0
      ? "There is no majority"
      : hasLost || lead > 0
        ? "The majority is followed"
        : "The majority is behind, and is followed if it advances"
  return (
    `the nodes disagree: block ${block.primary} is ${block.hash} at ${names(holders)}, but ${objections.join(", and ")}. ` +
    `${rule}${hasLost ? "; that branch is not read" : ""}. Upgrade or resync the node that is wrong, or remove it from urls`
  )
}

export class Vote {
  readonly #nodes: Nodes
  readonly #lock = Semaphore.makeUnsafe(1)
  readonly #outvoted = new Map<RpcNode, Dispute>()
  /** The heights that nodes had when they began to object. */
  readonly #objectedAt = new Map<RpcNode, number>()
  #branches = new Branches()
  #compared = { tips: "", polls: 0 }
  #disputedPolls = 0
  /** The newest block that the network has emitted. */
  emitted: Anchor | undefined

  constructor(nodes: Nodes) {
    this.#nodes = nodes
  }

  /**
   * Counts the votes on these tips, and marks the nodes that lose as forked. It asks nothing while all tips are the
   * same.
   */
  count(tips: ReadonlyArray<Tip>): Effect.Effect<TipVoteResult, RpcFailure> {
    return Effect.catchTag(this.#lock.withPermit(this.#count(tips)), "Unshown", ({ tip, failure }) =>
      tips.length === 1 ? Effect.fail(failure) : this.count(tips.filter((other) => other !== tip)),
    )
  }

  readonly #count = Effect.fnUntraced(function* (this: Vote, tips: ReadonlyArray<Tip>) {
    const key = tips.map(({ bestblockhash }) => bestblockhash).join()
    if (key !== this.#compared.tips || ++this.#compared.polls >= KEPT_POLLS)
      [this.#branches, this.#compared] = [new Branches(), { tips: key, polls: 0 }]
    yield* this.#readmit(tips)
    const open: Array<Dispute> = []
    for (const tip of tips) {
      // An outvoted chain can lose at an earlier block too, because nodes take an invalid branch back block by block.
      const lostAt = this.#outvoted.get(tip.node)?.block.primary ?? Infinity
      const voters = tips.filter((one) => one === tip || !this.#outvoted.has(one.node))
      for (const dispute of yield* this.#disputesOf(tip, voters)) {
        if (dispute.block.primary >= lostAt) break
        if (yield* this.#loses(dispute)) {
          for (const { node } of dispute.holders) this.#outvoted.set(node, dispute)
          break
        }
        open.push(dispute)
      }
    }
    for (const node of this.#nodes.list) yield* this.#nodes.setForked(node, this.#outvoted.has(node))
    if (open.length === 0) this.#objectedAt.clear()

    const lost = tips.flatMap(({ node }) => this.#outvoted.get(node) ?? [])
    const shown = lost.length > 0 ? lost : open.slice(0, 1)
    const text = [...new Set(shown.map((dispute) => describe(dispute, lost.length > 0)))].join("; ")
    const standing = this.#standing(tips)
    if (standing.length === 0) return yield* new RpcFailure({ kind: "missing", reason: text })
    this.#disputedPolls = shown.length === 0 ? 0 : this.#disputedPolls + 1
    const isReported = this.#disputedPolls >= REPORTED_AFTER || shown.some(({ refusers }) => refusers.length > 0)
    return { standing, disagreement: isReported ? text : null, orphanedFrom: yield* this.#orphanedFrom(tips) }
  })

  #standing(tips: ReadonlyArray<Tip>): ReadonlyArray<Tip> {
    return tips.filter(({ node }) => !this.#outvoted.has(node))
  }

  #holdersOf(block: Anchor, tips: ReadonlyArray<Tip>) {
    return Effect.filter(tips, (tip) => this.#branches.has(tip, block))
  }

  /**
   * Gives an outvoted node its vote back once it has left the block that lost, or another node has taken that block up.
   */
  readonly #readmit = Effect.fnUntraced(function* (this: Vote, tips: ReadonlyArray<Tip>) {
    for (const tip of tips) {
      const lost = this.#outvoted.get(tip.node)
      if (lost === undefined) continue
      const holders = yield* this.#holdersOf(lost.block, tips)
      if (!holders.includes(tip) || this.#standing(holders).length > 0) this.#outvoted.delete(tip.node)
    }
  })

  /** The blocks of a chain that other nodes object to, oldest first. */
  readonly #disputesOf = Effect.fnUntraced(function* (this: Vote, tip: Tip, voters: ReadonlyArray<Tip>) {
    const objections: Array<{ voter: Tip; block: Anchor; instead: string | null; refuses: boolean }> = []
    for (const voter of voters) {
      const block = yield* this.#branches.firstOwn(tip, voter)
      if (block === null) continue
      const instead = yield* this.#branches.hashAt(voter, block.primary)
      const refuses = yield* this.#branches.isInvalidAt(voter.node, tip, block.primary)
      if (refuses || instead !== null) objections.push({ voter, block, instead, refuses })
    }
    const disputes: Array<Dispute> = []
    for (const { block, instead } of objections.toSorted((a, b) => a.block.primary - b.block.primary)) {
      const allies = objections.filter((one) =>
        one.refuses ? one.block.primary <= block.primary : one.instead === instead,
      )
      disputes.push({
        block,
        holders: yield* this.#holdersOf(block, voters),
        against: allies.map(({ voter }) => voter),
        refusers: allies.filter(({ refuses }) => refuses).map(({ voter }) => voter),
      })
    }
    return disputes
  })

  readonly #loses = Effect.fnUntraced(function* (this: Vote, { block, holders, against, refusers }: Dispute) {
    for (const { node, blocks } of against) if (!this.#objectedAt.has(node)) this.#objectedAt.set(node, blocks)
    if (against.length < holders.length) return false
    // Either side of a tie may be broken, so it neither credits nor retracts a branch that is called invalid.
    if (against.length === holders.length) return refusers.length > 0 && !(yield* this.#wasEmitted(block, holders))
    // Nodes that have stopped on a stale fork must not retract the live chain.
    const isLive = ({ node, blocks }: Tip) =>
      blocks >= (this.emitted?.primary ?? 0) - USUAL_LAG || blocks > this.#objectedAt.get(node)!
    return refusers.length > 0 || against.some(isLive)
  })

  readonly #wasEmitted = Effect.fnUntraced(function* (this: Vote, block: Anchor, holders: ReadonlyArray<Tip>) {
    const { emitted } = this
    if (emitted === undefined || emitted.primary < block.primary) return false
    return (yield* this.#holdersOf(emitted, holders)).length > 0
  })

  readonly #orphanedFrom = Effect.fnUntraced(function* (this: Vote, tips: ReadonlyArray<Tip>) {
    for (const tip of tips) {
      const lost = this.#outvoted.get(tip.node)
      if (lost !== undefined && (yield* this.#wasEmitted(lost.block, [tip]))) return lost.block.primary
    }
    return undefined
  })
}
