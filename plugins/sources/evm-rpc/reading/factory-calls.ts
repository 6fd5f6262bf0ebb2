import { Effect } from "effect"
import type { SourceRefused } from "../../../../core/plugin/index.ts"
import type { TransactionRouting } from "../routing/transaction-routing.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import type { Block } from "./blocks.ts"
import type { Chain } from "./chain.ts"

/**
 * Routes calls again once all children up to the last block are known. Children may have been added or removed since
 * the blocks were fetched.
 */
export const followCalls = Effect.fnUntraced(function* (
  chain: Chain,
  routing: TransactionRouting,
  blocks: ReadonlyArray<Block>,
): Effect.fn.Return<ReadonlyArray<Block>, RpcFailure | SourceRefused> {
  if (!routing.hasFactories) return blocks
  const late = blocks.flatMap(({ header, candidates }) => {
    const transactions = candidates.filter((transaction) => routing.routes(transaction, header.number) !== null)
    return transactions.length === 0 ? [] : [{ header, transactions }]
  })
  const receipts = late.length === 0 ? null : yield* chain.receiptsOf(late)
  const found = new Map(late.map(({ header, transactions }) => [header.number, transactions]))
  return blocks.map((block) => {
    const { header, transactions } = block
    const known = transactions.map(({ transaction, receipt }) => ({ transaction, receipt }))
    const more = (found.get(header.number) ?? []).flatMap((transaction) => {
      const receipt = receipts!.get(transaction)
      return receipt === undefined ? [] : [{ transaction, receipt }]
    })
    const wanted = [...known, ...more].flatMap((one) => {
      const routes = routing.routes(one.transaction, header.number)
      return routes === null ? [] : [{ ...one, routes }]
    })
    return {
      ...block,
      transactions: wanted.toSorted(
        ({ transaction: a }, { transaction: b }) => a.position - b.position || a.call - b.call,
      ),
      candidates: [],
    }
  })
})
