import { Effect, Result } from "effect"
import type { ConfiguredStart, Cursor, SourceError } from "../../../core/plugin/index.ts"
import { formatCursor, nextOf, SourceRefused, startOf } from "../../../core/plugin/index.ts"
import type { Checkpoint, Start } from "./config.ts"
import { RpcFailure, unavailable } from "./errors.ts"
import type { Nodes } from "./nodes.ts"

/** A parsed `start`: a block number, or a number of blocks before the head. */
export type StartAt =
  | { readonly _tag: "Block"; readonly number: number }
  | { readonly _tag: "BeforeHead"; readonly blocks: number }

export const readStart = (start: Start): StartAt => {
  if (typeof start === "number") return { _tag: "Block", number: start }
  if (typeof start === "object") return { _tag: "Block", number: nextOf(start) }
  if (start === "earliest") return { _tag: "Block", number: 0 }
  return { _tag: "BeforeHead", blocks: start === "latest" ? 0 : Number(start.slice("latest-".length)) }
}

/** What `findStart` may have to know of a chain. */
export interface StartReads {
  /** The lowest block that any node has. */
  readonly earliest: Effect.Effect<number, RpcFailure | SourceRefused>
  readonly latest: Effect.Effect<number, RpcFailure | SourceRefused>
  readonly hashAt: (block: number) => Effect.Effect<string, RpcFailure | SourceRefused>
}

/** The oldest block of a node. */
export interface Oldest {
  readonly number: number
  /** Whether the chain has nothing before it, although it is not block 0. */
  readonly beginsChain?: boolean
}

/** The lowest block that any node has. The start is permanent, so this fails while a silent node may have earlier ones. */
export const findEarliest = Effect.fnUntraced(function* <Node>(
  nodes: Pick<Nodes<Node>, "list" | "use" | "on">,
  oldestAt: (node: Node) => Effect.Effect<Oldest, RpcFailure>,
): Effect.fn.Return<number, RpcFailure | SourceRefused> {
  const asked = yield* nodes.use((node) => Effect.map(oldestAt(node), (oldest) => ({ node, oldest })))
  let first = asked.oldest
  const unanswered: Array<string> = []
  for (const node of nodes.list) {
    if (first.number === 0 || node === asked.node) continue
    const oldest = yield* Effect.result(nodes.on(node, oldestAt))
    if (Result.isSuccess(oldest)) first = oldest.success.number < first.number ? oldest.success : first
    else if (oldest.failure.kind !== "wrong-chain") unanswered.push(oldest.failure.reason)
  }
  const { number } = first
  if (number === 0) return 0
  const starts = `the network starts at block ${number}`
  if (first.beginsChain) return yield* Effect.as(Effect.logInfo(`${starts}, the first one of the chain`), number)
  if (unanswered.length > 0) {
    const reason = `the earliest block found is ${number}, but a node that does not answer may have earlier ones (${unanswered.join("; ")}); wait for it, remove its URL, or set start to ${number}`
    return yield* new RpcFailure({ kind: "unreachable", reason })
  }
  yield* Effect.logWarning(
    `${starts}, the earliest that any of its nodes has; if the chain is older, its history needs an archive node`,
  )
  return number
})

const cursorOf = ({ primary, secondary }: Checkpoint): Cursor => ({ primary, secondary })

/** Refuses a checkpoint on an orphaned fork: the new network could not retract what the deleted one delivered. */
const verifyCheckpoint = Effect.fnUntraced(function* (reads: StartReads, { primary, hash }: Checkpoint) {
  if (hash === undefined) return
  const found = yield* reads.hashAt(primary)
  if (found === hash || found === hash.toLowerCase()) return
  return yield* new SourceRefused({
    reason:
      `start names block ${primary} with hash ${hash}, but the node has ${found} there. If the chain was ` +
      "reorganised, set start to a block before the fork, and check the receivers from that block on with the command `reconcile`",
  })
})

/** Normalises `start`, so that replacing "earliest" with 0 does not count as a change. */
export const configuredStart = (config: { readonly start: Start }): ConfiguredStart => {
  if (typeof config.start === "object") {
    return { setting: `after ${formatCursor(config.start)}`, cursor: cursorOf(config.start) }
  }
  const start = readStart(config.start)
  return start._tag === "Block"
    ? { setting: start.number === 0 ? "earliest" : `${start.number}`, cursor: startOf(start.number) }
    : { setting: start.blocks === 0 ? "latest" : `latest-${start.blocks}`, cursor: null }
}

/** Checks the chain of the nodes, and resolves `start` to the cursor before the first block that is watched. */
export const findStart = (
  nodes: Pick<Nodes, "verify">,
  setting: Start,
  reads: StartReads,
): Effect.Effect<Cursor, SourceError> =>
  Effect.gen(function* () {
    yield* nodes.verify
    if (typeof setting === "object") return yield* Effect.as(verifyCheckpoint(reads, setting), cursorOf(setting))
    const start = readStart(setting)
    const first = start._tag === "Block" ? start.number : (yield* reads.latest) - start.blocks
    return startOf(first > 0 ? first : yield* reads.earliest)
  }).pipe(Effect.catchTag("RpcFailure", unavailable))
