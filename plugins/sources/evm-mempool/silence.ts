import { Effect } from "effect"
import { fetchLatestHeader } from "../evm-rpc/reading/block-reads.ts"
import { headersInRange } from "../evm-rpc/reading/range-reads.ts"
import type { Nodes } from "../evm-rpc/rpc/nodes.ts"

/** Poll intervals between two checks. */
const INTERVALS = 5

/**
 * Blocks with transactions that are mined before the silence is an error. The limit is higher once a pending
 * transaction was seen: a quiet chain may have only system or private transactions for a while.
 */
const BLOCKS = { neverSeen: 3, seenBefore: 20 } as const

/** Headers that one check reads at most. */
const MAX_HEADERS = 8

/** Notices nodes that accept requests for pending transactions and never report one. Reads blocks only while none is seen. */
export class SilenceWatch {
  readonly #nodes: Nodes
  readonly #pollMs: number
  #limit: number = BLOCKS.neverSeen
  #hasNews = false
  /** The newest block checked since the last pending transaction. */
  #checked: number | null = null
  #blocks = 0

  constructor(nodes: Nodes, pollMs: number) {
    this.#nodes = nodes
    this.#pollMs = pollMs
  }

  sawPending(): void {
    this.#limit = BLOCKS.seenBefore
    this.#hasNews = true
    this.#checked = null
    this.#blocks = 0
  }

  get error(): string | null {
    return this.#blocks < this.#limit
      ? null
      : "blocks with transactions were mined, but no transaction was seen pending: the node does not show its mempool, or the chain has no public one (OP Mainnet, Base); use a node that shows pending transactions, or watch mined ones with evm-rpc"
  }

  readonly run: Effect.Effect<never> = Effect.gen({ self: this }, function* () {
    const isSilent = !this.#hasNews
    this.#hasNews = false
    // The feed reports failing nodes itself, and does not need a node to serve blocks.
    if (isSilent && this.error === null) yield* Effect.ignore(this.#countBlocks)
    yield* Effect.sleep(INTERVALS * this.#pollMs)
  }).pipe(Effect.forever)

  readonly #countBlocks = Effect.gen({ self: this }, function* () {
    const node = yield* this.#nodes.preferred
    if (node.health.benched) return
    const latest = yield* fetchLatestHeader(node)
    const from = Math.max(this.#checked ?? latest.number, latest.number - MAX_HEADERS) + 1
    const mined = from > latest.number ? [] : [...(yield* headersInRange(node, from, latest.number - 1)), latest]
    if (this.#hasNews) return
    this.#checked = Math.max(this.#checked ?? 0, latest.number)
    this.#blocks += mined.filter(({ transactions }) => (transactions ?? 0) > 0).length
  })
}
