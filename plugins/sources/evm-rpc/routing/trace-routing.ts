import type { WatchedTransfers } from "../selectors/native-transfer.ts"
import { DEPLOYER, type Transaction } from "../wire/transactions.ts"
import type { Route } from "./log-bucket.ts"
import {
  type CallShape,
  type InterestInCalls,
  type InterestInTransactions,
  TransactionRouting,
} from "./transaction-routing.ts"

interface InterestInTransfers {
  readonly id: string
  readonly watched: WatchedTransfers
}

export type Transfer = Pick<Transaction, "from" | "to" | "value">

/** Interests in native transfers. They filter as those in transactions do, and so use the same index. */
export class TransferRouting {
  readonly #index: TransactionRouting

  constructor(interests: ReadonlyArray<InterestInTransfers>) {
    this.#index = new TransactionRouting(
      [],
      interests.map(({ id, watched }) => ({ id, watched: { ...watched, kind: "transaction" } })),
    )
  }

  /** The interests that want a transfer; none if it moves nothing. */
  interests({ from, to, value }: Transfer, block: number): ReadonlyArray<string> {
    if (value === null || value === 0n || to === null || from === to) return []
    return this.#index.interestsIn({ from, to, value }, block)
  }

  /** Whether a transaction's receipt is needed. Only that names the receiver of a creation. */
  readonly needsReceipt = (transaction: Transaction, block: number): boolean =>
    transaction.to === null || transaction.to === DEPLOYER
      ? (transaction.value ?? 0n) > 0n
      : this.interests(transaction, block).length > 0
}

/** Stands for every call and creation where a function's selector is expected. */
export const ALL_CALLS = "*"

const isTraced = ({ watched }: InterestInCalls | InterestInTransactions | InterestInTransfers): boolean =>
  watched.depth === "any"

/** The interests that need traces. */
export class TraceRouting {
  /** For each interest, the selectors of the functions whose inner calls it needs. */
  readonly needs: ReadonlyMap<string, ReadonlyArray<string>>
  readonly transfers: TransferRouting
  /** The routing of the interests that want inner calls as transactions; null if there are none. */
  readonly transactions: TransactionRouting | null
  readonly #calls: TransactionRouting
  readonly #delegateCalls: TransactionRouting

  private constructor(
    calls: ReadonlyArray<InterestInCalls>,
    transactions: ReadonlyArray<InterestInTransactions>,
    transfers: ReadonlyArray<InterestInTransfers>,
  ) {
    this.needs = new Map<string, ReadonlyArray<string>>([
      ...calls.map(({ id, watched }) => [id, watched.functions.map(({ selector4 }) => selector4)] as const),
      ...transactions.map(({ id }) => [id, [ALL_CALLS]] as const),
      ...transfers.map(({ id }) => [id, []] as const),
    ])
    this.transfers = new TransferRouting(transfers)
    this.transactions = transactions.length === 0 ? null : new TransactionRouting([], transactions)
    this.#calls = new TransactionRouting(calls, [])
    this.#delegateCalls = new TransactionRouting(
      calls.filter(({ watched }) => watched.delegate),
      [],
    )
  }

  /** Builds the routing of those interests that need traces; null if none does. */
  static of(
    calls: ReadonlyArray<InterestInCalls>,
    transactions: ReadonlyArray<InterestInTransactions>,
    transfers: ReadonlyArray<InterestInTransfers>,
  ): TraceRouting | null {
    if (![...calls, ...transactions, ...transfers].some(isTraced)) return null
    return new TraceRouting(calls.filter(isTraced), transactions.filter(isTraced), transfers.filter(isTraced))
  }

  /** The interests that want an inner call. */
  calls(call: Transaction, isDelegate: boolean, block: number): ReadonlyArray<Route<CallShape>> {
    return (isDelegate ? this.#delegateCalls : this.#calls).routes(call, block)?.calls ?? []
  }
}
