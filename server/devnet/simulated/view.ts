import type { TransactionPool, TransactionSpec } from "./pool.ts"

/** A log to include in a simulated block. */
export interface LogSpec {
  readonly address: string
  readonly topics: ReadonlyArray<string>
  readonly data: string
  /** The index of its transaction, by default its own. Null for a log without a transaction, as some chains have. */
  readonly transaction?: number | null
}

/** A validator's withdrawal to include in a simulated block. */
export interface WithdrawalSpec {
  readonly to: string
  readonly gwei: number
}

/** One read of state. `data` is the input of a call, a slot, or empty. The answer for `code` is its size. */
export interface StateQuestion {
  readonly kind: "call" | "balance" | "code" | "nonce" | "storage"
  readonly address: string
  readonly data: string
}

/** The state after a block: a word, hex data, or null for a call that reverts. */
export type StateOf = (question: StateQuestion, block: SimulatedBlock) => bigint | string | null

export interface SimulatedBlock {
  readonly number: number
  readonly hash: string
  readonly parentHash: string
  /** The block's time, in seconds since 1970. */
  readonly timestamp: number
  readonly logs: ReadonlyArray<LogSpec>
  readonly transactions: ReadonlyArray<TransactionSpec>
  readonly withdrawals?: ReadonlyArray<WithdrawalSpec>
  readonly logsBloom: string
  readonly state?: StateOf | undefined
  /** Set for a height without a block. It is empty, has the hash of the block before it, and no node shows it. */
  readonly isSkipped?: true
}

/** A log and its position. */
export interface PlacedLog {
  readonly block: number
  readonly hash: string
  readonly index: number
  readonly log: LogSpec
}

/** A read-only view of one fork, from its first block to its head. */
export class ChainView {
  readonly chainId: number
  protected readonly blocks: Array<SimulatedBlock>
  /** The blocks of every fork. */
  protected readonly all: Map<string, SimulatedBlock>
  /** The pending transactions, shared by all forks. */
  readonly pool: TransactionPool
  readonly #listeners = new Set<() => void>()
  safe: number | null
  finalized: number | null

  constructor(
    chainId: number,
    blocks: ReadonlyArray<SimulatedBlock>,
    all: Map<string, SimulatedBlock>,
    {
      safe,
      finalized,
      pool,
    }: { readonly safe: number | null; readonly finalized: number | null; readonly pool: TransactionPool },
  ) {
    this.chainId = chainId
    this.blocks = [...blocks]
    this.all = all
    this.pool = pool
    this.safe = safe
    this.finalized = finalized
  }

  /** Calls `listener` whenever the blocks change. Returns a function that unsubscribes. */
  watch(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  protected changed(): void {
    for (const listener of this.#listeners) listener()
  }

  get head(): SimulatedBlock {
    return this.blocks.at(-1)!
  }

  at(number: number): SimulatedBlock | undefined {
    return this.blocks[number]
  }

  /** The blocks of this fork, indexed by their number. */
  get fromGenesis(): ReadonlyArray<SimulatedBlock> {
    return this.blocks
  }

  /** A block of any fork. */
  byHash(hash: string): SimulatedBlock | undefined {
    return this.all.get(hash)
  }

  isCanonical(block: SimulatedBlock): boolean {
    return this.blocks[block.number] === block
  }

  /** A fork in which these consecutive blocks replace the newest ones. */
  replacedBy(blocks: ReadonlyArray<SimulatedBlock>): ChainView {
    const first = blocks[0]?.number ?? this.blocks.length
    const all = new Map(this.all)
    for (const block of blocks) if (!block.isSkipped) all.set(block.hash, block)
    return new ChainView(this.chainId, [...this.blocks.slice(0, first), ...blocks], all, this)
  }

  /** The logs of blocks `from` to `to` in chain order: what a correct watcher must see. */
  canonicalLogs(from = 0, to = this.head.number): ReadonlyArray<PlacedLog> {
    return this.blocks
      .slice(from, to + 1)
      .flatMap(({ number, hash, logs }) => logs.map((log, index) => ({ block: number, hash, index, log })))
  }

  /** Whether some fork holds both blocks. */
  areOnOneFork(hash: string, other: string): boolean {
    const [low, high] = [this.byHash(hash), this.byHash(other)].toSorted((a, b) => (a?.number ?? 0) - (b?.number ?? 0))
    if (low === undefined || high === undefined) return false
    let block: SimulatedBlock | undefined = high
    while (block !== undefined && block.number > low.number) block = this.byHash(block.parentHash)
    return block === low
  }
}
