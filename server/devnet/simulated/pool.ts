import { createHash } from "node:crypto"
import { stringify } from "viem"

/** A call that a contract makes. Its sender follows from its caller. */
export interface CallSpec {
  /** Default: CALL. */
  readonly type?: "CALL" | "STATICCALL" | "DELEGATECALL" | "CALLCODE" | "CREATE" | "CREATE2" | "SELFDESTRUCT"
  /** For a creation, the new contract. */
  readonly to: string
  readonly value?: bigint | number
  readonly input?: string
  readonly reverts?: boolean
  readonly calls?: ReadonlyArray<CallSpec>
}

/** A transaction to include in a simulated block. By default, log `i` of the block belongs to transaction `i`. */
export interface TransactionSpec {
  readonly from?: string
  /** Null creates a contract. */
  readonly to: string | null
  readonly value?: bigint | number
  readonly input?: string
  /** Null omits the status from the receipt. */
  readonly status?: "success" | "reverted" | null
  /** The address of the contract that it creates. */
  readonly creates?: string
  /** By default derived from its block and index. A transaction from the pool keeps its hash. */
  readonly hash?: string
  readonly nonce?: number
  /** The calls that its receiver makes, which only traces show. */
  readonly calls?: ReadonlyArray<CallSpec>
}

/** A transaction that waits to be mined. */
export interface PendingTransaction extends TransactionSpec {
  readonly hash: string
  readonly from: string
  readonly nonce: number
}

type Listener = (transaction: PendingTransaction) => void

/** A chain's unmined transactions. Their hashes are deterministic. */
export class TransactionPool {
  readonly #pending = new Map<string, PendingTransaction>()
  readonly #listeners = new Set<Listener>()
  readonly #nonces = new Map<string, number>()

  /**
   * Adds a transaction, by default with the sender's next nonce. It replaces a pending transaction with the same nonce,
   * as when a wallet speeds one up or cancels it.
   */
  add(spec: TransactionSpec & { readonly from: string; readonly nonce?: number }): PendingTransaction {
    const nonce = spec.nonce ?? this.#nonces.get(spec.from) ?? 0
    this.#nonces.set(spec.from, Math.max(nonce + 1, this.#nonces.get(spec.from) ?? 0))
    const { value = 0, ...rest } = spec
    const hash = `0x${createHash("sha256")
      .update(`${stringify({ ...rest, nonce })} ${value}`)
      .digest("hex")}`
    for (const other of this.pending) if (other.from === spec.from && other.nonce === nonce) this.drop(other.hash)
    const added = { ...spec, nonce, hash }
    this.#put(added)
    return added
  }

  /** Removes a transaction; false if it was not pending. */
  drop(hash: string): boolean {
    return this.#pending.delete(hash)
  }

  /** Removes and returns the oldest transactions, for a block. */
  take(count = Number.POSITIVE_INFINITY): ReadonlyArray<PendingTransaction> {
    const taken = this.pending.slice(0, count)
    for (const { hash } of taken) this.#pending.delete(hash)
    return taken
  }

  /** Restores a transaction of an orphaned block, unless it was replaced. */
  putBack(transaction: PendingTransaction): void {
    const isReplaced = this.pending.some(({ from, nonce }) => from === transaction.from && nonce === transaction.nonce)
    if (!isReplaced) this.#put(transaction)
  }

  /** The pending transactions, oldest first. */
  get pending(): ReadonlyArray<PendingTransaction> {
    return [...this.#pending.values()]
  }

  byHash(hash: string): PendingTransaction | undefined {
    return this.#pending.get(hash)
  }

  /** Calls `listener` for each new transaction. Returns a function that unsubscribes. */
  watch(listener: Listener): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  #put(transaction: PendingTransaction): void {
    this.#pending.set(transaction.hash, transaction)
    for (const listener of this.#listeners) listener(transaction)
  }
}

/** Whether a transaction of a block came from a pool. */
export const isFromPool = (transaction: TransactionSpec): transaction is PendingTransaction =>
  transaction.hash !== undefined && transaction.nonce !== undefined && transaction.from !== undefined
