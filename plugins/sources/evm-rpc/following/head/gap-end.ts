import { Effect } from "effect"
import { type Config, NEAR_BLOCKS } from "../../config.ts"
import type { Chain } from "../../reading/chain.ts"
import type { Range } from "../../reading/range-reads.ts"
import type { Routing } from "../../routing/routing.ts"
import type { Header } from "../../wire/header.ts"
import { toQuantity, ZERO_ADDRESS } from "../../wire/values.ts"

/** How far back from the first poll after a sleep the process may have been awake already, at least. */
const AWAKE_MS = 10_000

/** A node that keeps only recent blocks must serve this many before a gap's end, so that it still has the end when it is read. */
const SPARE_BLOCKS = 16

/** Whether a node serves the logs and the state of a block. */
const isServed = (chain: Chain, block: number, routing: Routing): Effect.Effect<boolean> =>
  Effect.isSuccess(
    Effect.andThen(
      chain.nodes.use(({ client }) =>
        client.call({ method: "eth_getBalance", params: [ZERO_ADDRESS, toQuantity(block)] }),
      ),
      chain.range({ from: block, to: block }, routing, null),
    ),
  )

/**
 * Chooses the last block of a gap so that the events since the process woke up are read live. Returns null if the nodes
 * serve none of those blocks.
 *
 * For example, a laptop wakes up at 08:00:00, polls at 08:00:15, and gives up catching up at 08:00:27. Its gap then ends
 * with the block of 07:59:45, or with a later one if the node keeps only the blocks of half a minute.
 *
 * @param unread the blocks that the first poll after the sleep has found
 */
export const chooseGapEnd = Effect.fnUntraced(function* (
  chain: Chain,
  { poll_interval_ms }: Config,
  routing: Routing,
  unread: Range,
  latest: Header,
): Effect.fn.Return<number | null> {
  const earlier = Math.max(0, latest.number - NEAR_BLOCKS)
  const [header] = yield* Effect.orElseSucceed(chain.headers(earlier, earlier), () => [])
  const seconds = (latest.timestamp ?? 0) - (header?.timestamp ?? Infinity)
  const blocksPerMs = seconds > 0 ? (latest.number - earlier) / (1000 * seconds) : 0
  const awake = blocksPerMs * Math.max(AWAKE_MS, 2 * poll_interval_ms)
  for (const end of new Set([awake, awake / 2, 0].map((blocks) => unread.to - Math.floor(blocks)))) {
    if (end >= unread.from && (yield* isServed(chain, Math.max(0, end - SPARE_BLOCKS), routing))) return end
  }
  return (yield* isServed(chain, unread.to, routing)) ? unread.to : null
})
