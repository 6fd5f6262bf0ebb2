import { Effect, Result, Stream } from "effect"
import type { Anchor } from "../../../core/plugin/index.ts"
import type { RpcClient, RpcFailure } from "../../shared/json-rpc/index.ts"
import type { Block, Header } from "./block.ts"
import { brokenLink, type Fetch, headerAfter, lacks, mayBeSkipped } from "./rpc.ts"

/** The most blocks of one batch. */
export const BATCH_BLOCKS = 32
/** The most consecutive blocks of one batch. Mainnet's take about 10 MB of memory each until the batch is stored. */
const CONSECUTIVE_BLOCKS = 16
/** How many blocks are requested at once. Each answer takes about 7 MB. */
export const BLOCKS_AT_ONCE = 8

/** The slots `from` to `to`, which follow the block `last`. */
export interface Range {
  readonly from: number
  readonly to: number
  readonly last: Anchor | undefined
}

export const anchorOf = ({ slot, hash }: Header): Anchor => ({ primary: slot, hash })

/**
 * Reads the first blocks of a range from one node, up to the first that it cannot serve, and fails if that leaves none.
 * A slot is passed only if the next block names an earlier one as its parent. If the whole range was skipped, the
 * result is the header that proves it.
 */
export const readWholeBlocks = Effect.fnUntraced(function* (
  client: RpcClient,
  { from, to, last }: Range,
  fetch: Fetch<Block>,
): Effect.fn.Return<ReadonlyArray<Block | Header>, RpcFailure> {
  const end = Math.min(to, from + CONSECUTIVE_BLOCKS - 1)
  const blocks: Array<Block> = []
  const absent = new Map<number, RpcFailure>()

  /** Why a block cannot be the next one. */
  const faultOf = (block: Header): RpcFailure | null => {
    const previous = blocks.at(-1)
    if (block.parentSlot >= (previous === undefined ? from : previous.slot + 1))
      return lacks(client, block, absent.get(block.parentSlot))
    const broken = brokenLink(client, block, previous === undefined ? last : anchorOf(previous))
    // Either of the two may be the wrong one.
    if (broken !== null) blocks.pop()
    return broken
  }

  const take = ([slot, answer]: readonly [number, Result.Result<Block, RpcFailure>]) => {
    if (Result.isSuccess(answer)) return faultOf(answer.success) ?? Effect.sync(() => blocks.push(answer.success))
    return mayBeSkipped(answer.failure) ? Effect.sync(() => absent.set(slot, answer.failure)) : answer.failure
  }

  yield* Stream.range(from, end).pipe(
    Stream.mapEffect((slot) => Effect.map(Effect.result(fetch(client, slot)), (answer) => [slot, answer] as const), {
      concurrency: BLOCKS_AT_ONCE,
    }),
    Stream.runForEach((answer): Effect.Effect<unknown, RpcFailure> => take(answer)),
    // The next read begins where this one failed.
    Effect.catch((failure) => (blocks.length > 0 ? Effect.void : failure)),
  )
  if (blocks.length > 0) return blocks
  const later = yield* headerAfter(client, end)
  if (later === null) return yield* absent.get(from)!
  yield* faultOf(later) ?? Effect.void
  if (later.slot > to) return [later]
  const block = yield* fetch(client, later.slot)
  return yield* faultOf(block) ?? Effect.succeed([block])
})
