import { Effect, Result } from "effect"
import type { SourceRefused } from "../../../../../core/plugin/index.ts"
import { NEAR_BLOCKS } from "../../config.ts"
import { isTransient, RpcFailure } from "../../rpc/errors.ts"
import type { Nodes, RpcNode } from "../../rpc/nodes.ts"
import {
  allUnread,
  isDirect,
  joinStates,
  type StateAnswers,
  type StateRequest,
  temporarily,
  type Unread,
} from "../../selectors/reads/request.ts"
import type { Header } from "../../wire/header.ts"
import { blockByNumber, fetchLatestHeader, headerAt, headerOrNull, lacks } from "../block-reads.ts"
import { blockOfHeight, heightReader } from "../gaps.ts"
import type { BlockId } from "./block-proof.ts"
import { type ReadBlock, readOnNode } from "./node-reader.ts"
import { exceedsLimit, hasDropped, hidesMissingState, lacksState } from "./refusals.ts"

const BLOCKS_AT_ONCE = 4

/** How often a read with `orLater` moves on to a new head, because its block was replaced. */
const NEW_HEADS = 3

/** Reads the state after a block, or after an earlier one of its fork. There is no value before the first block. */
export const readState = (
  nodes: Nodes,
  block: ReadBlock,
  requests: ReadonlyArray<StateRequest>,
): Effect.Effect<StateAnswers, SourceRefused> =>
  // These nodes would answer any other too, and wrongly.
  requests.every(isDirect)
    ? readAtDistances(nodes, block, requests, (at, some) => readAfter(nodes, at, some))
    : Effect.die(new Error("a read of another network or of a plugin was sent to these nodes"))

/** Finds the block that each request's `blocksAgo` names, and calls `read` with it. */
export const readAtDistances = Effect.fnUntraced(function* (
  nodes: Nodes,
  block: ReadBlock,
  requests: ReadonlyArray<StateRequest>,
  read: (block: ReadBlock, requests: ReadonlyArray<StateRequest>) => Effect.Effect<StateAnswers, SourceRefused>,
): Effect.fn.Return<StateAnswers, SourceRefused> {
  if (requests.every(({ blocksAgo }) => blocksAgo === 0)) return yield* read(block, requests)
  const byDistance = Map.groupBy(requests, ({ blocksAgo }) => blocksAgo)
  const distances = [...byDistance.keys()].filter((back) => back > 0 && back <= block.number)
  const earlier = yield* nodes
    .use((node) => earlierBlocks(node, block, distances), { from: block.number - Math.max(0, ...distances) })
    .pipe(
      Effect.catchTag("RpcFailure", (failure) => Effect.succeed(failure)),
      Effect.cached,
    )
  const readGroup = Effect.fnUntraced(function* ([back, group]: readonly [number, ReadonlyArray<StateRequest>]) {
    if (back === 0) return yield* read(block, group)
    if (back > block.number) return { answers: new Map(group.map(({ key }) => [key, null])), unread: new Map() }
    const blocks = yield* earlier
    if (blocks instanceof Map) return yield* read(blocks.get(back)!, group)
    return allUnread(group, temporarily(blocks.reason))
  })
  return joinStates(yield* Effect.forEach(byDistance, readGroup, { concurrency: BLOCKS_AT_ONCE }))
})

/**
 * Reads the state after a block. What one node leaves unanswered is asked of the next, once, so a read that no node
 * serves does not affect the others.
 */
const readAfter = Effect.fnUntraced(function* (
  nodes: Nodes,
  block: ReadBlock,
  requests: ReadonlyArray<StateRequest>,
  newHeads: number = block.orLater === true ? NEW_HEADS : 0,
): Effect.fn.Return<StateAnswers, SourceRefused> {
  const open = new Map(requests.map((request) => [request.key, request]))
  const answers = new Map<string, string | null>()
  const unread = new Map<string, Unread>()
  if (open.size === 0) return { answers, unread }
  const dropped = new Set<RpcNode>()
  const refusing = new Set<RpcNode>()
  const limiting = new Set<RpcNode>()
  let mayBeReplaced = false

  const ask = Effect.fnUntraced(function* (node: RpcNode) {
    const failures: Array<RpcFailure> = []
    for (const [key, answer] of yield* readOnNode(node, block, [...open.values()]))
      if (Result.isFailure(answer)) failures.push(answer.failure)
      else {
        answers.set(key, answer.success)
        open.delete(key)
      }
    const [failure] = failures
    if (failure === undefined) return
    mayBeReplaced ||= failures.some(lacksState)
    if (failures.every(lacksState) || (yield* hidesMissingState(node, block.number, failures))) {
      if (yield* hasDropped(node, block.number, failure)) dropped.add(node)
    } else if (failure.kind === "unreachable" || failure.kind === "quota") return yield* failure
    else if (!failures.some(isTransient)) refusing.add(node)
    if (failures.every(exceedsLimit)) limiting.add(node)
    // Refusing a read must not bench a node that serves blocks and logs.
    return yield* new RpcFailure({ kind: "missing", reason: failure.reason })
  })

  const reason = yield* nodes.use(ask, { from: block.number }).pipe(
    Effect.as(null),
    Effect.catchTag("RpcFailure", (failure) => Effect.succeed(failure.reason)),
  )
  if (reason !== null && mayBeReplaced && newHeads > 0) {
    const head = yield* Effect.orElseSucceed(
      nodes.use((node) => headInPlaceOf(node, block)),
      () => null,
    )
    if (head !== null) return yield* readAfter(nodes, { ...block, ...head }, requests, newHeads - 1)
  }
  if (reason !== null) {
    const remaining = nodes.list.filter((node) => !node.isForked && !dropped.has(node))
    const isGone = dropped.size > 0 && remaining.length === 0
    const isTemporary = remaining.some((node) => !refusing.has(node))
    const exceedsLimits = limiting.size > 0 && remaining.every((node) => limiting.has(node))
    for (const key of open.keys()) unread.set(key, { isGone, isTemporary, exceedsLimits, reason })
  }
  return { answers, unread }
})

/** Returns a node's head if a reorg has removed a block, and otherwise null. A node that is far behind has not. */
const headInPlaceOf = Effect.fnUntraced(function* (node: RpcNode, { number, hash }: BlockId) {
  const head = yield* fetchLatestHeader(node)
  const present = head.number <= number ? head : yield* headerOrNull(node, blockByNumber(number), lacksState)
  return present?.hash === hash || head.number < number - NEAR_BLOCKS ? null : head
})

/**
 * The blocks that lie these distances before a block, on its fork. For a height that the chain skipped, it is the
 * block before that height.
 */
const earlierBlocks = Effect.fnUntraced(function* (
  node: RpcNode,
  { number, hash }: BlockId,
  distances: ReadonlyArray<number>,
) {
  const own = blockByNumber(number)
  const answers = yield* node.client.batch([own, ...distances.map((back) => blockByNumber(number - back)), own])
  const first = yield* headerAt(node, answers[0]!, number)
  const last = yield* headerAt(node, answers.at(-1)!, number)
  if (first?.hash !== hash || last?.hash !== hash) return yield* lacks(node, number)
  const heightAt = heightReader(node, last)
  const blocks = new Map<number, Header>()
  for (const [i, back] of distances.entries()) {
    const height = yield* heightAt(answers[i + 1]!, number - back)
    const header = height && (yield* blockOfHeight(node, height))
    if (header === null || (back === 1 && header.hash !== last.parentHash)) return yield* lacks(node, number - back)
    blocks.set(back, header)
  }
  return blocks
})
