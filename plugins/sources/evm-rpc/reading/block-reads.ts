import { Effect, Result } from "effect"
import type { Answer, Call } from "../rpc/client.ts"
import { RpcFailure } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import { type Header, namesNoParent, readHeader, readHeaderAt } from "../wire/header.ts"
import { isWordHex, readObject, toQuantity } from "../wire/values.ts"

/** The call for a block without its transactions. */
export const blockByNumber = (tag: string | number): Call => ({
  method: "eth_getBlockByNumber",
  params: [typeof tag === "number" ? toQuantity(tag) : tag, false],
})

export const blockByHash = (hash: string): Call => ({ method: "eth_getBlockByHash", params: [hash, false] })

/** The call for a block with its transactions. */
export const fullBlockByNumber = (number: number): Call => ({
  method: "eth_getBlockByNumber",
  params: [toQuantity(number), true],
})

export const fullBlockByHash = (hash: string): Call => ({ method: "eth_getBlockByHash", params: [hash, true] })

export const codeAt = (address: string): Call => ({ method: "eth_getCode", params: [address, "latest"] })

/** The failure for answers of a node that belong to different forks. Reading again resolves that. */
export const changed = (node: RpcNode, what: string): RpcFailure =>
  node.client.failure("missing", `${what}; the chain changed while it was read`)

/** The failure for answers that belong to different forks, and may come from several nodes. */
export const chainChanged = (what: string): RpcFailure =>
  new RpcFailure({ kind: "missing", reason: `${what}; the chain changed while it was read` })

export const lacks = (node: RpcNode, number: number): RpcFailure =>
  node.client.failure("missing", `the node does not have block ${number}`)

/**
 * Fills in the parent hash of an empty block that names no parent. When Hardhat mines many blocks at once, as for
 * `hardhat_mine`, it writes zeros there, and the blocks would never link. A chain's first block stays as it is.
 */
const withParent = (node: RpcNode, header: Header | null): Effect.Effect<Header | null, RpcFailure> => {
  if (header === null || header.number === 0 || header.transactions !== 0 || !namesNoParent(header))
    return Effect.succeed(header)
  return node.client
    .getWith(blockByNumber(header.number - 1), (block) => readHeaderAt(block, header.number - 1))
    .pipe(
      Effect.map((parent) => (parent === null ? header : { ...header, parentHash: parent.hash })),
      Effect.catchIf(
        ({ kind }) => kind === "missing" || kind === "refused",
        () => Effect.succeed(header),
      ),
    )
}

/** Reads a header that a node has served, and learns from it whether the chain executes its blocks later. */
const readServed = (node: RpcNode, read: () => Header | null): Effect.Effect<Header | null, RpcFailure> =>
  node.client
    .read(() => {
      const header = read()
      if (header?.isExecutedLater) node.execution.isLater = true
      return header
    })
    .pipe(Effect.flatMap((header) => withParent(node, header)))

/** The block that was asked for by number; null if the node does not have it. */
export const headerAt = (node: RpcNode, answer: Answer, number: number): Effect.Effect<Header | null, RpcFailure> =>
  Effect.flatMap(Effect.fromResult(answer), (block) => readServed(node, () => readHeaderAt(block, number)))

/** The block that was asked for by a tag; null if the node does not have it. */
export const headerOfTag = (node: RpcNode, answer: Answer): Effect.Effect<Header | null, RpcFailure> =>
  Effect.flatMap(Effect.fromResult(answer), (block) => readServed(node, () => readHeader(block)))

/** Fetches a header. Null if the node returns none, or fails in a way that `meansAbsent` accepts. */
export const headerOrNull = (
  node: RpcNode,
  call: Call,
  meansAbsent: (failure: RpcFailure) => boolean,
): Effect.Effect<Header | null, RpcFailure> =>
  node.client.call(call).pipe(
    Effect.flatMap((block) => readServed(node, () => readHeader(block))),
    Effect.catchIf(meansAbsent, () => Effect.succeed(null)),
  )

/** The newest block, which every node has. */
export const latestHeader = Effect.fnUntraced(function* (
  node: RpcNode,
  answer: Answer,
): Effect.fn.Return<Header, RpcFailure> {
  const latest = yield* headerOfTag(node, answer)
  if (latest === null) return yield* node.client.failure("malformed", "the node has no newest block")
  return latest
})

export const fetchLatestHeader = (node: RpcNode): Effect.Effect<Header, RpcFailure> =>
  Effect.flatMap(Effect.result(node.client.call(blockByNumber("latest"))), (answer) => latestHeader(node, answer))

/** The numbers `from` to `to`, both included; empty if `to` is lower. */
export const blockNumbers = (from: number, to: number): ReadonlyArray<number> =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i)

/** The hashes of a block's transactions. Fails if the block was replaced. */
export const transactionHashes = Effect.fnUntraced(function* (
  node: RpcNode,
  { number, hash }: Pick<Header, "number" | "hash">,
) {
  const block = yield* node.client.call(blockByNumber(number))
  const present = yield* headerAt(node, Result.succeed(block), number)
  if (present?.hash !== hash) return yield* changed(node, `the node has another block ${number}`)
  const { transactions } = readObject(block, "a block")
  return Array.isArray(transactions) ? transactions.filter(isWordHex).map((one) => one.toLowerCase()) : []
})

/** Fetches a block with its transactions. It asks by number, which also proves that the node is on the block's fork. */
export const fullBlockOf = Effect.fnUntraced(function* (
  node: RpcNode,
  { number, hash }: Pick<Header, "number" | "hash">,
) {
  const block = yield* node.client.call(fullBlockByNumber(number))
  const header = yield* node.client.read(() => readHeader(block))
  if (header === null) return yield* lacks(node, number)
  if (header.hash !== hash) return yield* changed(node, `the node has another block ${number}`)
  return block
})
