import { Effect } from "effect"
import { bisectEffect } from "../../../../core/base/bisect.ts"
import type { Cursor, SourceError, SourceRefused } from "../../../../core/plugin/index.ts"
import { findEarliest, findStart } from "../../../shared/json-rpc/index.ts"
import type { StartCheck } from "../../../shared/json-rpc/old-head.ts"
import type { Config } from "../config.ts"
import { nodeHeadOf } from "./head/local-or-public.ts"
import { proveHead } from "./head/proven-head.ts"
import { blockByHash, blockByNumber, fetchLatestHeader, headerOrNull, lacks } from "../reading/block-reads.ts"
import type { Chain } from "../reading/chain.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import { type Header, namesNoParent } from "../wire/header.ts"

/**
 * How often a block is asked for before it counts as absent. One answer is not enough, because the start is stored
 * permanently.
 */
const RETRIES = 3
const RETRY_AFTER = "100 millis"

/** Whether a failure may mean that the node lacks a block. Nodes use any message and HTTP status for that. */
const mayMeanAbsent = ({ kind }: RpcFailure): boolean =>
  kind !== "unreachable" && kind !== "quota" && kind !== "malformed"

/**
 * Bisects for the lowest block that the node serves, from one that it has. The node did not return the result's
 * predecessor by number.
 */
const lowestFrom = Effect.fnUntraced(function* (node: RpcNode, present: Header) {
  let lowest = present
  const isServed = Effect.fnUntraced(function* (number: number) {
    const header = yield* headerOrNull(node, blockByNumber(number), mayMeanAbsent)
    if (header?.number === number) lowest = header
    return header?.number === number
  })
  if (present.number > 1 && !(yield* isServed(1))) yield* bisectEffect(1, present.number, isServed)
  return lowest
})

/**
 * Finds a served block before this one; null if there is none. The bisection may have stopped at a transient error or
 * at a gap in the block numbers.
 */
const earlierThan = Effect.fnUntraced(function* (node: RpcNode, block: Header) {
  for (let i = 0; i < RETRIES && block.number > 0; i++) {
    if (i > 0) yield* Effect.sleep(RETRY_AFTER)
    const parent = yield* headerOrNull(node, blockByHash(block.parentHash), mayMeanAbsent)
    // Only a block that is served by number can be read.
    const header = yield* headerOrNull(node, blockByNumber(parent?.number ?? block.number - 1), mayMeanAbsent)
    if (header !== null && header.number < block.number) return header
    // That proves nothing if the node refuses every block at present.
    if ((yield* node.client.call(blockByNumber(block.number))) === null) return yield* lacks(node, block.number)
  }
  return null
})

const oldestAt = Effect.fnUntraced(function* (node: RpcNode): Effect.fn.Return<Header, RpcFailure> {
  const genesis = yield* headerOrNull(node, blockByNumber(0), mayMeanAbsent)
  if (genesis?.number === 0) return genesis
  let present = yield* fetchLatestHeader(node)
  while (true) {
    const oldest = yield* lowestFrom(node, present)
    const earlier = yield* earlierThan(node, oldest)
    if (earlier === null) return oldest
    present = earlier
  }
})

/** Whether no transaction can be in an earlier block. */
const beginsChain = (header: Header): boolean => header.number <= 1 || namesNoParent(header)

const isMissing = (error: RpcFailure | SourceRefused): boolean =>
  error._tag === "RpcFailure" && error.kind === "missing"

/** Checks the chain id, and resolves `start` to the cursor before the first block that is watched. */
export const resolveStart = (chain: Chain, config: Config, check: StartCheck): Effect.Effect<Cursor, SourceError> =>
  findStart(chain.nodes, config.start, {
    earliest: findEarliest(chain.nodes, (node) =>
      Effect.map(oldestAt(node), (oldest) => ({ number: oldest.number, beginsChain: beginsChain(oldest) })),
    ),
    // The start is stored permanently, and a false head would skip every block up to it.
    latest: Effect.suspend(() => chain.tagged([])).pipe(
      Effect.tap(({ latest, by }) => proveHead(chain, by, latest)),
      Effect.flatMap(({ latest, by }) =>
        Effect.tapError(check(by.client.label, nodeHeadOf(chain.chainId, by, latest)), () =>
          chain.nodes.list.length === 1 ? Effect.void : chain.nodes.bench(by, "its newest block is old"),
        ),
      ),
      Effect.retry({ times: chain.nodes.list.length - 1, while: isMissing }),
    ),
    hashAt: (number) => Effect.map(chain.headers(number, number), ([header]) => header!.hash),
  })
