import { Clock, Effect, Result } from "effect"
import { isTransient, RpcFailure } from "../../rpc/errors.ts"
import { inOrderOfHealth } from "../../rpc/health.ts"
import type { Nodes, RpcNode } from "../../rpc/nodes.ts"
import type { BlockTrace } from "../../traces/block-trace.ts"
import { TRACE_METHODS, type TraceMethod } from "../../traces/methods.ts"
import { type Refusal, refusalOf } from "../../traces/refusals.ts"
import type { Header } from "../../wire/header.ts"
import { blockByNumber, fetchLatestHeader, headerOrNull } from "../block-reads.ts"
import { NEAR_BLOCKS } from "../near-blocks.ts"
import { traceOn } from "./one-node.ts"
import type { ListedHeader } from "./shared-blocks.ts"

/** Why no node will trace a block. */
export type Lost = Exclude<Refusal, "outage">

/** What was learned about the traces of a node. */
interface Learned {
  /** The one that last worked is first. */
  methods: ReadonlyArray<TraceMethod>
  /** The newest block that it traced; -1 if none. */
  newest: number
  /** When it last traced that block, in ms since 1970. */
  newestAt: number
  /** Whether it never traced, and offered no method when it last answered. Nothing waits for such a node. */
  offersNone: boolean
}

/** How far before a node's head to look for a block that it can trace. */
const PROBED = [0, 1, 4, 16]

/** How long a trace proves that its node can trace. Shorter than the retries before a block is skipped. */
const EVIDENCE_MS = 500

/** Gets the trace of a block from any node, and tells a trace that is not there yet from one that is lost. */
export class Tracer {
  /** The kinds of read whose last block was lost. Further losses of these are not checked by asking again. */
  readonly losing = new Set<"early" | "emitted">()
  readonly #nodes: Nodes
  readonly #learned: ReadonlyMap<RpcNode, Learned>

  constructor(nodes: Nodes) {
    this.#nodes = nodes
    this.#learned = new Map(
      nodes.list.map((node) => [node, { methods: TRACE_METHODS, newest: -1, newestAt: 0, offersNone: false }]),
    )
  }

  /** Fails if some node may still have the trace later. */
  readonly trace = Effect.fnUntraced(function* (
    this: Tracer,
    header: ListedHeader,
    functions: ReadonlySet<string>,
  ): Effect.fn.Return<BlockTrace | Lost, RpcFailure> {
    const offersNone = (node: RpcNode) => this.#learned.get(node)!.offersNone
    const order = inOrderOfHealth(this.#nodes.list).toSorted((a, b) => Number(offersNone(a)) - Number(offersNone(b)))
    const losses: Array<Lost> = []
    const failures: Array<RpcFailure> = []
    const ignored: Array<RpcFailure> = []
    for (const node of order) {
      const result = yield* Effect.result(this.#ask(node, header, functions))
      if (Result.isSuccess(result)) {
        if (typeof result.success !== "string") return result.success
        losses.push(result.success)
      } else if (!offersNone(node)) failures.push(result.failure)
      else ignored.push(result.failure)
    }
    if (failures.length > 0 || losses.length === 0) return yield* waitsFor(header, [...failures, ...ignored])
    return losses.find((lost) => lost !== "unsupported") ?? "unsupported"
  })

  readonly #ask = Effect.fnUntraced(function* (
    this: Tracer,
    node: RpcNode,
    header: ListedHeader,
    functions: ReadonlySet<string>,
  ) {
    const learned = this.#learned.get(node)!
    // Refusals are returned and not thrown, because a node that cannot trace is not unhealthy.
    const answer = yield* this.#nodes.consult(node, () => tryMethods(node, learned, header, functions))
    if (Result.isSuccess(answer)) return answer.success
    const failures = answer.failure
    const lost = yield* this.#nodes.consult(node, () => judge(node, learned, header, failures))
    return lost ?? (yield* failures.find((failure) => refusalOf(node, failure) !== "unsupported")!)
  })
}

const tryMethods = Effect.fnUntraced(function* (
  node: RpcNode,
  learned: Learned,
  header: ListedHeader,
  functions: ReadonlySet<string>,
): Effect.fn.Return<Result.Result<BlockTrace, ReadonlyArray<RpcFailure>>, RpcFailure> {
  const failures: Array<RpcFailure> = []
  for (const method of learned.methods) {
    const result = yield* Effect.result(traceOn(node, method, header, functions))
    if (Result.isSuccess(result)) {
      learned.methods = [method, ...TRACE_METHODS.filter((other) => other !== method)]
      learned.newest = Math.max(learned.newest, header.number)
      if (learned.newest === header.number) learned.newestAt = yield* Clock.currentTimeMillis
      learned.offersNone = false
      return Result.succeed(result.success)
    }
    if (result.failure.kind === "quota" || result.failure.timedOut === true) return yield* result.failure
    failures.push(result.failure)
  }
  return Result.fail(failures)
})

/** Whether a node that refused a block with every method will never trace it; null if it may. */
const judge = Effect.fnUntraced(function* (
  node: RpcNode,
  learned: Learned,
  { number }: Header,
  failures: ReadonlyArray<RpcFailure>,
): Effect.fn.Return<Lost | null, RpcFailure> {
  const refusals = new Set(failures.map((failure) => refusalOf(node, failure)))
  refusals.delete("unsupported")
  if (refusals.size === 0 && learned.offersNone) return "unsupported"
  // This also proves that the node does not refuse everything, as it would with a revoked key.
  const head = (yield* fetchLatestHeader(node)).number
  learned.offersNone = refusals.size === 0 && learned.newest < 0
  if (refusals.size === 0) return "unsupported"
  if (refusals.has("outage") || head <= number) return null
  if (refusals.has("pruned")) return "pruned"
  return head - number >= NEAR_BLOCKS && (yield* tracesLater(node, learned, number, head)) ? "unclear" : null
})

/** Whether the node traces a later block now, which shows that its traces are not just late or down. */
const tracesLater = Effect.fnUntraced(function* (node: RpcNode, learned: Learned, block: number, head: number) {
  if (learned.newest > block && (yield* Clock.currentTimeMillis) - learned.newestAt < EVIDENCE_MS) return true
  for (const number of [learned.newest, ...PROBED.map((back) => head - back)].filter((one) => one > block)) {
    const header = yield* headerOrNull(node, blockByNumber(number), ({ kind }) => kind === "missing")
    if (header === null || header.transactions === 0) continue
    if (Result.isSuccess(yield* tryMethods(node, learned, header, new Set()))) return true
  }
  return false
})

const waitsFor = ({ number }: Header, failures: ReadonlyArray<RpcFailure>): RpcFailure =>
  new RpcFailure({
    kind: failures.every(isTransient) ? failures[0]!.kind : "missing",
    reason: `waiting for the trace of block ${number}: ${failures.map(({ reason }) => reason).join("; ")}; if this lasts, add a node with traces to urls, or move the monitors with depth "any" to a network of their own`,
    retryAfterMs: Math.min(...failures.map(({ retryAfterMs }) => retryAfterMs ?? 0)),
  })
