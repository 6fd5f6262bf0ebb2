import { Effect } from "effect"
import { type Cursor, startOf } from "../../../core/model/cursor.ts"
import type { SourceError, SourceRefused } from "../../../core/plugin/error.ts"
import type { ConfiguredStart } from "../../../core/plugin/source.ts"
import { type Config, readStart } from "./config.ts"
import { proveHead } from "./head/proven-head.ts"
import type { Chain } from "./reading/chain.ts"
import { findFirstBlock } from "./reading/first-block.ts"
import { type RpcFailure, unavailable } from "./rpc/errors.ts"
import type { Nodes } from "./rpc/nodes.ts"

const isMissing = (error: RpcFailure | SourceRefused): boolean =>
  error._tag === "RpcFailure" && error.kind === "missing"

/** Normalises `start`, so that replacing "earliest" with 0 does not count as a change. */
export const configuredStart = (config: Config): ConfiguredStart => {
  const start = readStart(config.start)
  return start._tag === "Block"
    ? { setting: start.number === 0 ? "earliest" : `${start.number}`, cursor: startOf(start.number) }
    : { setting: start.blocks === 0 ? "latest" : `latest-${start.blocks}`, cursor: null }
}

/** Checks the chain id, and resolves `start` to the cursor before the first block that is watched. */
export const resolveStart = Effect.fnUntraced(function* (
  chain: Chain,
  nodes: Nodes,
  config: Config,
): Effect.fn.Return<Cursor, SourceError> {
  yield* nodes.verify
  const start = readStart(config.start)
  const earliest = findFirstBlock(nodes).pipe(Effect.map(startOf), Effect.catchTag("RpcFailure", unavailable))
  if (start._tag === "Block") return start.number === 0 ? yield* earliest : startOf(start.number)
  // The start is stored permanently, and a false head would skip every block up to it.
  const { latest } = yield* chain.tagged([]).pipe(
    Effect.tap(({ latest, by }) => proveHead(chain, nodes, by, latest)),
    Effect.retry({ times: nodes.list.length - 1, while: isMissing }),
    Effect.catchTag("RpcFailure", unavailable),
  )
  return latest.number > start.blocks ? startOf(latest.number - start.blocks) : yield* earliest
})
