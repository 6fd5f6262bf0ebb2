import { Effect } from "effect"
import {
  type ConfiguredStart,
  type Cursor,
  formatCursor,
  type SourceError,
  SourceRefused,
  startOf,
} from "../../../core/plugin/index.ts"
import { type Checkpoint, type Config, readStart } from "./config.ts"
import { proveHead } from "./head/proven-head.ts"
import type { Chain } from "./reading/chain.ts"
import { findFirstBlock } from "./reading/first-block.ts"
import { type RpcFailure, unavailable } from "./rpc/errors.ts"

const isMissing = (error: RpcFailure | SourceRefused): boolean =>
  error._tag === "RpcFailure" && error.kind === "missing"

const cursorOf = ({ primary, secondary }: Checkpoint): Cursor => ({ primary, secondary })

/** Refuses a checkpoint on an orphaned fork: the new network could not retract what the deleted one delivered. */
const verifyCheckpoint = Effect.fnUntraced(function* (chain: Chain, { primary, hash }: Checkpoint) {
  if (hash === undefined) return
  const [header] = yield* chain.headers(primary, primary).pipe(Effect.catchTag("RpcFailure", unavailable))
  if (header!.hash === hash.toLowerCase()) return
  return yield* new SourceRefused({
    reason:
      `start names block ${primary} with hash ${hash}, but the node has ${header!.hash} there. If the chain was ` +
      "reorganised, set start to a block before the fork, and have receivers check their matches from that block on",
  })
})

/** Normalises `start`, so that replacing "earliest" with 0 does not count as a change. */
export const configuredStart = (config: Config): ConfiguredStart => {
  if (typeof config.start === "object") {
    return { setting: `after ${formatCursor(config.start)}`, cursor: cursorOf(config.start) }
  }
  const start = readStart(config.start)
  return start._tag === "Block"
    ? { setting: start.number === 0 ? "earliest" : `${start.number}`, cursor: startOf(start.number) }
    : { setting: start.blocks === 0 ? "latest" : `latest-${start.blocks}`, cursor: null }
}

/** Checks the chain id, and resolves `start` to the cursor before the first block that is watched. */
export const resolveStart = Effect.fnUntraced(function* (
  chain: Chain,
  config: Config,
): Effect.fn.Return<Cursor, SourceError> {
  const { nodes } = chain
  yield* nodes.verify
  if (typeof config.start === "object")
    return yield* Effect.as(verifyCheckpoint(chain, config.start), cursorOf(config.start))
  const start = readStart(config.start)
  const earliest = findFirstBlock(nodes).pipe(Effect.map(startOf), Effect.catchTag("RpcFailure", unavailable))
  if (start._tag === "Block") return start.number === 0 ? yield* earliest : startOf(start.number)
  // The start is stored permanently, and a false head would skip every block up to it.
  const { latest } = yield* chain.tagged([]).pipe(
    Effect.tap(({ latest, by }) => proveHead(chain, by, latest)),
    Effect.retry({ times: nodes.list.length - 1, while: isMissing }),
    Effect.catchTag("RpcFailure", unavailable),
  )
  return latest.number > start.blocks ? startOf(latest.number - start.blocks) : yield* earliest
})
