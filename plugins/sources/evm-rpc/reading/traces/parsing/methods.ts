import type { Call } from "../../../rpc/client.ts"
import type { Header } from "../../../wire/header.ts"
import {
  MalformedAnswer,
  optionalAddress,
  optionalQuantity,
  readObject,
  show,
  toQuantity,
  UnexpectedResult,
} from "../../../wire/values.ts"
import { type Calls, type Frame, hasFailed, optionalHash, type Raw, readFrame, readList } from "./frames.ts"

/** The part of an answer that is about one transaction. */
export interface TransactionTrace {
  /** The transaction's hash; null if the node names none. */
  readonly hash: string | null
  readonly blockHash: string | null
  /**
   * Reads the transaction's calls; null if some are missing. Throws `MalformedAnswer`, which concerns only this
   * transaction.
   */
  readonly read: () => Calls | null
}

/** A call for traces. `plain` is the same call without the options that a node may refuse. */
export type TraceCall = Call & { readonly plain?: Call }

/** One way to ask a node for traces. The readers throw `MalformedAnswer`. */
export interface TraceMethod {
  readonly name: string
  readonly ofBlock: (header: Header) => TraceCall
  readonly readBlock: (answer: unknown, header: Header) => ReadonlyArray<TransactionTrace>
  readonly ofTransaction: (hash: string) => TraceCall
  /** Reads the answer about one transaction; null if the trace or some of its calls are missing. */
  readonly readTransaction: (answer: unknown, hash: string) => Calls | null
}

const callsOf = ({ from, to, input }: Raw, isReverted: boolean, frames: ReadonlyArray<Frame>): Calls => ({
  from: optionalAddress(from),
  to: optionalAddress(to),
  input: typeof input === "string" ? input : "0x",
  isReverted,
  frames,
})

const readTree = (answer: unknown): Calls | null => {
  if (answer === undefined || answer === null) return null
  const root = readObject(answer, "a traced call")
  // A node that ignores the tracer's name returns opcodes, which would look like a transaction without calls.
  if (root["type"] === undefined)
    throw new UnexpectedResult("callTracer is not supported: it returned", show(root), "unsupported")
  const frames: Array<Frame> = []
  const visit = (caller: Raw, above: Frame["path"]) => {
    for (const [i, one] of readList(caller["calls"], "the calls of a traced call").entries()) {
      const raw = readObject(one, "a traced call")
      if (hasFailed(raw)) continue
      const path = [...above, i]
      const frame = readFrame(raw, path)
      if (frame !== null) frames.push(frame)
      visit(raw, path)
    }
  }
  visit(root, [])
  return callsOf(root, hasFailed(root), frames)
}

/** How long a node may trace each transaction. geth allows 5 s by default; the request itself ends after 30 s. */
const TIMEOUT = "25s"

/** The call of a `debug` method for the block or transaction with this hash. */
export const debugCall = (method: string, hash: string, options: object): TraceCall => ({
  method,
  params: [hash, { ...options, timeout: TIMEOUT }],
  plain: { method, params: [hash, options] },
})

const TRACER = { tracer: "callTracer" }

const callTracer: TraceMethod = {
  name: "debug_traceBlockByHash",
  ofBlock: ({ hash }) => debugCall(callTracer.name, hash, TRACER),
  readBlock: (answer, { hash }) =>
    readList(answer, "the trace of a block").map((one) => {
      const item = readObject(one, "the trace of a transaction")
      const read = () => {
        if ("type" in item) return readTree(item)
        if (hasFailed(item)) throw new UnexpectedResult("a transaction was not traced:", show(item["error"]))
        return readTree(item["result"])
      }
      return { hash: optionalHash(item["txHash"]), blockHash: hash, read }
    }),
  ofTransaction: (hash) => debugCall("debug_traceTransaction", hash, TRACER),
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
 * Besu also marks a call that succeeded as reverted, if another at the same depth reverted. Returns the items that may
 * be such calls.
 */
const perhapsNotReverted = (items: ReadonlyArray<Raw>): ReadonlySet<Raw> => {
  const reverted = items.filter((item) => item["error"] === "Reverted")
  const byDepth = Map.groupBy(reverted, (item) => pathOf(item).length)
  return new Set([...byDepth.values()].filter(({ length }) => length > 1).flat())
}

/**
 * Walks the items as a tree, because calls inside a reverted call have no error of their own. Paths may have gaps
 * where a node leaves out calls of precompiled contracts. Frames that only Besu may have reverted wrongly are doubtful.
 */
const readItems = (hash: string, items: ReadonlyArray<Raw>): Calls | null => {
  const distinct = new Map(items.map((item) => [pathOf(item).join(), item]))
  if (distinct.size < items.length) throw new MalformedAnswer(`the trace of transaction ${hash} repeats a traceAddress`)
  const root = distinct.get("")
  distinct.delete("")
  const unread = Map.groupBy(distinct.values(), (item) => pathOf(item).slice(0, -1).join())
  if (root === undefined) return null
  const suspects = perhapsNotReverted(items)
  const frames: Array<Frame> = []
  let lacksCalls = false
  const visit = (item: Raw, isInReverted: boolean, isInSuspect: boolean) => {
    const path = pathOf(item)
    const calls = unread.get(path.join()) ?? []
    unread.delete(path.join())
    const isDoubtful = isInSuspect || suspects.has(item)
    const isReverted = isInReverted || (item !== root && hasFailed(item) && !suspects.has(item))
    if (!isReverted && !isDoubtful && !hasFailed(root))
      lacksCalls ||= calls.length < (optionalQuantity(item["subtraces"]) ?? 0)
    const action = isReverted || item === root ? null : actionOf(item)
    // A creation that is marked as reverted names no contract.
    const frame =
      action === null || (isDoubtful && optionalAddress(action["to"]) === null) ? null : readFrame(action, path)
    if (frame !== null) frames.push(isDoubtful ? { ...frame, isDoubtful } : frame)
    for (const call of calls.toSorted((a, b) => pathOf(a).at(-1)! - pathOf(b).at(-1)!))
      visit(call, isReverted, isDoubtful)
  }
  visit(root, false, false)
  return lacksCalls || unread.size > 0 ? null : callsOf(actionOf(root), hasFailed(root), frames)
}

const readFlat = (answer: unknown): ReadonlyArray<TransactionTrace> => {
  const items = readList(answer, "the trace of a block").map((one) => readObject(one, "a trace"))
  // Rewards belong to no transaction.
  const byHash = Map.groupBy(items, (item) =>
    item["type"] === "reward" ? null : optionalHash(item["transactionHash"]),
  )
  return [...byHash].flatMap(([hash, own]) =>
    hash === null ? [] : [{ hash, blockHash: optionalHash(own[0]!["blockHash"]), read: () => readItems(hash, own) }],
  )
}

const traceBlock: TraceMethod = {
  name: "trace_block",
  ofBlock: ({ number }) => ({ method: traceBlock.name, params: [toQuantity(number)] }),
  readBlock: readFlat,
  ofTransaction: (hash) => ({ method: "trace_transaction", params: [hash] }),
  readTransaction: (answer, hash) =>
    readFlat(answer)
      .find((trace) => trace.hash === hash)
      ?.read() ?? null,
}

/**
 * The ways to ask a node for traces. `trace_filter` is not among them, because its results do not show whether a caller
 * reverted.
 */
export const TRACE_METHODS: ReadonlyArray<TraceMethod> = [callTracer, traceBlock]
