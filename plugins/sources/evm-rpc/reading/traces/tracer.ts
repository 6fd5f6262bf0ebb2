/*
 * Gets the trace of a block from any node, and tells a trace that is not there yet from one that is lost. Giving up too
 * early would miss transfers by contracts, and waiting for a lost trace would stop the network.
 *
 * Nodes are asked in order of health, and their traces are merged until the caller has enough. Each node is tried with
 * its methods for whole blocks, and then with those for single transactions. If it refuses them all, `judgeRefusal`
 * decides whether that is final. A block is lost only if it is final for every node that may have traces.
 *
 * For example, the only node answers with errors for block 100. While its head is 100, the trace may be late, so the
 * read fails and can be repeated. If the errors have lasted 10 s and the node traces block 101, the fault lies with
 * block 100. One last attempt takes the transactions that can be traced, and if there are none, the block is lost as
 * "unclear".
 */
import { Clock, Effect, Result } from "effect"
import { inOrderOfHealth } from "../../../../shared/json-rpc/index.ts"
import { NEAR_BLOCKS } from "../../config.ts"
import { isTransient, RpcFailure } from "../../rpc/errors.ts"
import type { Nodes, RpcNode } from "../../rpc/nodes.ts"
import { type BlockTrace, mergeTraces } from "./parsing/block-trace.ts"
import type { TraceMethod } from "./parsing/methods.ts"
import { isBusy, isTooHeavy, type Refusal, refusalOf } from "./parsing/refusals.ts"
import type { Header } from "../../wire/header.ts"
import { blockByNumber, blockNumbers, fetchLatestHeader, headerAt, headerOrNull } from "../block-reads.ts"
import { traceBlock, type TraceRequest, traceSingly } from "./one-node.ts"
import { requestTrace } from "./requests.ts"
import { TraceTraits } from "./trace-traits.ts"

/** Why no node will trace a block. */
export type LostReason = Exclude<Refusal, "outage">

/** How far before a node's head to look for a block that it can trace. */
const PROBED = [0, 1, 4, 16]

/** How long the traces of a block must have failed before it is given up. */
const FAILING_MS = 10_000

/** Traces blocks with a network's nodes, and remembers what each node can trace. */
export class Tracer {
  /** The kinds of read whose last block was lost. Further losses of these are not checked by asking again. */
  readonly losing = new Set<"early" | "emitted">()
  readonly #nodes: Nodes
  readonly #traits: ReadonlyMap<RpcNode, TraceTraits>

  constructor(nodes: Nodes) {
    this.#nodes = nodes
    this.#traits = new Map(nodes.list.map((node) => [node, new TraceTraits()]))
  }

  /** Takes each transaction from the first node that traces it. Fails if none traces any, but some may later. */
  readonly trace = Effect.fnUntraced(function* (
    this: Tracer,
    request: Omit<TraceRequest, "isFinal">,
  ): Effect.fn.Return<BlockTrace | LostReason, RpcFailure> {
    const lacksTraces = (node: RpcNode) => this.#traits.get(node)!.support === "lacks"
    const order = inOrderOfHealth(this.#nodes.list).toSorted((a, b) => Number(lacksTraces(a)) - Number(lacksTraces(b)))
    const losses: Array<LostReason> = []
    const failures: Array<RpcFailure> = []
    const ignored: Array<RpcFailure> = []
    let trace: BlockTrace | null = null
    for (const node of order) {
      const result = yield* Effect.result(this.#ask(node, { ...request, isFinal: false }))
      if (Result.isFailure(result)) (lacksTraces(node) ? ignored : failures).push(result.failure)
      else if (typeof result.success === "string") losses.push(result.success)
      else trace = mergeTraces(trace, result.success)
      if (trace !== null && request.isEnough(trace)) break
    }
    if (trace !== null) return trace
    if (failures.length > 0 || losses.length === 0) return yield* waitsFor(request.header, [...failures, ...ignored])
    return losses.find((lost) => lost !== "unsupported") ?? "unsupported"
  })

  readonly #ask = Effect.fnUntraced(function* (this: Tracer, node: RpcNode, request: TraceRequest) {
    const traits = this.#traits.get(node)!
    // Refusals are returned and not thrown, because a node that cannot trace is not unhealthy.
    const answer = yield* this.#nodes.consult(node, () => tryMethods(node, traits, request))
    if (Result.isSuccess(answer)) return answer.success
    const failures = answer.failure
    const lost = yield* this.#nodes.consult(node, () => judgeRefusal(node, traits, request, failures))
    if (lost !== "unclear") return lost ?? (yield* failures.find((one) => refusalOf(one) !== "unsupported")!)
    // What is still omitted will not come, and must not cost the block's other transactions.
    const rest = yield* this.#nodes.consult(node, () => tryMethods(node, traits, { ...request, isFinal: true }))
    return Result.getOrElse(rest, () => lost)
  })
}

/** Whether a node that refused a whole block may trace its transactions: it lacks the method, or fails on one of them. */
const mayTraceSingly = (failure: RpcFailure): boolean => {
  const refusal = refusalOf(failure)
  return refusal === "unsupported" || (refusal !== "pruned" && failure.code !== undefined)
}

