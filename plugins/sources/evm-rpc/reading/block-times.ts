import { Effect } from "effect"
import type { Anchor, BlockTime, SourceError } from "../../../../core/plugin/index.ts"
import { unavailable } from "../rpc/errors.ts"
import type { Header } from "../wire/header.ts"
import { changed, lacks } from "./block-reads.ts"
import type { Chain } from "./chain.ts"

export const blockTimeOf = ({ number, hash, timestamp }: Header): BlockTime => ({
  primary: number,
  hash,
  time: timestamp === null ? null : timestamp * 1000,
})

/** Reads the header of a block on the fork that ends in `end`. Both blocks come in one request, from one node. */
export const headerBefore = (chain: Chain, number: number, end: Anchor) =>
  chain.nodes.use(
    Effect.fnUntraced(function* (node) {
      const [header, last] = (yield* chain.headersOn(node, [number, end.primary])).headers
      if (last?.hash !== end.hash) return yield* changed(node, `the node does not have the same block ${end.primary}`)
      return header ?? (yield* lacks(node, number))
    }),
    { from: number },
  )

export const readBlockTime = (chain: Chain, number: number, end?: Anchor): Effect.Effect<BlockTime, SourceError> =>
  (end === undefined
    ? Effect.map(chain.headers(number, number), ([header]) => header!)
    : headerBefore(chain, number, end)
  ).pipe(Effect.map(blockTimeOf), Effect.catchTag("RpcFailure", unavailable))
