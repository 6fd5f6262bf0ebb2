import { BoundedMap } from "../../../core/base/for-server.ts"
import type { MethodAnswer } from "./methods.ts"
import type { TransactionPool } from "./pool.ts"

/** Above this limit, the oldest filter is dropped. */
const MAX_FILTERS = 100

/** A node's pending-transaction filters. Each returns the hashes that arrived since it was last polled. */
export class PendingFilters {
  readonly #fresh = new BoundedMap<string, Array<string>>(MAX_FILTERS)
  readonly #unwatch: () => void
  #next = 1

  constructor(pool: TransactionPool) {
    this.#unwatch = pool.watch(({ hash }) => {
      for (const hashes of this.#fresh.values()) hashes.push(hash)
    })
  }

  /** Answers a method that creates, polls or removes a filter. Returns undefined for any other method. */
  answer(method: string, [id]: ReadonlyArray<unknown>): MethodAnswer | undefined {
    if (method === "eth_newPendingTransactionFilter") return { result: this.#add() }
    if (method === "eth_uninstallFilter") return { result: this.#fresh.delete(String(id)) }
    if (method !== "eth_getFilterChanges") return undefined
    const hashes = this.#fresh.get(String(id))
    return hashes === undefined
      ? { error: { code: -32000, message: "filter not found" } }
      : { result: hashes.splice(0, hashes.length) }
  }

  clear(): void {
    this.#fresh.clear()
  }

  close(): void {
    this.clear()
    this.#unwatch()
  }

  #add(): string {
    const id = `0x${(this.#next++).toString(16)}`
    this.#fresh.set(id, [])
    return id
  }
}
