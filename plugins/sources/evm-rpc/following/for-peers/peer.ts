import { Clock, Effect, Result, Semaphore } from "effect"
import type { Config } from "../../config.ts"
import { Confirmations } from "../head/confirmations.ts"
import { chainChanged, fetchLatestHeader, lacks } from "../../reading/block-reads.ts"
import type { Chain, Reading } from "../../reading/chain.ts"
import { servedHeader } from "../../reading/details/retries.ts"
import { blockOfHeight } from "../../reading/gaps.ts"
import type { Peer, PeerFailure } from "../../reading/state/peers.ts"
import { readAtDistances, readState } from "../../reading/state/reader.ts"
import { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import {
  allUnread,
  isComputed,
  isDirect,
  joinStates,
  type StateAnswers,
  type StateRequest,
} from "../../selectors/reads/request.ts"
import type { Header } from "../../wire/header.ts"
import { BlockSearch, type Bracket, type TimedHeader } from "./block-search.ts"

/**
 * How long a request to the other network may take. It exceeds a node's timeout, so that a hanging node is
 * deprioritised first.
 */
const TIMEOUT_S = 40

/** The reads of several monitors share a search for this long. */
const SHARE_MS = 5000
const KEPT_BRACKETS = 64

const tooSlow = () =>
  new RpcFailure({
    kind: "overload",
    reason: `no answer within ${TIMEOUT_S} s: its nodes are slow, or it needs all of its requests to catch up`,
  })

const inTime = <A>(read: Reading<A>): Reading<A> =>
  Effect.timeoutOrElse(read, { duration: TIMEOUT_S * 1000, orElse: tooSlow })

const timed = (header: Header): Effect.Effect<TimedHeader, RpcFailure> =>
  header.timestamp === null
    ? Effect.fail(
        new RpcFailure({ kind: "malformed", reason: `its nodes give no timestamp for block ${header.number}` }),
      )
    : Effect.succeed({ ...header, timestamp: header.timestamp })

/**
 * Answers the reads of other networks. It asks the nodes which blocks are confirmed, and not the network's run. So two
 * networks can read each other, and neither waits for the other's sinks.
 */
export class ChainPeer implements Peer {
  readonly _tag = "EvmPeer"
  readonly #chain: Chain
  readonly #pollMs: number
  readonly #confirmations: Confirmations
  readonly #search = new BlockSearch()
  /** Runs polls and searches one at a time, because each saves requests for those that wait behind it. */
  readonly #mutex = Semaphore.makeUnsafe(1)
  /** The last poll, with the newest block. */
  #polled: { readonly at: number; readonly result: Result.Result<TimedHeader, PeerFailure> } | null = null
  #confirmed: TimedHeader | null = null
  #found: Array<Bracket & { readonly at: number }> = []

  constructor(chain: Chain, config: Config) {
    this.#chain = chain
    this.#pollMs = config.poll_interval_ms
    this.#confirmations = new Confirmations(config.confirmations, chain.nodes, [], () => Effect.void)
  }

  confirms(time: number): Effect.Effect<void, PeerFailure> {
    return Effect.asVoid(this.#mutex.withPermit(this.#confirmedAfter(time)))
  }

  readonly readAt = Effect.fnUntraced(function* (
    this: ChainPeer,
    time: number,
    requests: ReadonlyArray<StateRequest>,
  ): Effect.fn.Return<StateAnswers, PeerFailure> {
    const { nodes, functions } = this.#chain
    const found = yield* this.#mutex.withPermit(this.#find(time))
    if ("lacks" in found) {
      const reason = `its nodes lack block ${found.lacks}`
      return allUnread(requests, { isGone: false, isTemporary: true, exceedsLimits: false, reason })
    }
    const { block } = found
    if (block === null) return { answers: new Map(requests.map(({ key }) => [key, null])), unread: new Map() }
    const state = joinStates([
      yield* readState(nodes, block, requests.filter(isDirect)),
      yield* readAtDistances(nodes, block, requests.filter(isComputed), (at, some) => functions.run(at, some)),
    ])
    // An outage or a reorg must not use up the attempts of a read.
    if (state.unread.size > 0) yield* Effect.tapError(servedHeader(nodes, block), () => this.#forget)
    return state
  })

  readLatest(requests: ReadonlyArray<StateRequest>): Effect.Effect<StateAnswers, PeerFailure> {
    const { nodes } = this.#chain
    return Effect.flatMap(nodes.use(fetchLatestHeader), (latest) => readState(nodes, latest, requests))
  }

  readonly #forget = Effect.sync(() => {
    this.#confirmed = null
    this.#found = []
  })

  readonly #confirmedAfter = Effect.fnUntraced(function* (
    this: ChainPeer,
    time: number,
  ): Effect.fn.Return<TimedHeader, PeerFailure> {
    if (this.#confirmed !== null && this.#confirmed.timestamp > time) return this.#confirmed
    if (this.#polled === null || Math.abs((yield* Clock.currentTimeMillis) - this.#polled.at) >= this.#pollMs) {
      const result = yield* Effect.result(inTime(this.#poll()))
      this.#polled = { at: yield* Clock.currentTimeMillis, result }
    }
    const latest = yield* Effect.fromResult(this.#polled.result)
    const confirmed = this.#confirmed
    if (confirmed !== null && confirmed.timestamp > time) return confirmed
    return yield* Effect.fail({ _tag: "Unconfirmed", isMined: latest.timestamp > time, pollMs: this.#pollMs } as const)
  })

  /** Sets `#confirmed`, and returns the newest block. */
  readonly #poll = Effect.fnUntraced(function* (this: ChainPeer) {
    const head = yield* this.#chain.tagged(this.#confirmations.tags)
    const number = yield* this.#confirmations.newest(head)
    const { error } = this.#confirmations
    if (error !== null) return yield* new RpcFailure({ kind: "unsupported", reason: error })
    const known = [head.latest, ...head.others, this.#confirmed].find((header) => header?.number === number)
    this.#confirmed = number < 0 ? null : yield* timed(known ?? (yield* this.#chain.headers(number, number))[0]!)
    return yield* timed(head.latest)
  })

  readonly #find = Effect.fnUntraced(function* (
    this: ChainPeer,
    time: number,
  ): Effect.fn.Return<Bracket | { readonly lacks: number }, PeerFailure> {
    const now = yield* Clock.currentTimeMillis
    this.#found = this.#found.filter(({ at }) => Math.abs(now - at) < SHARE_MS).slice(-KEPT_BRACKETS)
    const shared = this.#found.find(({ block, next }) => (block?.timestamp ?? -1) <= time && time < next.timestamp)
    if (shared !== undefined) return shared
    const later = yield* this.#confirmedAfter(time)
    const found = yield* this.#search
      .find(time, later, (number) => inTime(this.#pair(number, later)))
      .pipe(
        Effect.flatMap((result) => (result === null ? chainChanged("it was reorganised") : Effect.succeed(result))),
        Effect.tapError(() => this.#forget),
      )
    if (!("lacks" in found)) this.#found.push({ ...found, at: now })
    return found
  })

  /**
   * Reads a block and its child from one node. A block counts as too old only if every node says so; any other failure
   * is one of the network.
   */
  readonly #pair = Effect.fnUntraced(function* (this: ChainPeer, number: number, later: Header) {
    const { nodes, headersOn } = this.#chain
    const lacking = new Map<RpcNode, TimedHeader | null>()
    const ask = Effect.fnUntraced(function* (node: RpcNode) {
      const { latest, headers } = yield* headersOn(node, [number, number + 1])
      if (latest.number < later.number) return yield* lacks(node, later.number)
      const [block, next] = yield* Effect.forEach(headers, (header) =>
        header === null ? Effect.succeed(null) : timed(header),
      )
      if (block && next) return [yield* Effect.flatMap(blockOfHeight(node, block), timed), next] as const
      lacking.set(node, next ?? null)
      return yield* lacks(node, number)
    })
    return yield* Effect.catchIf(
      nodes.use(ask, { from: number }),
      () => nodes.list.every((node) => lacking.has(node)),
      () => Effect.succeed([null, lacking.values().find((next) => next !== null) ?? null] as const),
    )
  })
}
