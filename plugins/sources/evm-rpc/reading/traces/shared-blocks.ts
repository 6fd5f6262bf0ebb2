// A trace is checked against its full block, which the batch needs too. Whichever is read first passes the block on.
import { BoundedMap } from "../../../../../core/base/bounded-map.ts"
import { NEAR_BATCH } from "../../config.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import { SELECTOR_LENGTH, type Transaction } from "../../wire/transactions.ts"

/** All transactions of a block, without their arguments. Nodes differ in the system transactions that they list. */
export interface Listing {
  readonly by: RpcNode
  readonly transactions: ReadonlyArray<Transaction>
}

export type ListedHeader = Header & { readonly listing?: Listing | undefined }

export const listingOf = (by: RpcNode, transactions: ReadonlyArray<Transaction>): Listing => ({
  by,
  transactions: transactions.map((one) => ({ ...one, input: one.input.slice(0, SELECTOR_LENGTH) })),
})

const keptByNode = new WeakMap<RpcNode, Map<string, unknown>>()

/** Keeps a node's answer until the block is confirmed, but only the newest few: each can take a megabyte. */
export const keepBlock = (node: RpcNode, hash: string, block: unknown): void => {
  const kept = keptByNode.get(node) ?? new BoundedMap<string, unknown>(NEAR_BATCH)
  keptByNode.set(node, kept.set(hash, block))
}

/** Returns the kept answer for a block, and forgets it. So a read that fails on it asks the node next time. */
export const takeBlock = (node: RpcNode, hash: string): unknown => {
  const block = keptByNode.get(node)?.get(hash)
  keptByNode.get(node)?.delete(hash)
  return block
}
