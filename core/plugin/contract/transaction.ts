import type { WordingContext } from "./wording.ts"

export const TRANSACTION_STATUSES = ["SUCCEEDED", "REVERTED", "PENDING", "ORPHANED", "UNKNOWN"] as const
export type TransactionStatus = (typeof TRANSACTION_STATUSES)[number]

/** What a source's `transaction` hook gets, so that it can decode calls and name addresses. */
export interface TransactionContext<Selector> extends Pick<
  WordingContext<unknown, unknown>,
  "nameOf" | "vocabularyOf"
> {
  /** The selectors of the network's monitors. Their signatures help to decode. */
  readonly selectors: ReadonlyArray<Selector>
}

/** A coin or a token. */
export interface Asset {
  /** The token's address, or null for the chain's own coin. */
  readonly address: string | null
  /** The id of the item, if the asset is one of a collection. */
  readonly id?: string | undefined
  /** The symbol that the asset gives itself. */
  readonly symbol: string | null
  readonly decimals: number | null
  /** Whether the source knows its address, and so vouches for its symbol. */
  readonly isWellKnown?: boolean
}

export interface AssetAmount {
  readonly asset: Asset
  /** The amount in the asset's smallest unit. */
  readonly value: bigint
}

/** A gain, or a loss if it is negative. */
export interface Movement extends AssetAmount {
  readonly account: string
}

/** A call of a transaction, decoded for people to read. */
export interface DecodedCall {
  /** Such as `transfer(address,uint256)`, or what identifies the function if that is unknown. */
  readonly signature: string
  /** What such a call does, in words. */
  readonly summary?: string | undefined
  readonly arguments: ReadonlyArray<{ readonly name: string; readonly value: string }>
}

/** What a source knows of a transaction. Core adds up the movements, bounds the lists and makes the texts harmless. */
export interface TransactionFacts {
  readonly _tag: "Transaction"
  /** The transaction's hash, as events spell it. */
  readonly hash: string
  readonly status: TransactionStatus
  readonly block?: number | undefined
  /** The time of its block, in ms since 1970. */
  readonly time?: number | undefined
  readonly from?: string | undefined
  readonly to?: string | undefined
  /** The amount that the sender offered with the transaction. It moved only if `movements` say so. */
  readonly sent?: AssetAmount | undefined
  readonly calls?: ReadonlyArray<DecodedCall>
  readonly revertReason?: string | undefined
  /** Sentences about what failed inside it, although it succeeded. */
  readonly failures?: ReadonlyArray<string>
  readonly fee?: AssetAmount | undefined
  /** The gains and losses of accounts, without the fee. */
  readonly movements?: ReadonlyArray<Movement>
  /** Sentences that say which movements may be missing. */
  readonly gaps?: ReadonlyArray<string>
  /** Sentences about anything else, such as why it is in no block. */
  readonly notes?: ReadonlyArray<string>
  /** The chain's usual explorer, for a network that names none. */
  readonly explorer?: string | undefined
}