/** Tries the methods for blocks, and then those for transactions, until the trace is enough. */
const tryMethods = Effect.fnUntraced(function* (
  node: RpcNode,
  traits: TraceTraits,
  request: TraceRequest,
): Effect.fn.Return<Result.Result<BlockTrace, ReadonlyArray<RpcFailure>>, RpcFailure> {
  const { number } = request.header
  const failures: Array<RpcFailure> = []
  // A node that lacks the method for transactions may still have the one for blocks.
  const singly = (method: TraceMethod, ofBlock: RpcFailure) =>
    Effect.mapError(traceSingly(node, method, request), (failure) => {
      const refusal = refusalOf(failure)
      return refusal === "unsupported" || (refusal === "unclear" && traits.support !== "traces") ? ofBlock : failure
    })
  const attempts = traits.methods.map((method) => ({ method, ofBlock: null as RpcFailure | null }))
  let trace: BlockTrace | null = null
  for (const { method, ofBlock } of attempts) {
    if (trace !== null && (request.isEnough(trace) || ofBlock !== null)) break
    const result = yield* Effect.result(
      ofBlock === null
        ? Effect.catchIf(traceBlock(node, method, request), isTooHeavy, (heavy) => singly(method, heavy))
        : singly(method, ofBlock),
    )
    if (Result.isSuccess(result)) {
      if (trace === null) traits.noteMethod(method)
      trace = mergeTraces(trace, result.success)
      continue
    }
    const { failure } = result
    if (trace === null && isBusy(failure)) return yield* failure
    failures.push(failure)
    if (
      ofBlock === null &&
      !isTooHeavy(failure) &&
      (mayTraceSingly(failure) || (request.isFinal && isTransient(failure)))
    )
      attempts.push({ method, ofBlock: failure })
  }
  if (trace === null) return Result.fail(failures)
  traits.noteTrace(number, yield* Clock.currentTimeMillis)
  return Result.succeed(trace)
})

/** Whether a node that refused a block with every method will never trace it; null if it may. */
const judgeRefusal = Effect.fnUntraced(function* (
  node: RpcNode,
  traits: TraceTraits,
  request: TraceRequest,
  failures: ReadonlyArray<RpcFailure>,
): Effect.fn.Return<LostReason | null, RpcFailure> {
  const { number } = request.header
  const refusals = new Set(failures.map((failure) => refusalOf(failure)))
  refusals.delete("unsupported")
  if (refusals.size === 0 && traits.support === "lacks") return "unsupported"
  // This also proves that the node does not refuse everything, as it would with a revoked key.
  const head = (yield* fetchLatestHeader(node)).number
  traits.noteRefusal(refusals.size === 0 ? "unsupported" : "refused")
  if (refusals.size === 0) return "unsupported"
  if (head <= number) return null
  if (!refusals.has("outage")) {
    if (refusals.has("pruned")) return "pruned"
    if (head - number >= NEAR_BLOCKS && (yield* tracesLater(node, traits, request, head))) return "unclear"
  }
  // A trace that is only missing may still come.
  const hasErrors = failures.some((one) => one.kind !== "missing" && refusalOf(one) !== "unsupported")
  return hasErrors && (yield* failsAlone(node, traits, request, head)) ? "unclear" : null
})

/**
 * Whether the block has failed for a while, although the node traces those that follow it. The head would prove less:
 * a URL may lead to another machine for old blocks, and that may be down.
 */
const failsAlone = Effect.fnUntraced(function* (
  node: RpcNode,
  traits: TraceTraits,
  request: TraceRequest,
  head: number,
) {
  const { number, hash } = request.header
  if (traits.noteErrors(hash, yield* Clock.currentTimeMillis) < FAILING_MS) return false
  const numbers = blockNumbers(number + 1, Math.min(head, number + NEAR_BLOCKS))
  const answers = yield* node.client.batch(numbers.map(blockByNumber))
  const headers = yield* Effect.forEach(numbers, (at, i) =>
    Effect.orElseSucceed(headerAt(node, answers[i]!, at), () => null),
  )
  const later = headers.filter((header) => header !== null).filter(({ transactions }) => transactions !== 0)
  for (const header of new Set([...later.slice(0, 1), ...later.slice(-1)]))
    if (yield* canTrace(node, traits, { ...request, header })) return true
  if (later.length > 0) return false
  // On a quiet chain, the answer for an empty block has to do.
  const [empty] = headers
  for (const method of traits.methods)
    if (empty && (yield* Effect.isSuccess(requestTrace(node, method.ofBlock(empty))))) return true
  return yield* tracesLater(node, traits, request, head)
})

const canTrace = (node: RpcNode, traits: TraceTraits, request: TraceRequest) =>
  Effect.map(tryMethods(node, traits, { ...request, isEnough: () => true }), Result.isSuccess)

/** Whether the node traces a later block now, which shows that its traces are not just late or down. */
const tracesLater = Effect.fnUntraced(function* (
  node: RpcNode,
  traits: TraceTraits,
  request: TraceRequest,
  head: number,
) {
  const block = request.header.number
  if (traits.hasJustTracedAfter(block, yield* Clock.currentTimeMillis)) return true
  for (const number of [traits.newest, ...PROBED.map((back) => head - back)].filter((one) => one > block)) {
    const header = yield* headerOrNull(node, blockByNumber(number), ({ kind }) => kind === "missing")
    if (header === null || header.transactions === 0) continue
    if (yield* canTrace(node, traits, { ...request, header })) return true
  }
  return false
})

const waitsFor = ({ number }: Header, failures: ReadonlyArray<RpcFailure>): RpcFailure =>
  new RpcFailure({
    kind: failures.every(isTransient) ? failures[0]!.kind : "missing",
    reason: `waiting for the trace of block ${number}: ${failures.map(({ reason }) => reason).join("; ")}; if this lasts, add a node with traces to urls, or move the monitors with depth "any" to a network of their own; a block that both networks read is credited twice, unless its matches include payment`,
    retryAfterMs: Math.min(...failures.map(({ retryAfterMs }) => retryAfterMs ?? 0)),
  })
