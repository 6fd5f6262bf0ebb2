import type { Call } from "../rpc/client.ts"
import type { Header } from "../wire/header.ts"
import { optionalAddress, optionalQuantity } from "../wire/optional.ts"
import { MalformedAnswer, readObject, show, toQuantity } from "../wire/values.ts"
import { type Frame, hasFailed, optionalHash, type Raw, readFrame, readList, type TransactionTrace } from "./frames.ts"

/** One way to ask a node for traces. The readers throw `MalformedAnswer`. */
export interface TraceMethod {
  readonly name: string
  readonly ofBlock: (header: Header) => Call
  readonly readBlock: (answer: unknown, header: Header) => ReadonlyArray<TransactionTrace>
  readonly ofTransaction: (hash: string) => Call
  readonly readTransaction: (answer: unknown, hash: string) => ReadonlyArray<TransactionTrace>
}

const readTree = (
  answer: unknown,
  hash: string | null,
  blockHash: string | null = null,
): ReadonlyArray<TransactionTrace> => {
  if (answer === undefined || answer === null) return []
  const root = readObject(answer, "a traced call")
  // A node that ignores the tracer's name returns opcodes, which would look like a transaction without calls.
  if (root["type"] === undefined) throw new MalformedAnswer(`callTracer is not supported: it returned ${show(root)}`)
  const frames: Array<Frame> = []
  const visit = (raw: Raw, path: Frame["path"]) => {
    if (hasFailed(raw)) return
    const frame = path.length === 0 ? null : readFrame(raw, path)
    if (frame !== null) frames.push(frame)
    for (const [i, call] of readList(raw["calls"], "the calls of a traced call").entries())
      visit(readObject(call, "a traced call"), [...path, i])
  }
  visit(root, [])
  return [{ hash, blockHash, to: optionalAddress(root["to"]), frames }]
}

const TRACER = { tracer: "callTracer" }

const callTracer: TraceMethod = {
  name: "debug_traceBlockByHash",
  ofBlock: ({ hash }) => ({ method: callTracer.name, params: [hash, TRACER] }),
  readBlock: (answer, { hash }) =>
    readList(answer, "the trace of a block").flatMap((one) => {
      const item = readObject(one, "the trace of a transaction")
      if ("type" in item) return readTree(item, optionalHash(item["txHash"]), hash)
      if (hasFailed(item)) throw new MalformedAnswer(`a transaction was not traced: ${show(item["error"])}`)
      return readTree(item["result"], optionalHash(item["txHash"]), hash)
    }),
  ofTransaction: (hash) => ({ method: "debug_traceTransaction", params: [hash, TRACER] }),
  readTransaction: readTree,
}

/** An item of `trace_block` with the field names of `callTracer`. */
const actionOf = ({ type, action, result }: Raw): Raw => {
  const raw = readObject(action, "the action of a trace")
  if (type === "create") return { ...raw, type, to: readObject(result ?? {}, "the result of a trace")["address"] }
  if (type === "suicide" || type === "selfdestruct")
    return { type, from: raw["address"], to: raw["refundAddress"], value: raw["balance"] }
  return { ...raw, type: type === "call" ? raw["callType"] : type }
}

const pathOf = ({ traceAddress }: Raw): Frame["path"] => readList(traceAddress, "a traceAddress").map(Number)

/**
 * Walks the items as a tree, because calls inside a reverted call have no error of their own. Paths may have gaps
 * where a node leaves out calls of precompiled contracts.
 */
const readItems = (hash: string, items: ReadonlyArray<Raw>): TransactionTrace => {
  const distinct = new Map(items.map((item) => [pathOf(item).join(), item]))
  if (distinct.size < items.length) throw new MalformedAnswer(`the trace of transaction ${hash} repeats a traceAddress`)
  const root = distinct.get("")
  distinct.delete("")
  const unread = Map.groupBy(distinct.values(), (item) => pathOf(item).slice(0, -1).join())
  const incomplete = () => new MalformedAnswer(`the trace of transaction ${hash} lacks some calls`)
  if (root === undefined) throw incomplete()
  const frames: Array<Frame> = []
  const visit = (item: Raw, isInReverted: boolean) => {
    const path = pathOf(item)
    const calls = unread.get(path.join()) ?? []
    unread.delete(path.join())
    const isReverted = isInReverted || hasFailed(item)
    if (!isReverted && calls.length < (optionalQuantity(item["subtraces"]) ?? 0)) throw incomplete()
    const frame = isReverted || item === root ? null : readFrame(actionOf(item), path)
    if (frame !== null) frames.push(frame)
    for (const call of calls.toSorted((a, b) => pathOf(a).at(-1)! - pathOf(b).at(-1)!)) visit(call, isReverted)
  }
  visit(root, false)
  if (unread.size > 0) throw incomplete()
  return { hash, blockHash: optionalHash(root["blockHash"]), to: optionalAddress(actionOf(root)["to"]), frames }
}

const readFlat = (answer: unknown): ReadonlyArray<TransactionTrace> => {
  const items = readList(answer, "the trace of a block").map((one) => readObject(one, "a trace"))
  // Rewards belong to no transaction.
  const byHash = Map.groupBy(items, (item) =>
    item["type"] === "reward" ? null : optionalHash(item["transactionHash"]),
  )
  return [...byHash].flatMap(([hash, own]) => (hash === null ? [] : [readItems(hash, own)]))
}

const traceBlock: TraceMethod = {
  name: "trace_block",
  ofBlock: ({ number }) => ({ method: traceBlock.name, params: [toQuantity(number)] }),
  readBlock: readFlat,
  ofTransaction: (hash) => ({ method: "trace_transaction", params: [hash] }),
  readTransaction: readFlat,
}

/** `trace_filter` is not among them: its results do not show whether a caller reverted. */
export const TRACE_METHODS: ReadonlyArray<TraceMethod> = [callTracer, traceBlock]
