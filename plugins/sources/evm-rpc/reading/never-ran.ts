import { Effect, Result } from "effect"
import type { RpcFailure } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import type { Header } from "../wire/header.ts"
import { blockReceipts, readReceipt, transactionReceipt } from "../wire/receipt.ts"
import { transactionHashes } from "./block-reads.ts"

/** What `eth_getBlockReceipts` gave for a block: receipts of it, a list without any, no list, or a refusal. */
export type Listing = "receipts" | "empty" | "null" | "refused"

/** Transactions that a block lists and for which a node has no receipt in that block. */
export interface MissingReceipts {
  readonly header: Header
  /** By hash: the number of another block in which the transaction has a receipt, or null. */
  readonly missing: ReadonlyMap<string, number | null>
  readonly listing: Listing | null
}

/** How long a receipt must have been missing before indirect evidence counts, in ms. */
const PATIENCE_MS = 10_000

/** How many blocks before and after a block are searched for receipts. */
const NEIGHBOURS = 128

const AT_ONCE = 8

/**
 * Whether transactions lack a receipt because they never ran in their block. That takes evidence that the node has the
 * receipts of the block: one that has none yet, or has pruned them, gives the same answer about the transactions.
 */
export const neverRan = Effect.fnUntraced(function* (
  node: RpcNode,
  { header, missing, listing }: MissingReceipts,
  missingForMs: number,
): Effect.fn.Return<boolean, RpcFailure> {
  if (listing === "receipts") return true
  if (listing === "null") return false
  const ranLater = [...missing.values()].every((block) => block !== null && block > header.number)
  const hasWaited = missingForMs >= PATIENCE_MS
  if (!ranLater && !hasWaited) return false
  const others = (yield* transactionHashes(node, header)).filter((hash) => !missing.has(hash))
  // The missing ones are asked for again with the evidence: another request may have reached a pruned machine.
  const ran = yield* withReceiptIn(node, header, [...others.slice(-AT_ONCE), ...missing.keys()])
  if (ran.length > 0) return !ran.some((hash) => missing.has(hash))
  // A block with logs has receipts.
  if (header.bloom !== null) return false
  if (ranLater && others.length === 0) return true
  if (!hasWaited || listing !== "empty") return false
  return (yield* hasReceiptsNear(node, header, -1)) && (yield* hasReceiptsNear(node, header, 1))
})

const withReceiptIn = Effect.fnUntraced(function* (node: RpcNode, header: Header, hashes: ReadonlyArray<string>) {
  const answers = yield* Effect.fromResult(Result.all(yield* node.client.batch(hashes.map(transactionReceipt))))
  return yield* node.client.read(() =>
    hashes.filter((_, i) => answers[i] !== null && readReceipt(answers[i]).blockHash === header.hash),
  )
})

/** Receipts of an earlier block rule out pruning; those of a later block rule out that the node is late. */
const hasReceiptsNear = Effect.fnUntraced(function* (node: RpcNode, { number }: Header, direction: 1 | -1) {
  for (let distance = 1; distance <= NEIGHBOURS; distance += AT_ONCE) {
    const numbers = Array.from({ length: AT_ONCE }, (_, i) => number + direction * (distance + i))
    const [own, ...answers] = yield* node.client.batch(
      [number, ...numbers.filter((one) => one >= 0)].map(blockReceipts),
    )
    const listed = Result.getOrNull(own!)
    if (!Array.isArray(listed) || listed.length > 0) break
    const lists = answers.map(Result.getOrNull).filter(Array.isArray)
    if (lists.some((list) => list.length > 0)) return true
    if (lists.length === 0) break
  }
  return false
})
