import { Clock, Effect, Result } from "effect"
import { BoundedMap } from "../../../core/base/bounded-map.ts"
import { backoff, type SourceRefused } from "../../../core/plugin/index.ts"
import { waitAfter } from "../../shared/json-rpc/index.ts"
import { mayBeUnsupported, type RpcFailure } from "../evm-rpc/rpc/errors.ts"
import type { Nodes, RpcNode } from "../evm-rpc/rpc/nodes.ts"
import type { PendingAnnouncements } from "./announcements.ts"
import { hashOf, type PendingTransaction, readChanges, readPending, readPool, type Sighting } from "./pending.ts"
import { SilenceWatch } from "./silence.ts"

/** How a node is polled: for the changes of a filter, or for its whole pool. */
type Method = { readonly _tag: "Filter"; readonly id: unknown } | { readonly _tag: "Pool" }

const askPool = (node: RpcNode) =>
  node.client.call({ method: "txpool_content", params: [] }).pipe(
    Effect.flatMap((answer) => node.client.read(() => readPool(answer))),
    Effect.catchIf(mayBeUnsupported, ({ reason }) =>
      node.client.failure(
        "unsupported",
        `the node does not report pending transactions: it offers neither eth_newPendingTransactionFilter nor txpool_content (${reason}); use a node that does, or name a WebSocket in ws_url`,
      ),
    ),
  )

/** Polls each node for pending transactions with the method that it supports. */
class Polls {
  readonly #nodes: Nodes
  readonly #methods = new Map<RpcNode, Method>()

  constructor(nodes: Nodes) {
    this.#nodes = nodes
  }

  /** Returns the transactions since the node's last poll, or its whole pool. */
  readonly ask = Effect.fnUntraced(function* (
    this: Polls,
    node: RpcNode,
  ): Effect.fn.Return<ReadonlyArray<Sighting>, RpcFailure> {
    const known = this.#methods.get(node)
    if (known !== undefined) {
      const sightings = yield* Effect.result(this.#askBy(known, node))
      if (Result.isSuccess(sightings)) return sightings.success
      // A node drops filters that are unused for a while, and all filters when it restarts.
      this.#methods.delete(node)
      if (!mayBeUnsupported(sightings.failure)) return yield* sightings.failure
      yield* this.#nodes.confirmChain(node)
    }
    const pollMethod = yield* this.#open(node)
    const sightings = yield* this.#askBy(pollMethod, node)
    this.#methods.set(node, pollMethod)
    return sightings
  })

  readonly #open = Effect.fnUntraced(function* ({ client }: RpcNode): Effect.fn.Return<Method, RpcFailure> {
    const filter = yield* Effect.result(client.call({ method: "eth_newPendingTransactionFilter", params: [] }))
    if (Result.isSuccess(filter)) return { _tag: "Filter", id: filter.success }
    if (!mayBeUnsupported(filter.failure)) return yield* filter.failure
    return { _tag: "Pool" }
  })

  #askBy(pollMethod: Method, node: RpcNode): Effect.Effect<ReadonlyArray<Sighting>, RpcFailure> {
    const { client } = node
    return pollMethod._tag === "Pool"
      ? askPool(node)
      : client
          .call({ method: "eth_getFilterChanges", params: [pollMethod.id] })
          .pipe(Effect.flatMap((answer) => client.read(() => readChanges(answer))))
  }
}

/** How many hashes of emitted transactions are kept to drop duplicates. */
const REMEMBERED = 200_000

/** How long an announced transaction is retried while no node returns it. */
const PATIENCE_MS = 10_000

/** The first wait between those retries. It doubles, up to the poll interval. */
const FIRST_WAIT_MS = 20

/** Poll intervals between polls while the WebSocket works. These polls find what it omits. */
const INTERVALS_WITH_SOCKET = 10

/** A transaction of which only the hash is known. Times are in ms since 1970. */
interface Awaited {
  readonly since: number
  /** When to fetch it next. */
  readonly at: number
  /** How often a node did not have it yet. */
  readonly misses: number
}

/** Finds new pending transactions, through a subscription and by polling. */
export class PendingFeed {
  readonly silence: SilenceWatch
  readonly #nodes: Nodes
  readonly #announcements: PendingAnnouncements | null
  readonly #pollMs: number
  readonly #polls: Polls
  readonly #seen = new BoundedMap<string, true>(REMEMBERED)
  readonly #awaited = new Map<string, Awaited>()
  /** Transactions that were not emitted yet. They are kept here so that a failed request loses none. */
  readonly #fresh = new Map<string, PendingTransaction>()
  #polledAt = Number.NEGATIVE_INFINITY
  /** No request is sent before this time. */
  #notBefore = 0
  #failures = 0
  #failure: string | null = null

  constructor(nodes: Nodes, announcements: PendingAnnouncements | null, pollMs: number) {
    this.#nodes = nodes
    this.#polls = new Polls(nodes)
    this.#announcements = announcements
    this.#pollMs = pollMs
    this.silence = new SilenceWatch(nodes, pollMs)
  }

