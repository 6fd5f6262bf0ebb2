import type { NodeFault } from "../fault.ts"
import { headOf, type MethodAnswer } from "../methods.ts"

type Items = ReadonlyArray<Readonly<Record<string, unknown>>>

const error = (message: string, code = -32000): MethodAnswer => ({ error: { code, message } })

/** Changes the traces of whole blocks. `age` is the block's distance from the node's head. */
const onTraces =
  (change: (items: Items, age: number) => MethodAnswer): NonNullable<NodeFault["answer"]> =>
  ({ method, params }, view, answer) => {
    const given = answer()
    if (method !== "debug_traceBlockByHash" && method !== "trace_block") return given
    const block = method === "trace_block" ? view.chain.at(Number(params[0])) : view.chain.byHash(params[0])
    if (block === undefined || !("result" in given) || !Array.isArray(given.result)) return given
    return change(given.result, headOf(view) - block.number)
  }

const lacks =
  (methods: RegExp): NonNullable<NodeFault["answer"]> =>
  ({ method }, _, answer) =>
    methods.test(method) ? error(`the method ${method} does not exist/is not available`, -32601) : answer()

export const noTraces = (): NodeFault => ({
  name: "no-traces",
  says: "has no method for traces",
  answer: lacks(/^(?:debug|trace)_/),
})

export const onlyTraceBlock = (): NodeFault => ({
  name: "only-trace-block",
  says: "has trace_block, but no callTracer",
  answer: lacks(/^debug_/),
})

export const prunedTraces = (kept: number, answers: "nothing" | "an error"): NodeFault => ({
  name: "pruned-traces",
  says: `traces only its newest ${kept} blocks, and answers ${answers} for older ones`,
  answer: onTraces((result, age) => {
    if (age < kept) return { result }
    return answers === "nothing" ? { result: [] } : error("required historical state unavailable (reexec=128)")
  }),
})

export const lateTraces = (blocks: number): NodeFault => ({
  name: "late-traces",
  says: `answers an empty list for the traces of its newest ${blocks} blocks`,
  answer: onTraces((result, age) => ({ result: age < blocks ? [] : result })),
})

export const partialTraces = (): NodeFault => ({
  name: "partial-traces",
  says: "omits the last item of a block's trace",
  answer: onTraces((items) => ({ result: items.slice(0, -1) })),
})

export const largeTraces = (): NodeFault => ({
  name: "large-traces",
  says: "traces single transactions, but refuses a whole block as too large",
  answer: onTraces(() => error("Response is too big", -32008)),
})

export const unnamedTraces = (): NodeFault => ({
  name: "unnamed-traces",
  says: "names no transaction in the answers of callTracer",
  answer: onTraces((items) => ({ result: items.map((item) => ({ ...item, txHash: undefined })) })),
})
