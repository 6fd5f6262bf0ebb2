import { Effect, Result } from "effect"
import type { Answer } from "../rpc/client.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import type { Header } from "../wire/header.ts"
import { blockByHash, blockByNumber, fetchLatestHeader, headerAt, headerOrNull, lacks } from "./block-reads.ts"

/*
 * Some chains skip block numbers. A height is skipped only if a later block names an earlier one as its parent: a node that
 * merely lacks the block cannot show that. A skipped height is represented by a header that carries the hash of the block
 * before it, so parent links, ranges and fork detection need no special case.
 */

/** A block and its parent. The heights between them have no block. */
interface Link {
  readonly parent: Header
  readonly child: Header
}

const skippedHeight = (number: number, { hash, timestamp }: Header): Header => ({
  number,
  hash,
  parentHash: hash,
  timestamp,
  bloom: null,
  miner: null,
  transactions: 0,
  gasUsed: null,
  gasLimit: null,
  baseFeePerGas: null,
})

/** False for a height that the chain skipped. */
export const isBlock = ({ hash, parentHash }: Header): boolean => hash !== parentHash

/** The block that a height stands for: itself, or the last one before it if it is skipped. Only a block has state. */
export const blockOfHeight = Effect.fnUntraced(function* (node: RpcNode, height: Header) {
  if (isBlock(height)) return height
  return (yield* headerOrNull(node, blockByHash(height.hash), () => false)) ?? (yield* lacks(node, height.number))
})

/**
 * Whether a failure may mean that the chain skipped a height. Nodes answer one with null or with an error of their own
 * wording.
 */
const mayMeanSkipped = ({ kind }: RpcFailure): boolean => kind === "missing" || kind === "refused"

const mayBeSkipped = (answer: Answer): boolean =>
  Result.isSuccess(answer) ? answer.success === null : mayMeanSkipped(answer.failure)

/** Finds a block after `height` whose previous height is empty. Uses exponential search, because most gaps are short. */
const blockAfter = Effect.fnUntraced(function* (node: RpcNode, height: number, bound: Header) {
  let low = height
  let high = bound
  for (let step = 1; high.number - low > 1; step *= 2) {
    const probe = Math.min(low + step, Math.floor((low + high.number) / 2))
    const found = yield* headerOrNull(node, blockByNumber(probe), mayMeanSkipped)
    if (found?.number === probe) high = found
    else low = probe
  }
  return high
})

/** The oldest block of nodes that lack earlier ones, so that a retry does not search for it again. */
const oldestBlocks = new WeakMap<RpcNode, Header>()

const parentOf = Effect.fnUntraced(function* (node: RpcNode, child: Header) {
  const parent = yield* headerOrNull(node, blockByHash(child.parentHash), mayMeanSkipped)
  return parent?.hash === child.parentHash && parent.number < child.number ? parent : null
})

/** The link that spans a height; null if the node cannot show one. */
const linkOver = Effect.fnUntraced(
  function* (node: RpcNode, height: number, latest: Header | undefined): Effect.fn.Return<Link | null, RpcFailure> {
    const oldest = oldestBlocks.get(node)
    if (oldest !== undefined && height < oldest.number && (yield* parentOf(node, oldest)) === null) {
      // It may also have been reorganised away since.
      if ((yield* headerOrNull(node, blockByNumber(oldest.number), mayMeanSkipped))?.hash === oldest.hash) return null
    }
    let bound = latest ?? (yield* fetchLatestHeader(node))
    while (bound.number > height) {
      const child = yield* blockAfter(node, height, bound)
      const parent = yield* parentOf(node, child)
      if (parent === null) oldestBlocks.set(node, child)
      if (parent === null || parent.number === child.number - 1) return null
      if (parent.number < height) return { parent, child }
      bound = parent
    }
    return null
  },
  Effect.catchIf(
    ({ kind }) => kind === "unsupported",
    () => Effect.succeed(null),
  ),
)

/**
 * Makes a reader for the answers of one request, like `headerAt`, that also knows skipped heights.
 *
 * @param latest the node's head, if it came with the answers
 */
export const heightReader = (node: RpcNode, latest?: Header) => {
  let link: Link | null | undefined
  const read = Effect.fnUntraced(function* (answer: Answer, number: number) {
    const isSpanned = link && link.parent.number < number && number < link.child.number
    // A node that lacks one block of a request usually lacks many: it is searched once.
    if (link !== null && !isSpanned) link = yield* linkOver(node, number, latest)
    return link ? skippedHeight(number, link.parent) : yield* headerAt(node, answer, number)
  })
  return (answer: Answer, number: number): Effect.Effect<Header | null, RpcFailure> =>
    mayBeSkipped(answer) && number < (latest?.number ?? Number.POSITIVE_INFINITY)
      ? read(answer, number)
      : headerAt(node, answer, number)
}

/** Reads the answers for these heights; null for those that the node lacks. */
export const readHeights = (
  node: RpcNode,
  answers: ReadonlyArray<Answer>,
  numbers: ReadonlyArray<number>,
  latest?: Header,
): Effect.Effect<ReadonlyArray<Header | null>, RpcFailure> => {
  const heightAt = heightReader(node, latest)
  return Effect.forEach(numbers, (number, i) =>
    heightAt(answers[i]!, number).pipe(
      Effect.catchIf(
        ({ kind }) => kind === "missing",
        () => Effect.succeed(null),
      ),
    ),
  )
}

export const headersOrNull = (node: RpcNode, numbers: ReadonlyArray<number>) =>
  Effect.flatMap(node.client.batch(numbers.map(blockByNumber)), (answers) => readHeights(node, answers, numbers))

/** Whether an answer about a height, such as its receipts, is empty because the chain skipped that height. */
export const isOfSkippedHeight = Effect.fnUntraced(function* (node: RpcNode, answer: Answer, number: number) {
  return mayBeSkipped(answer) && (yield* linkOver(node, number, undefined)) !== null
})
