/*
 * Provides the traces for a range of blocks. Tracing is slow, and nodes soon drop the state that it needs, so traces
 * are stored, and the nodes are asked only for what the stored ones lack.
 *
 * `readTraces` loads the stored traces, asks for the rest, and resolves calls of which it is doubtful whether they took
 * effect. A trace that is only late fails the read, so that it is repeated; `untilLateTrace` ends a batch before such a
 * block. A block that every node refuses gets up to 4 attempts, and one with an untraced transaction up to 6.
 *
 * For example, of blocks 100 to 102, the trace of 100 is stored, a node traces 101, and all nodes refuse 102 four
 * times. The result has two traces, and reports block 102 as skipped for each monitor that needs it, with the reason
 * and a remedy.
 */
import { Clock, Effect, Option, Result } from "effect"
import type { Skipped } from "../../../../../core/plugin/index.ts"
import { waitAfter } from "../../../../shared/json-rpc/index.ts"
import type { Routing } from "../../routing/routing.ts"
import { ALL_CALLS, type TraceRouting } from "../../routing/trace-routing.ts"
import { isTransient, type RpcFailure } from "../../rpc/errors.ts"
import { ANSWERS } from "../../stored.ts"
import { type BlockTrace, checkedLater, isComplete, mergeTraces } from "./parsing/block-trace.ts"
import { wantingOmitted, withoutUnwantedCalls } from "./parsing/omitted-calls.ts"
import type { Header } from "../../wire/header.ts"
import type { Chain } from "../chain.ts"
import { isBlock } from "../gaps.ts"
import { hasWantedDoubts, withProofs } from "./proofs.ts"
import type { ListedHeader } from "./shared-blocks.ts"
import type { LostReason } from "./tracer.ts"

const KEY = ANSWERS.trace.key()

/** No further block is traced once the traces of this many are late. */
const MAX_LATE = 4

/** How often in a row every node must refuse a block before it is skipped. A URL may lead to several machines. */
const ATTEMPTS = 4

/** How often a transaction whose trace fails is tried: about 6 s in all. The block's other transactions wait for it. */
const ATTEMPTS_FOR_TRANSACTION = 6

/** No attempt begins after this time, because each may end only with a timeout. */
const PATIENCE_MS = 30_000

export const THEN = "to urls, then recheck these blocks"
const REASONS: Record<LostReason, string> = {
  unsupported: `no node offers debug_traceBlockByHash with callTracer or trace_block, so calls and transfers by contracts are missing; add a node that does ${THEN}`,
  pruned: `no node can trace that far back, so calls and transfers by contracts are missing; add an archive node with traces ${THEN}`,
  unclear: `no node returned a complete trace, so calls and transfers by contracts are missing; add another node with traces ${THEN}`,
}

/** Traces by block hash. */
interface Traces {
  readonly checked: Map<string, BlockTrace>
  readonly unchecked: Map<string, BlockTrace>
}

const covers = (trace: BlockTrace | undefined, functions: ReadonlyArray<string>): boolean =>
  trace !== undefined && functions.every((one) => trace.functions.includes(one))

const hasTransactions = (header: Header): boolean => isBlock(header) && header.number > 0 && header.transactions !== 0

const storedTraces = Effect.fnUntraced(function* ({ answers }: Chain, headers: ReadonlyArray<Header>) {
  const traces: Traces = { checked: new Map(), unchecked: new Map() }
  const stored = yield* answers.get([KEY, ANSWERS.uncheckedTrace.key()], headers[0]!.number, headers.at(-1)!.number)
  for (const { hash, key, value } of stored) {
    const trace = Option.liftThrowable(ANSWERS.trace.decode)(value)
    if (Option.isSome(trace)) (key === KEY ? traces.checked : traces.unchecked).set(hash, trace.value)
  }
  return traces
})

const store = ({ answers }: Chain, { number: primary, hash }: Header, trace: BlockTrace) =>
  answers.put([{ primary, hash, key: KEY, value: ANSWERS.trace.encode(trace) }])

const functionsOf = ({ needs }: TraceRouting): ReadonlyArray<string> => [...new Set([...needs.values()].flat())]

/** Whether a block needs no waiting for: it has a trace, though perhaps an unchecked one or not of every transaction. */
const hasTrace = ({ checked, unchecked }: Traces, { hash }: Header, functions: ReadonlyArray<string>): boolean =>
  covers(checked.get(hash), functions) || covers(unchecked.get(hash), functions)

