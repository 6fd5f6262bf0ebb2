// Answers that have a success status, but are not complete.
import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import type { NodeFault } from "../../../../../server/devnet/simulated/fault.ts"
import { lacksMethod } from "../../../../../server/devnet/simulated/faults/transport.ts"
import { transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import { waitUntil } from "../../../../support/wait.ts"
import { drive, makeSource, positions, quick, scan } from "../driver.ts"
import { live } from "../live.ts"
import { follow, nodeWith, payingChain } from "./traces/payments.ts"

const isLog = (value: unknown): boolean => typeof value === "object" && value !== null && "logIndex" in value

/** Nethermind with `JsonRpc.EnableLogsStreamMode`: it closes the list at its limit, and adds a status after it. */
const streamsLogs = (max: number, status: string): NodeFault => ({
  name: "streams-logs",
  says: `ends a list of logs after ${max}`,
  items: (items) =>
    items.map(({ jsonrpc, result, id }, i) => {
      if (!Array.isArray(result) || !result.some(isLog)) return items[i]
      return { jsonrpc, result: result.slice(0, max), _streamStatus: result.length > max ? status : "complete", id }
    }),
})

const deposits = (count: number) => Array.from({ length: count }, (_, i) => transfer(1, 2, 3, i + 1))

const allPositions = (chain: SimulatedChain) =>
  chain.canonicalLogs(0, chain.head.number).map(({ block, index }) => `${block}:${index}`)

describe("a list of logs that Nethermind has ended early", () => {
  for (const status of ["truncated", "timeout", "cancelled", "failed"])
    live(
      `is read again in shorter ranges, if its status is ${status}`,
      Effect.gen(function* () {
        const chain = new SimulatedChain().mine(100, deposits(1)).mine(100)
        const node = yield* nodeWith(chain, streamsLogs(40, status))
        const batches = yield* scan(yield* makeSource({ ...quick, url: node.url }), 1, 100)
        assert.deepStrictEqual(positions(batches.flatMap(({ events }) => events)), allPositions(chain))
      }),
    )

  live(
    "is read from receipts, if one new block has too many",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(2).mine(1, deposits(100))
      const node = yield* nodeWith(chain, streamsLogs(80, "truncated"))
      const { driven } = yield* drive(yield* makeSource({ ...quick, url: node.url }))
      yield* waitUntil("the head is emitted", () => driven.upTo === 3)
      assert.deepStrictEqual(positions(driven.events), allPositions(chain))
    }),
  )

  live(
    "stops the network with the cause, if the node has no receipts either",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(2).mine(1, deposits(100))
      const node = yield* nodeWith(chain, streamsLogs(80, "truncated"), lacksMethod("eth_getBlockReceipts"))
      const { driven } = yield* drive(yield* makeSource({ ...quick, url: node.url }))
      yield* waitUntil("there is an outcome", () => driven.trouble !== null || driven.upTo === 3)
      assert.match(driven.trouble ?? "", /cut its answer short.*truncated.*add a node with higher limits/)
      assert.isEmpty(driven.events)
    }),
  )
})

type Traces = ReadonlyArray<object>

/** Changes the response to one method for the traces of a block. The node has no other method for traces. */
const onBlockTraces = (method: string, change: (traces: Traces) => object): NodeFault => ({
  name: "cut-traces",
  says: "ends the trace of a block early",
  answer: (call, _, given) => {
    if (call.method !== method && call.method.includes("trace"))
      return { error: { code: -32601, message: "method not found" } }
    const answered = given()
    if (call.method !== method || !("result" in answered)) return answered
    return { result: null, ...change(answered.result as Traces) }
  },
})

const TIMEOUT = { code: -32000, message: "execution timeout" }

const CUT_TRACES: Readonly<Record<string, NodeFault>> = {
  "Erigon puts an error beside the result": onBlockTraces("debug_traceBlockByHash", (traces) => ({
    result: traces.slice(0, -1),
    error: TIMEOUT,
  })),
  "Erigon puts an error beside the result of one transaction": onBlockTraces("debug_traceBlockByHash", (traces) => ({
    result: [...traces.slice(0, -1), { ...traces.at(-1), result: { type: "CALL" }, error: TIMEOUT }],
  })),
  "Nethermind ends the list with an error": onBlockTraces("debug_traceBlockByHash", (traces) => ({
    result: [...traces.slice(0, -1), { error: TIMEOUT.message, errorCode: TIMEOUT.code }],
  })),
  "Nethermind closes the list inside a transaction": onBlockTraces("trace_block", (traces) => ({
    result: traces.slice(0, -2),
  })),
  "Besu answers null without the state": onBlockTraces("debug_traceBlockByHash", () => ({ result: null })),
}

describe("an incomplete trace of a block is not accepted", () => {
  for (const [what, fault] of Object.entries(CUT_TRACES))
    live(
      `if ${what}`,
      Effect.gen(function* () {
        const chain = payingChain(2)
        const { findsAll } = yield* follow(chain, yield* nodeWith(chain, fault), yield* nodeWith(chain))
        yield* findsAll()
      }),
    )
})

describe("a list of block receipts that lacks a transaction", () => {
  type Receipt = Readonly<Record<string, unknown>>

  const onReceipts = (change: (receipts: ReadonlyArray<Receipt>) => ReadonlyArray<Receipt>): NodeFault => ({
    name: "changed-receipts",
    says: "changes the receipts of a block",
    answer: ({ method }, _, answer) => {
      const given = answer()
      const isList = method === "eth_getBlockReceipts" && "result" in given && Array.isArray(given.result)
      return isList ? { result: change(given.result as ReadonlyArray<Receipt>) } : given
    },
  })

  /** Follows a block with three deposits, each in its own transaction, on a node that serves only receipts. */
  const readDeposits = Effect.fnUntraced(function* (fault: NodeFault) {
    const logs = deposits(3).map((log, transaction) => ({ ...log, transaction }))
    const chain = new SimulatedChain().mine(2).mine(1, logs)
    const node = yield* nodeWith(chain, fault, lacksMethod("eth_getLogs"))
    const { driven } = yield* drive(yield* makeSource({ ...quick, url: node.url }))
    yield* waitUntil("there is an outcome", () => driven.trouble !== null || driven.upTo === 3)
    return driven
  })

  for (const omitted of [0, 1])
    live(
      `is rejected, if the logs of transaction ${omitted} are missing with it`,
      Effect.gen(function* () {
        const driven = yield* readDeposits(onReceipts((receipts) => receipts.toSpliced(omitted, 1)))
        assert.match(driven.trouble ?? "", new RegExp(`receipts of a block lack transaction ${omitted}`))
        assert.isEmpty(driven.events)
      }),
    )

  live(
    "is accepted, if that transaction never ran",
    Effect.gen(function* () {
      const skipsFirst = onReceipts((receipts) =>
        receipts.map((receipt, i) => ({ ...receipt, transactionIndex: `0x${i + 1}` })),
      )
      assert.lengthOf((yield* readDeposits(skipsFirst)).events, 3)
    }),
  )

  live(
    "is accepted, if that transaction used no gas, as a system transaction that the chain hides",
    Effect.gen(function* () {
      const hidesFirst = onReceipts((receipts) =>
        receipts.slice(1).map((receipt, i) => ({ ...receipt, gasUsed: "0x1", cumulativeGasUsed: `0x${i + 1}` })),
      )
      assert.lengthOf((yield* readDeposits(hidesFirst)).events, 2)
    }),
  )
})
