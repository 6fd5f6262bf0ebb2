import { createHash } from "node:crypto"
import { stringify } from "viem"
import { bloomOf } from "./bloom.ts"
import { isFromPool, TransactionPool, type TransactionSpec } from "./pool.ts"
import { ChainView, type LogSpec, type SimulatedBlock, type StateOf, type WithdrawalSpec } from "./view.ts"

/** The contents of new blocks: one list for all of them, or a function of the block number. */
type Each<Spec> = ReadonlyArray<Spec> | ((block: number) => ReadonlyArray<Spec>)
type LogsOf = Each<LogSpec>
type TransactionsOf = Each<TransactionSpec>

const inBlock = <Spec>(each: Each<Spec>, number: number): ReadonlyArray<Spec> =>
  typeof each === "function" ? each(number) : each

const GENESIS_TIME = 1_700_000_000
const BLOCK_TIME = 12

const digest = (text: string): string => `0x${createHash("sha256").update(text).digest("hex")}`

const textOf = (transactions: ReadonlyArray<TransactionSpec>): string =>
  transactions.map(({ value = 0, ...rest }) => `${stringify(rest)} ${value}`).join("")

export interface ChainOptions {
  readonly chainId?: number
  readonly zeroBlooms?: boolean
  /** Makes the hashes of chains differ. */
  readonly seed?: string
  /** A new block's time in seconds since 1970. By default, blocks are 12 seconds apart. */
  readonly timestampOf?: (number: number) => number
  /** How many blocks to keep, which bounds memory. Default: all. */
  readonly keep?: number
  /** The withdrawals of a new block. Default: none. */
  readonly withdrawalsOf?: (number: number) => ReadonlyArray<WithdrawalSpec>
  /** Heights that get no block. Mining continues past them, so the head is always a block. */
  readonly skips?: (number: number) => boolean
  /** What contracts answer. It must depend on its arguments alone. */
  readonly state?: StateOf
}

/** A deterministic in-memory chain. */
export class SimulatedChain extends ChainView {
  /** Fills blooms with zeros, as some nodes do. */
  readonly zeroBlooms: boolean
  readonly #timestampOf: (number: number) => number
  readonly #withdrawalsOf: ChainOptions["withdrawalsOf"]
  readonly #keep: number
  readonly #skips: (number: number) => boolean
  readonly #state: StateOf | undefined
  #branch = 0

  constructor(options: ChainOptions = {}) {
    super(options.chainId ?? 1, [], new Map(), { safe: null, finalized: null, pool: new TransactionPool() })
    this.zeroBlooms = options.zeroBlooms ?? false
    this.#timestampOf = options.timestampOf ?? ((number) => GENESIS_TIME + number * BLOCK_TIME)
    this.#withdrawalsOf = options.withdrawalsOf
    this.#keep = options.keep ?? Number.POSITIVE_INFINITY
    this.#state = options.state
    this.#skips = options.skips ?? (() => false)
    this.#append([], [], options.seed ?? "")
  }

  /**
   * Mines blocks that each contain `logs` and `transactions`. A log without a transaction at its index gets one that is
   * sent to the log's address.
   */
  mine(count: number, logs: LogsOf = [], transactions: TransactionsOf = []): this {
    for (let i = 0; i < count || this.head.isSkipped; i++) {
      const number = this.blocks.length
      if (this.#skips(number))
        this.blocks.push({
          ...this.head,
          number,
          parentHash: this.head.hash,
          logs: [],
          transactions: [],
          withdrawals: [],
          isSkipped: true,
        })
      else this.#append(inBlock(logs, number), inBlock(transactions, number), `${this.#branch}`)
    }
    this.changed()
    return this
  }

  /**
   * Replaces the newest `depth` blocks with `length` new ones (default `depth`). `logs: "same"` mines the old logs
   * again at the same heights. Pool transactions that are not mined again return to the pool. Returns the orphaned
   * blocks, for `restore`.
   */
  reorg(
    depth: number,
    options: { readonly length?: number; readonly logs?: LogsOf | "same"; readonly transactions?: TransactionsOf } = {},
  ): ReadonlyArray<SimulatedBlock> {
    const first = this.blocks.length - depth
    const gone = this.blocks.splice(first, depth)
    this.#branch++
    const logs = options.logs ?? []
    this.mine(
      options.length ?? depth,
      logs === "same" ? (number) => gone[number - first]?.logs ?? [] : logs,
      options.transactions,
    )
    this.#updatePool(gone)
    return gone
  }

  /** Makes an orphaned branch canonical again. */
  restore(branch: ReadonlyArray<SimulatedBlock>): ReadonlyArray<SimulatedBlock> {
    const gone = this.blocks.splice(branch[0]!.number)
    this.blocks.push(...branch)
    this.#updatePool(gone)
    this.changed()
    return gone
  }

  /** A snapshot of the current fork, for `switchTo` or for a lagging node. */
  fork(): ChainView {
    return new ChainView(this.chainId, this.blocks, this.all, this)
  }

  /** Makes a snapshot canonical again. Blocks that are then mined on top of it get new hashes. */
  switchTo(fork: ChainView): this {
    const first = fork.fromGenesis.findIndex((block) => block !== undefined && !this.isCanonical(block))
    const gone = this.blocks.splice(0, this.blocks.length, ...fork.fromGenesis)
    this.#branch++
    this.#updatePool(first === -1 ? gone.slice(fork.fromGenesis.length) : gone.slice(first))
    this.changed()
    return this
  }

  #append(logs: ReadonlyArray<LogSpec>, transactions: ReadonlyArray<TransactionSpec>, salt: string): void {
    const number = this.blocks.length
    const parentHash = this.blocks.at(-1)?.hash ?? `0x${"0".repeat(64)}`
    const block: SimulatedBlock = {
      number,
      parentHash,
      hash: digest(`${this.chainId} ${parentHash} ${salt} ${number} ${JSON.stringify(logs)}${textOf(transactions)}`),
      timestamp: this.#timestampOf(number),
      logs,
      transactions,
      ...(this.#withdrawalsOf && { withdrawals: this.#withdrawalsOf(number) }),
      state: this.#state,
      logsBloom: bloomOf(this.zeroBlooms ? [] : logs.flatMap(({ address, topics }) => [address, ...topics])),
    }
    this.blocks.push(block)
    this.all.set(block.hash, block)
    this.#forget(number - this.#keep)
  }

  /** Updates the pool after `gone` was replaced: drops mined transactions and restores orphaned ones. */
  #updatePool(gone: ReadonlyArray<SimulatedBlock>): void {
    const present = this.blocks.slice(gone[0]?.number ?? this.blocks.length)
    const mined = new Set(present.flatMap(({ transactions }) => transactions.map(({ hash }) => hash)))
    for (const hash of mined) if (hash !== undefined) this.pool.drop(hash)
    for (const transaction of gone.flatMap(({ transactions }) => transactions))
      if (isFromPool(transaction) && !mined.has(transaction.hash)) this.pool.putBack(transaction)
  }

  #forget(number: number): void {
    // The map is ordered by block number, except for the few blocks of a reorg.
    for (const [hash, block] of this.all) {
      if (block.number > number) return
      this.all.delete(hash)
      if (this.blocks[block.number] === block) delete this.blocks[block.number]
    }
  }
}
