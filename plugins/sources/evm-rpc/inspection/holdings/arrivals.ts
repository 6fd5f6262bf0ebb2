import { Effect } from "effect"
import type { Arrival, Refresh, SourceError, WatchedHolder } from "../../../../../core/plugin/index.ts"
import { fetchLatestHeader } from "../../reading/block-reads.ts"
import { unavailable } from "../../rpc/errors.ts"
import type { Nodes } from "../../rpc/nodes.ts"
import { majorTokensOf } from "../../chains/major-tokens.ts"
import { type Memory, readMemory } from "../memory.ts"
import { findSightings } from "./balances.ts"
import { readHistory } from "./history.ts"

/* The two cheap checks with which a watch finds out between inspections that an address has new tokens. */

const tokensIn = (memory: Memory | null) => new Map(memory?.tokens.map((token) => [token.address.toLowerCase(), token]))

/** Whether transfers show a token that the last inspection lacks, or a reason to let one page. */
export const hasAcquired = Effect.fn("evm-rpc.hasAcquired")(function* (
  nodes: Nodes,
  address: string,
  { memory: stored, clues }: Refresh,
): Effect.fn.Return<boolean, SourceError> {
  const memory = readMemory(stored)
  if (memory === null || !memory.knowsKinds) return true
  const { number } = yield* Effect.catchTag(nodes.use(fetchLatestHeader), "RpcFailure", unavailable)
  const extent = { first: memory.searchedTo + 1, maxRanges: 1 }
  const history = yield* readHistory(nodes, { address, kinds: memory.kinds }, number, extent, clues)
  const known = tokensIn(memory)
  const open = () => [...history.byToken()].filter(([token]) => known.get(token)?.warnsOnly !== false)
  yield* history.findOwnUse(open().map(([token]) => token))
  const isNews = open().some(([token, movements]) =>
    movements.some(
      ({ isOwn, kind, block }) => isOwn || (kind === "came" && block > memory.searchedTo && !known.has(token)),
    ),
  )
  return isNews || history.hasUnreadClues()
})

/**
 * Finds the holders that have got a major token which they do not watch, and those that only warn for a token which is now
 * in the watch. The inspection that follows makes that token page, so each token is reported once for a holder.
 */
export const findArrivals = Effect.fn("evm-rpc.findArrivals")(function* (
  nodes: Nodes,
  chainId: number,
  holders: ReadonlyArray<WatchedHolder>,
  head: number,
): Effect.fn.Return<ReadonlyArray<Arrival>, SourceError> {
  const major = majorTokensOf(chainId)
  const all = holders.map((holder) => ({ ...holder, known: tokensIn(readMemory(holder.memory)) }))
  const pairs = all.flatMap(({ address, after, known }) =>
    major.filter((token) => !known.has(token)).map((token) => ({ holder: address, token, after })),
  )
  const raised = all.filter(({ vouched, known }) => vouched.some((token) => known.get(token)?.warnsOnly))
  return [
    ...raised.map(({ address }) => ({ address })),
    ...(yield* findSightings(nodes, pairs, head)).map(({ holder, token, block, amount }) => ({
      address: holder,
      clue: { from: block, to: block, holding: { asset: token, amount: `${amount}` } },
    })),
  ]
})
