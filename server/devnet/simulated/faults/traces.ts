import type { NodeFault } from "../fault.ts"
import { headOf, type MethodAnswer, transactionHash } from "../methods.ts"
import type { Dialect, ShownCall } from "../traces.ts"
import { addressOf } from "../transfer.ts"
import { pick } from "./chain.ts"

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

/**
 * A node that has no method for traces.
 * Response: Another node is asked. If none has one, inner calls and transfers are skipped, and the monitor's `error`
 * names both methods.
 */
export const noTraces = (): NodeFault => ({
  name: "no-traces",
  says: "has no method for traces",
  answer: lacks(/^(?:debug|trace)_/),
})

/**
 * A node that has `trace_block`, but no `callTracer`.
 * Response: It is used, and gives the same ids as `callTracer`.
 */
export const onlyTraceBlock = (): NodeFault => ({
  name: "only-trace-block",
  says: "has trace_block, but no callTracer",
  answer: lacks(/^debug_/),
})

/**
 * A node that traces only its newest `kept` blocks.
 * Response: Another node is asked, or the block is skipped and reported. An empty answer counts as pruned only if the
 * block is at least 64 below the head and the node traces a later block.
 */
export const prunedTraces = (kept: number, answers: "nothing" | "an error"): NodeFault => ({
  name: "pruned-traces",
  says: `traces only its newest ${kept} blocks, and answers ${answers} for older ones`,
  answer: onTraces((result, age) => {
    if (age < kept) return { result }
    return answers === "nothing" ? { result: [] } : error("required historical state unavailable (reexec=128)")
  }),
})

/**
 * A node that answers an empty list for the traces of its newest blocks.
 * Response: Another node is asked, or the network waits and sets `error`.
 */
export const lateTraces = (blocks: number): NodeFault => ({
  name: "late-traces",
  says: `answers an empty list for the traces of its newest ${blocks} blocks`,
  answer: onTraces((result, age) => ({ result: age < blocks ? [] : result })),
})

/**
 * A node that omits the last item of a block's trace.
 * Response: Another node is asked, or the network waits and sets `error`.
 */
export const partialTraces = (): NodeFault => ({
  name: "partial-traces",
  says: "omits the last item of a block's trace",
  answer: onTraces((items) => ({ result: items.slice(0, -1) })),
})

/**
 * A node that traces single transactions, but refuses a whole block as too large.
 * Response: The block's transactions are traced one by one.
 */
export const largeTraces = (): NodeFault => ({
  name: "large-traces",
  says: "traces single transactions, but refuses a whole block as too large",
  answer: onTraces(() => error("Response is too big", -32008)),
})

/**
 * A node that names no transaction in the answers of `callTracer`.
 * Response: Traces are matched to transactions by position, if their numbers are equal.
 */
export const unnamedTraces = (): NodeFault => ({
  name: "unnamed-traces",
  says: "names no transaction in the answers of callTracer",
  answer: onTraces((items) => ({ result: items.map((item) => ({ ...item, txHash: undefined })) })),
})

/**
 * A node that traces single transactions, but has no method for a whole block, like Hardhat.
 * Response: Transactions are traced one by one.
 */
export const noBlockTraces = (): NodeFault => ({
  name: "no-block-traces",
  says: "has debug_traceTransaction, but no method for the traces of a block",
  answer: lacks(/^(?:debug_traceBlock|trace_)/),
})

/**
 * A node that gives up on a trace unless the request allows at least 6 s, like geth with a slow transaction.
 * Response: Requests allow 25 s. A refused one is sent again without the option.
 */
export const slowTraces = (): NodeFault => ({
  name: "slow-traces",
  says: "gives up on a trace unless the request has a timeout of at least 6 s",
  answer: ({ method, params }, _, answer) =>
    method.startsWith("debug_") && !(Number.parseFloat(params[1]?.timeout) >= 6)
      ? error("execution timeout")
      : answer(),
})

/**
 * A node that refuses a request for traces if it has the option `timeout`.
 * Response: Requests allow 25 s. A refused one is sent again without the option.
 */
export const noTraceTimeout = (): NodeFault => ({
  name: "no-trace-timeout",
  says: "refuses a request for traces that has a timeout",
  answer: ({ method, params }, _, answer) =>
    method.startsWith("debug_") && params[1]?.timeout !== undefined
      ? error("unknown field `timeout`", -32602)
      : answer(),
})

/**
 * Has only `callTracer`, and fails on the transaction with this index in every block.
 * Response: It is retried on every node, and then skipped and reported. The others match.
 */
