import { Clock, Effect, Latch } from "effect"
import { backoff, type SourceRefused } from "../../../../../core/plugin/index.ts"
import type { HeadPace } from "../head/pace.ts"
import type { Chain } from "../../reading/chain.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { Nodes, RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import { askNodes, type Ballot, collectBallots } from "./ballots.ts"
import type { HashWindow } from "./hash-window.ts"
import { describeDispute, type Dispute, Majority } from "./majority.ts"

/** How often the other nodes are compared with the polled one while the head moves. The shorter time applies. */
const SURVEY = { ms: 5000, polls: 50 } as const

/** The wait before a disputed vote is repeated, as a fraction of the survey interval. It doubles, up to two intervals. */
const FIRST_REPEAT = 0.04

/** Nodes see a reorg at different times, so a dispute is reported only after this fraction of the interval. */
const REPORTED_AFTER = 0.5

/** The result of a vote. */
export interface VoteResult {
  /** The nodes whose fork replaces emitted blocks; empty if those blocks are still canonical. */
  readonly replacing: ReadonlyArray<RpcNode>
  /** A node that contradicted emitted blocks at first, and then did not. */
  readonly wavering: RpcNode | undefined
}

/** Compares the nodes of a network with each other, and keeps those on another fork from being read. */
export class Agreement {
  readonly #chain: Chain
  readonly #nodes: Nodes
  readonly #known: HashWindow
  readonly #pace: HeadPace
  readonly #majority: Majority
  readonly #intervalMs: number
  readonly #due = Latch.makeUnsafe(false)
  readonly #disputed = Latch.makeUnsafe(false)
  #polled: { readonly by: RpcNode; readonly latest: Header } | null = null
  #disputedSince: number | null = null
  #error: string | null = null

  constructor(chain: Chain, known: HashWindow, pace: HeadPace, pollMs: number) {
    this.#chain = chain
    this.#nodes = chain.nodes
    this.#known = known
    this.#pace = pace
    this.#majority = new Majority(known)
    this.#intervalMs = Math.min(SURVEY.ms, SURVEY.polls * pollMs)
  }

  /** Completes when a vote is needed. */
  get due(): Effect.Effect<void> {
    return this.#due.await
  }

  get isDue(): boolean {
    return this.#due.isOpen()
  }

  /** Describes a lasting dispute; null if there is none. */
  get error(): string | null {
    return this.#error
  }

  /** Notes the head that a poll found, for the next survey. */
  polled(by: RpcNode, latest: Header): void {
    this.#polled = { by, latest }
  }

  /** Asks all nodes, and excludes those that lose until a later vote. */
  readonly vote: Effect.Effect<VoteResult, RpcFailure | SourceRefused> = Effect.gen({ self: this }, function* () {
    this.#due.closeUnsafe()
    const disputed = this.#majority.disputes.map(({ height }) => height)
    const { first, final } = yield* collectBallots(this.#chain, this.#known, disputed)
    const now = yield* Clock.currentTimeMillis
    const replacing = this.#majority.count(final, now, this.#pace.suspiciousMs)
    yield* this.#apply(this.#majority.disputes, now)
    const wavering = first.find(
      (before) =>
        this.#contradicts(before) && final.some((after) => after.node === before.node && !this.#contradicts(after)),
    )
    return { replacing, wavering: wavering?.node }
  })

  /** Calls for a vote when the nodes differ. Runs next to the poll loop, so that a slow node delays no block. */
  readonly watch: Effect.Effect<never> = Effect.gen({ self: this }, function* () {
    if (this.#nodes.list.length === 1) return yield* Effect.never
    let agreedOn = ""
    for (;;) {
      yield* Effect.timeoutOption(this.#disputed.await, this.#intervalMs)
      for (let votes = 1; this.#disputed.isOpen(); votes++) {
        yield* Effect.sleep(backoff(FIRST_REPEAT, 2, votes) * this.#intervalMs)
        this.#due.openUnsafe()
      }
      const polled = this.#polled
      if (polled !== null && polled.latest.hash !== agreedOn && (yield* this.#survey(polled.by, polled.latest)))
        agreedOn = polled.latest.hash
    }
  })

  /** One request to each node but the polled one, whose blocks are known. Returns whether all of them could be compared. */
  readonly #survey = Effect.fnUntraced(function* (this: Agreement, by: RpcNode, head: Header) {
    const compare = Effect.fnUntraced({ self: this }, function* (node: RpcNode) {
      // A node that lags is compared at an emitted block that it had last time.
      const lower = node.head < head.number ? this.#known.atOrBefore(node.head) : undefined
      const heights = lower === undefined ? [head.number] : [head.number, lower.primary]
      const [ballot] = yield* askNodes(this.#chain, [node], heights)
      if (ballot === undefined) return false
      const { hashes, latest } = ballot
      const differs =
        this.#contradicts(ballot) ||
        (hashes.get(head.number) ?? head.hash) !== head.hash ||
        (this.#known.hashOf(latest.number) ?? latest.hash) !== latest.hash
      if (differs) this.#due.openUnsafe()
      return !differs && hashes.size > 0
    })
    const compared = yield* Effect.forEach(
      this.#nodes.list.filter((node) => node !== by),
      (node) => Effect.timeoutOrElse(compare(node), { duration: SURVEY.ms, orElse: () => Effect.succeed(false) }),
      { concurrency: "unbounded" },
    )
    return compared.every(Boolean)
  })

  #contradicts({ hashes }: Ballot): boolean {
    return [...hashes].some(([height, hash]) => (this.#known.hashOf(height) ?? hash) !== hash)
  }

  readonly #apply = Effect.fnUntraced(function* (this: Agreement, disputes: ReadonlyArray<Dispute>, now: number) {
    for (const node of this.#nodes.list)
      yield* this.#nodes.setForked(
        node,
        disputes.some(({ other }) => other.nodes.includes(node)),
      )
    if (disputes.length === 0) {
      if (this.#error !== null) yield* Effect.logInfo("the nodes agree again")
      this.#disputed.closeUnsafe()
      this.#disputedSince = this.#error = null
      return
    }
    this.#disputed.openUnsafe()
    this.#disputedSince ??= now
    if (now - this.#disputedSince < REPORTED_AFTER * this.#intervalMs) return
    const error = disputes.map(describeDispute).join("; ")
    if (error !== this.#error) yield* Effect.logWarning(error)
    this.#error = error
  })
}