  /** The transactions found since the last call. A failed request shows in `error`, and later calls retry it. */
  readonly next: Effect.Effect<ReadonlyArray<PendingTransaction>, SourceRefused> = Effect.gen(
    { self: this },
    function* () {
      const now = yield* Clock.currentTimeMillis
      this.#take(this.#announcements?.take() ?? [], now)
      if (now >= this.#notBefore) {
        const asked = yield* Effect.result(this.#ask(now))
        if (Result.isSuccess(asked)) this.#clearFailure()
        else if (asked.failure._tag === "SourceRefused") return yield* asked.failure
        else yield* this.#recordFailure(asked.failure)
      }
      const found = [...this.#fresh.values()]
      this.#fresh.clear()
      for (const { hash } of found) this.#seen.renew(hash, true)
      if (found.length > 0) this.silence.sawPending()
      return found
    },
  )

  get error(): string | null {
    const reasons = [this.#failure ?? this.silence.error, this.#announcements?.error ?? null].filter(
      (reason) => reason !== null,
    )
    return reasons.length === 0 ? null : reasons.join("; ")
  }

  /** Waits until a request is due or a transaction is announced. */
  readonly wait: Effect.Effect<void> = Effect.gen({ self: this }, function* () {
    const now = yield* Clock.currentTimeMillis
    let at = this.#nextPoll
    for (const awaited of this.#awaited.values()) at = Math.min(at, awaited.at)
    const sleep = Effect.sleep(Math.max(0, Math.max(at, this.#notBefore) - now))
    yield* this.#announcements === null ? sleep : Effect.raceFirst(sleep, this.#announcements.change)
  })

  get longestWaitMs(): number {
    return INTERVALS_WITH_SOCKET * this.#pollMs
  }

  get #nextPoll(): number {
    return this.#polledAt + this.#pollMs * (this.#announcements?.isTrusted === true ? INTERVALS_WITH_SOCKET : 1)
  }

  /** Keeps the new transactions, and returns whether there were any. */
  #take(sightings: ReadonlyArray<Sighting>, now: number): boolean {
    let hasNews = false
    for (const one of sightings) {
      const hash = hashOf(one)
      if (this.#seen.has(hash) || this.#fresh.has(hash)) continue
      if (typeof one !== "string") {
        this.#awaited.delete(hash)
        this.#fresh.set(hash, one)
      } else if (this.#awaited.has(hash)) continue
      else this.#awaited.set(hash, { since: now, at: now, misses: 0 })
      hasNews = true
    }
    return hasNews
  }

  /** Sends the requests that are due. */
  readonly #ask = Effect.fnUntraced(function* (
    this: PendingFeed,
    now: number,
  ): Effect.fn.Return<void, RpcFailure | SourceRefused> {
    const polled = now >= this.#nextPoll ? yield* Effect.result(this.#poll) : Result.void
    const then = yield* Clock.currentTimeMillis
    const due = [...this.#awaited].flatMap(([hash, { at }]) => (at <= then ? [hash] : []))
    if (due.length > 0) yield* this.#nodes.use((node) => this.#fetch(node, due))
    yield* Effect.fromResult(polled)
  })

  /** Polls a node for pending transactions. Nodes need not support that while the subscription works. */
  readonly #poll = Effect.gen({ self: this }, function* () {
    const sightings = yield* this.#nodes
      .use((node) => this.#polls.ask(node))
      .pipe(
        Effect.catchIf(
          (failure) =>
            failure._tag === "RpcFailure" && failure.kind === "unsupported" && this.#announcements?.isDown === false,
          () => Effect.succeed(null),
        ),
      )
    this.#polledAt = yield* Clock.currentTimeMillis
    if (sightings === null) return
    const hasNews = this.#take(sightings, this.#polledAt)
    this.#announcements?.polled(hasNews)
  })

  /** Fetches the transactions of which only the hash is known. */
  readonly #fetch = Effect.fnUntraced(function* (
    this: PendingFeed,
    { client }: RpcNode,
    hashes: ReadonlyArray<string>,
  ): Effect.fn.Return<void, RpcFailure> {
    const answers = yield* client.batch(hashes.map((hash) => ({ method: "eth_getTransactionByHash", params: [hash] })))
    const now = yield* Clock.currentTimeMillis
    for (const [i, hash] of hashes.entries()) {
      const awaited = this.#awaited.get(hash)
      if (awaited === undefined) continue // another node had it before this one failed
      const answer = yield* Effect.fromResult(answers[i]!)
      if (answer !== null) this.#fresh.set(hash, yield* client.read(() => readPending(answer)))
      if (answer !== null || now - awaited.since > PATIENCE_MS) this.#awaited.delete(hash)
      else {
        const misses = awaited.misses + 1
        this.#awaited.set(hash, { ...awaited, at: now + backoff(FIRST_WAIT_MS, this.#pollMs, misses), misses })
      }
    }
  })

  #clearFailure(): void {
    this.#failures = 0
    this.#failure = null
  }

  readonly #recordFailure = Effect.fnUntraced(function* (this: PendingFeed, failure: RpcFailure) {
    this.#failures++
    this.#failure = failure.reason
    this.#notBefore = (yield* Clock.currentTimeMillis) + waitAfter(this.#failures, failure.retryAfterMs)
  })
}