export const failedTraces = (index: number): NodeFault => ({
  name: "failed-traces",
  says: `cannot trace transaction ${index} of a block`,
  answer: (call, view, answer) => {
    const { method, params } = call
    if (method.startsWith("trace_")) return lacks(/^/)(call, view, answer)
    if (method === "debug_traceTransaction")
      return view.chain.fromGenesis.some((block) => transactionHash(block, index) === params[0])
        ? error("tracing failed")
        : answer()
    return onTraces((items) => ({
      result: items.map((item, i) => (i === index ? { txHash: item["txHash"], error: "tracing failed" } : item)),
    }))(call, view, answer)
  },
})

const speaks =
  (dialect: Dialect): NonNullable<NodeFault["view"]> =>
  (view) => ({ ...pick(view), dialect })

const callOf = (from: string, to: string, value: bigint, calls: ReadonlyArray<ShownCall> = []): ShownCall => ({
  type: "CALL",
  from,
  to,
  value,
  input: "0x",
  reverts: false,
  calls,
})

/**
 * A node that shows no error in the trace of a transaction that reverted, as reported for BSC, Polygon and zkEVM.
 * Response: The receipt decides.
 */
export const unmarkedReverts = (): NodeFault => ({
  name: "unmarked-reverts",
  says: "shows no error in the trace of a transaction that reverted",
  view: speaks((root) => ({ ...root, reverts: false })),
})

const withCopy = (call: ShownCall): ShownCall => {
  const last = call.calls.at(-1)
  const isPayment = last?.type === "CALL" && last.value > 0n && !last.reverts && last.calls.length === 0
  const copies = isPayment ? [{ ...last, type: "SELFDESTRUCT", input: "0x" } as const] : []
  return { ...call, calls: [...call.calls.map(withCopy), ...copies] }
}

/**
 * A node whose traces show a payment again as a self-destruct. Revm does so if a contract ends with a payment and then
 * self-destructs to itself.
 * Response: The balances decide. Without them, it is skipped and reported.
 */
export const repeatedPayments = (): NodeFault => ({
  name: "repeated-payments",
  says: "shows a payment again as a self-destruct",
  view: speaks(withCopy),
})

const NOBODY = addressOf(0)
const BOOTLOADER = addressOf(0x8001)
const VALUE_SIMULATOR = addressOf(0x8009)

const asOnZkSync = (call: ShownCall): ShownCall => {
  const marks = { error: null, revertReason: call.reverts ? "" : null }
  const shown = { ...call, marks, calls: call.calls.map(asOnZkSync) }
  return call.type === "CALL" && call.value > 0n ? { ...shown, to: VALUE_SIMULATOR, calls: [shown] } : shown
}

/**
 * A node whose traces show fees and system calls, and mark a revert only by its reason, like ZKsync's.
 * Response: The fees and system calls are left out.
 */
export const zkSyncTraces = (): NodeFault => ({
  name: "zksync-traces",
  says: "shows fees and system calls, and marks a revert only by its reason",
  view: speaks((root) =>
    asOnZkSync(
      callOf(NOBODY, BOOTLOADER, 0n, [
        callOf(BOOTLOADER, root.from, 0n, [callOf(root.from, BOOTLOADER, 21_000n)]),
        callOf(BOOTLOADER, root.from, 0n, [root]),
      ]),
    ),
  ),
})

/**
 * A node whose traces show the mint and the fee of a retryable ticket as calls, like Nitro since version 3.3. Every
 * transaction to another account is treated as a ticket.
 * Response: These calls are left out.
 */
export const mintsAsCalls = (): NodeFault => ({
  name: "mints-as-calls",
  says: "shows the mint and the fee of a ticket as calls",
  view: speaks((root) => {
    const ticket = [callOf(NOBODY, root.from, 50_000n), callOf(root.from, addressOf(0xfee), 21_000n)]
    return root.from === root.to ? root : { ...root, calls: [...ticket, ...root.calls] }
  }),
})

const withRevertedSiblings = (call: ShownCall): ShownCall => {
  const first = call.calls.findIndex(({ reverts }) => reverts)
  const isMarked = ({ type }: ShownCall, i: number) => first !== -1 && i > first && type === "CALL"
  const calls = call.calls.map((one, i) => withRevertedSiblings(isMarked(one, i) ? { ...one, reverts: true } : one))
  return { ...call, calls }
}

/**
 * A node whose traces mark the calls after a reverted call as reverted too, like Besu without `callTracer`.
 * Response: The balances or another node decide. If it does not say that it is Besu, calls are lost until the balances
 * show one payment that it marked.
 */
export const revertedSiblings = (): NodeFault => ({
  name: "reverted-siblings",
  says: "marks the calls after a reverted call as reverted too",
  view: speaks(withRevertedSiblings),
  answer: (call, view, answer) =>
    call.method === "web3_clientVersion" ? { result: "besu/v24.12.2" } : lacks(/^debug_/)(call, view, answer),
})