/** Asks the nodes once for what `traces` lacks, and adds and stores what they return. `late` is the first failure. */
const ask = Effect.fnUntraced(function* (
  chain: Chain,
  headers: ReadonlyArray<ListedHeader>,
  routing: TraceRouting,
  traces: Traces,
) {
  const needed = functionsOf(routing)
  const lost = new Map<Header, LostReason>()
  const failures = new Map<Header, RpcFailure>()
  const read = Effect.fnUntraced(function* (header: ListedHeader) {
    // After one late trace, later blocks are still traced. An outage stops all of them.
    if (failures.size >= MAX_LATE || failures.values().some(isTransient)) return
    const stored = traces.checked.get(header.hash)
    const omitsWanted = wantingOmitted(routing, header.number, stored).size > 0
    const known = covers(stored, needed) && !omitsWanted ? stored! : null
    if (known !== null && isComplete(known)) return
    const functions = new Set([...needed, ...((stored ?? traces.unchecked.get(header.hash))?.functions ?? [])])
    const result = yield* Effect.result(chain.tracer.trace({ header, functions, routing, isEnough: isComplete }))
    if (Result.isFailure(result)) {
      if (hasTrace(traces, header, needed) && !omitsWanted) lost.set(header, "unclear")
      else failures.set(header, result.failure)
    } else if (typeof result.success === "string") lost.set(header, result.success)
    else {
      const trace = mergeTraces(known, result.success)
      traces.checked.set(header.hash, trace)
      // A later read may be for some interests only, and must not drop what was stored for the others.
      const isFirst = !covers(stored, [ALL_CALLS])
      yield* store(chain, header, isFirst ? withoutUnwantedCalls(routing, header.number, trace) : trace)
    }
  })
  yield* chain.window.forEach("traces", headers, read, (header) => !failures.has(header) && !lost.has(header))
  const late = headers.find((header) => failures.has(header))
  return { lost, late: late && { number: late.number, failure: failures.get(late)! } }
})

const checkStored = ({ nodes }: Chain, { listing }: ListedHeader, trace: BlockTrace): BlockTrace => {
  const listed = Map.groupBy(listing?.transactions ?? [], ({ hash }) => hash)
  const { chainId } = listing?.by ?? nodes.list[0]!
  const transactions = trace.transactions.map((one) => checkedLater(listed.get(one.hash) ?? [], one, chainId))
  return { ...trace, transactions }
}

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
  const stored = yield* storedTraces(chain, all)
  const functions = functionsOf(traces)
  const lacking = all.filter((header) => hasTransactions(header) && !hasTrace(stored, header, functions))
  const { late } = yield* ask(chain, lacking, traces, stored)
  if (late === undefined) return all
  const last = all.findLastIndex((header) => isBlock(header) && header.number < late.number)
  return last === -1 ? yield* late.failure : all.slice(0, last + 1)
})

/** Decides the doubtful frames that an interest wants: by balances, or else by a trace that has no such frames. */
const withDoubtsResolved = Effect.fnUntraced(function* (
  { nodes, tracer }: Chain,
  header: ListedHeader,
  routing: TraceRouting,
  trace: BlockTrace,
): Effect.fn.Return<BlockTrace> {
  const proven = yield* withProofs(nodes, header, routing, trace)
  if (!hasWantedDoubts(routing, header, proven)) return proven
  const isEnough = (other: BlockTrace) => !hasWantedDoubts(routing, header, mergeTraces(proven, other))
  const request = { header, functions: new Set(trace.functions), routing, isEnough }
  const other = yield* Effect.orElseSucceed(tracer.trace(request), () => null)
  return other === null || typeof other === "string" ? proven : mergeTraces(proven, other)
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
  const stored = yield* storedTraces(chain, headers)
  const needed = functionsOf(routing)
  const traces = new Map<string, BlockTrace>()
  /** The blocks that lack something after another attempt, each with the number of attempts that it gets. */
  const attempt = Effect.gen(function* () {
    const { lost, late } = yield* ask(chain, headers, routing, stored)
    if (late !== undefined) return yield* late.failure
    const open = new Map<Header, number>(lost.keys().map((header) => [header, ATTEMPTS]))
    for (const header of headers) {
      const checked = stored.checked.get(header.hash)
      const unchecked = stored.unchecked.get(header.hash)
      const isChecked = covers(checked, needed) || !covers(unchecked, checked?.functions ?? [])
      let trace = isChecked ? checked : checkStored(chain, header, unchecked!)
      if (trace === undefined) continue
      if (hasWantedDoubts(routing, header, trace)) {
        trace = yield* withDoubtsResolved(chain, header, routing, trace)
        if (isChecked) {
          stored.checked.set(header.hash, trace)
          yield* store(chain, header, trace)
        }
      }
      traces.set(header.hash, trace)
      if (hasWantedDoubts(routing, header, trace)) open.set(header, ATTEMPTS)
      if (!isComplete(trace)) open.set(header, ATTEMPTS_FOR_TRANSACTION)
    }
    return { lost, open }
  })
  const began = yield* Clock.currentTimeMillis
  let { lost, open } = yield* attempt
  const { losing } = chain.tracer
  // While every block lacks something, waiting at each would keep the network behind.
  const spared = losing.has(kind) && open.size === headers.length ? ATTEMPTS - 1 : 0
  for (let made = 1; made < Math.max(0, ...open.values()) - spared; made++) {
    if (lost.size === 0 && (yield* Clock.currentTimeMillis) - began > PATIENCE_MS) break
    yield* Effect.sleep(waitAfter(made))
    ;({ lost, open } = yield* attempt)
  }
  if (open.has(headers.at(-1)!)) losing.add(kind)
  else losing.delete(kind)
  const wanting = new Map(lost.keys().map((one) => [one, wantingOmitted(routing, one.number, traces.get(one.hash))]))
  const skipped = [...routing.needs].flatMap(([interest, functions]) =>
    headers
      .filter((header) => !covers(traces.get(header.hash), functions) || wanting.get(header)?.has(interest))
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
