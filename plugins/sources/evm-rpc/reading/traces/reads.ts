import { Effect, Option, Result, Schema } from "effect"
import type { Skipped } from "../../../../../core/plugin/source.ts"
import type { Routing } from "../../routing/routing.ts"
import type { TraceRouting } from "../../routing/trace-routing.ts"
import { waitAfter } from "../../rpc/backoff.ts"
import { isTransient, type RpcFailure } from "../../rpc/errors.ts"
import { BlockTrace } from "../../traces/block-trace.ts"
import type { Header } from "../../wire/header.ts"
import type { Chain } from "../chain.ts"
import { isBlock } from "../gaps.ts"
import type { ListedHeader } from "./shared-blocks.ts"
import type { Lost } from "./tracer.ts"

const KEY = "trace"
const Stored = Schema.fromJsonString(BlockTrace)

/** Blocks that are traced concurrently. Each answer can take several megabytes. */
const AT_ONCE = 4

/** How often in a row every node must refuse a block before it is skipped. A URL may lead to several machines. */
const ATTEMPTS = 4

const THEN = "to urls, then recheck these blocks"
const REASONS: Record<Lost, string> = {
  unsupported: `no node offers debug_traceBlockByHash with callTracer or trace_block, so calls and transfers by contracts are missing; add a node that does ${THEN}`,
  pruned: `no node can trace that far back, so calls and transfers by contracts are missing; add an archive node with traces ${THEN}`,
  unclear: `no node returned a complete trace, so calls and transfers by contracts are missing; add another node with traces ${THEN}`,
}

/** Traces by block hash. */
type Traces = Map<string, BlockTrace>

const covers = (trace: BlockTrace | undefined, functions: ReadonlyArray<string>): boolean =>
  trace !== undefined && functions.every((one) => trace.functions.includes(one))

const hasTransactions = (header: Header): boolean => isBlock(header) && header.number > 0 && header.transactions !== 0

const storedTraces = Effect.fnUntraced(function* ({ answers }: Chain, headers: ReadonlyArray<Header>) {
  const traces: Traces = new Map()
  for (const { hash, value } of yield* answers.get([KEY], headers[0]!.number, headers.at(-1)!.number)) {
    const trace = Schema.decodeOption(Stored)(value)
    if (Option.isSome(trace)) traces.set(hash, trace.value)
  }
  return traces
})

/** Asks the nodes once for what `traces` lacks, and adds and stores what they return. `late` is the first failure. */
const ask = Effect.fnUntraced(function* (
  { tracer, answers }: Chain,
  headers: ReadonlyArray<ListedHeader>,
  { needs }: TraceRouting,
  traces: Traces,
) {
  const functions = [...new Set([...needs.values()].flat())]
  const lost = new Map<Header, Lost>()
  const failures = new Map<Header, RpcFailure>()
  const read = Effect.fnUntraced(function* (header: ListedHeader) {
    const { number: primary, hash } = header
    // After one late trace, later blocks are still traced. An outage stops all of them.
    if (failures.size >= AT_ONCE || failures.values().some(isTransient)) return
    if (covers(traces.get(hash), functions)) return
    const kept = new Set([...functions, ...(traces.get(hash)?.functions ?? [])])
    const result = yield* Effect.result(tracer.trace(header, kept))
    if (Result.isFailure(result)) failures.set(header, result.failure)
    else if (typeof result.success === "string") lost.set(header, result.success)
    else {
      traces.set(hash, result.success)
      yield* answers.put([{ primary, hash, key: KEY, value: Schema.encodeSync(Stored)(result.success) }])
    }
  })
  yield* Effect.forEach(headers, read, { concurrency: AT_ONCE, discard: true })
  const late = headers.find((header) => failures.has(header))
  return { lost, late: late && { number: late.number, failure: failures.get(late)! } }
})

/**
 * The blocks before the first whose trace is not there yet; fails if there are none. Without this, a node whose traces
 * always trail the head would delay every batch.
 */
export const untilLateTrace = Effect.fnUntraced(function* (
  chain: Chain,
  all: ReadonlyArray<Header>,
  { traces }: Routing,
) {
  if (traces === null || all.length === 1) return all
  const { late } = yield* ask(chain, all.filter(hasTransactions), traces, yield* storedTraces(chain, all))
  if (late === undefined) return all
  const last = all.findLastIndex((header) => isBlock(header) && header.number < late.number)
  return last === -1 ? yield* late.failure : all.slice(0, last + 1)
})

/** The traces of consecutive blocks, stored or from a node, and what is skipped for lack of one. Null if all are empty. */
export const readTraces = Effect.fnUntraced(function* (
  chain: Chain,
  all: ReadonlyArray<ListedHeader>,
  routing: TraceRouting,
  kind: "early" | "emitted",
) {
  const headers = all.filter(hasTransactions)
  if (headers.length === 0) return null
  const traces = yield* storedTraces(chain, headers)
  const complete = Effect.flatMap(ask(chain, headers, routing, traces), ({ lost, late }) =>
    late === undefined ? Effect.succeed(lost) : Effect.fail(late.failure),
  )
  let lost = yield* complete
  const { losing } = chain.tracer
  const attempts = losing.has(kind) && lost.size === headers.length ? 1 : ATTEMPTS
  for (let attempt = 1; attempt < attempts && lost.size > 0; attempt++) {
    yield* Effect.sleep(waitAfter(attempt))
    lost = yield* complete
  }
  if (lost.has(headers.at(-1)!)) losing.add(kind)
  else losing.delete(kind)
  const skipped = [...routing.needs].flatMap(([interest, functions]) =>
    headers
      .filter(({ hash }) => !covers(traces.get(hash), functions))
      .map((header): Skipped => {
        const { number } = header
        return { interest, from: number, to: number, count: 1, reason: REASONS[lost.get(header)!] }
      }),
  )
  return { traces, skipped }
})

/** Stores the traces of blocks when they are first seen, because nodes drop the state that tracing needs. */
export const earlyTraces = (chain: Chain) => ({
  wants: ({ traces }: Routing) => traces !== null,
  read: (headers: ReadonlyArray<Header>, { traces }: Routing) =>
    traces === null ? Effect.void : Effect.asVoid(readTraces(chain, headers, traces, "early")),
})
