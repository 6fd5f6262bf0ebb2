import { assert, describe, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import { decodeConfig } from "../../../../../../core/plugin/config/decode-config.ts"
import evmMempool from "../../../../../../plugins/sources/evm-mempool/index.ts"
import evmRpc from "../../../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { batchLimit, REFUSAL_FORMS } from "../../../../../../server/devnet/simulated/faults/capacity.ts"
import { staysBehind } from "../../../../../../server/devnet/simulated/faults/chain.ts"
import { upperCase } from "../../../../../../server/devnet/simulated/faults/shapes.ts"
import * as faults from "../../../../../../server/devnet/simulated/faults/traces.ts"
import { neverRan } from "../../../../../../server/devnet/simulated/faults/transactions.ts"
import { badGateway, deepJson, lacksMethod } from "../../../../../../server/devnet/simulated/faults/transport.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import type { TransactionSpec } from "../../../../../../server/devnet/simulated/pool.ts"
import { flatTraces, nestedTraces } from "../../../../../../server/devnet/simulated/traces.ts"
import { addressOf } from "../../../../../../server/devnet/simulated/transfer.ts"
import { created, CREATED, FACTORY } from "../../../../../support/factory.ts"
import { memoryAnswers } from "../../../../../support/memory-answers.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { drive, makeSource, quick, scan, watching } from "../../driver.ts"
import { live } from "../../live.ts"
import { places, scanned, TRANSFER_CALL } from "../../selectors/scanning.ts"
import {
  DEPOSIT,
  error,
  follow,
  nodeWith,
  onTraces,
  payingChain,
  payments,
  TOKEN,
  TRANSFERS,
  WALLET,
} from "./payments.ts"

describe("a deeply nested answer", () => {
  live(
    "is read if it is the trace of 1,024 nested calls",
    Effect.gen(function* () {
      let call: NonNullable<TransactionSpec["calls"]>[number] = { to: DEPOSIT, value: 7 }
      for (let depth = 1; depth < 1024; depth++) call = { to: WALLET, calls: [call] }
      const chain = new SimulatedChain().mine(1, [], () => [{ to: WALLET, calls: [call] }])
      const events = yield* scanned(yield* nodeWith(chain), TRANSFERS, 1, 1)
      assert.deepStrictEqual(
        events.map((event) => event.fields()["value"]),
        [7n],
      )
    }),
  )

  live(
    "is a fault of the node if it is deeper than any trace",
    Effect.gen(function* () {
      const chain = payingChain(1)
      const { driven } = yield* follow(chain, yield* nodeWith(chain, deepJson()))
      yield* waitUntil("the limit is named", () => driven.trouble?.includes("nested more than 2500 levels") === true)
    }),
  )
})

describe("native transfers", () => {
  for (const own of [
    [faults.onlyTraceBlock()],
    [faults.largeTraces()],
    [faults.largeTraces(), faults.onlyTraceBlock()],
    [faults.unnamedTraces(), lacksMethod("trace_block")],
    [faults.noBlockTraces()],
    [faults.slowTraces(), lacksMethod("trace_block")],
    [faults.slowTraces(), faults.noBlockTraces()],
    [faults.noTraceTimeout(), lacksMethod("trace_block")],
    [faults.unmarkedReverts()],
    [faults.unmarkedReverts(), faults.onlyTraceBlock()],
    [faults.repeatedPayments()],
    [faults.repeatedPayments(), faults.onlyTraceBlock()],
    [faults.zkSyncTraces()],
    [faults.mintsAsCalls()],
    [faults.revertedSiblings()],
    [neverRan(), upperCase(), batchLimit(1, { form: REFUSAL_FORMS[0]!, status: 200 })],
  ])
    live(
      `are all found at a node with ${own.map(({ name }) => name).join(", ")}`,
      Effect.gen(function* () {
        const chain = payingChain(4)
        yield* (yield* follow(chain, yield* nodeWith(chain, ...own))).findsAll()
      }),
    )

  live(
    "of transactions and withdrawals need no traces, and are filtered like inner ones",
    Effect.gen(function* () {
      const node = yield* nodeWith(payingChain(2))
      const own = yield* scanned(node, { ...TRANSFERS, depth: "transaction", to: DEPOSIT }, 1, 1)
      assert.deepStrictEqual(places(own), ["1:1", `1:${2 ** 29}`, `1:${2 ** 29 + 1}`])
      assert.deepInclude(own[1]!.fields(), { via: "withdrawal", from: null, value: 10n ** 9n, transaction: null })
      assert.notMatch([...node.counts.keys()].join(), /trace/)
      const inner = yield* scanned(node, { ...TRANSFERS, from: WALLET, min_value: 2 }, 1, 2)
      assert.deepStrictEqual(places(inner), ["2:3", "2:3"])
      assert.deepStrictEqual(
        inner.map((event) => event.fields()["path"]),
        [[3], [4]],
      )
    }),
  )

  live(
    "are all found in a flat trace with rewards, another order and gaps in its paths",
    Effect.gen(function* () {
      const chain = payingChain(1)
      const node = yield* nodeWith(chain, faults.onlyTraceBlock())
      const items = flatTraces(chain.head)
        .flat()
        .map((item: any) => ({ ...item, traceAddress: item.traceAddress.map((i: number) => 3 * i + 1) }))
      const reward = { type: "reward", action: { author: DEPOSIT, value: "0x1" }, traceAddress: [] }
      node.fault = (method) => (method === "trace_block" ? { result: [...items.toReversed(), reward] } : undefined)
      yield* (yield* follow(chain, node)).findsAll()
    }),
  )

  live(
    "do not include the withdrawals of Gnosis, which are paid in a token",
    Effect.gen(function* () {
      const chain = payingChain(1, 100)
      const { driven, reachesHead } = yield* follow(chain, yield* nodeWith(chain))
      yield* reachesHead
      assert.deepStrictEqual(places(driven.events), ["1:1", "1:3", "1:3"])
    }),
  )

  live(
    "count once where a system call wraps the transaction, and state syncs are not traced",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(
        1,
        [],
        [
          { to: DEPOSIT, value: 5 },
          { from: addressOf(0), to: addressOf(0) },
        ],
      )
      const node = yield* nodeWith(chain)
      const root = {
        type: "Call",
        from: addressOf(0),
        to: addressOf(0x8001),
        calls: [nestedTraces(chain.head)[0]!.result],
      }
      node.fault = onTraces(() => ({ result: [{ result: root }] }))
      yield* (yield* follow(chain, node)).findsAll()
    }),
  )
})

describe("the network waits for a trace", () => {
  for (const fault of [faults.lateTraces(100), faults.partialTraces(), badGateway(), staysBehind(100)])
    live(
      `while the only node with traces ${fault.says}`,
      Effect.gen(function* () {
        const chain = payingChain(1).mine(70).mine(1, [], payments)
        const node = yield* nodeWith(chain, fault)
        const { waitsFor, findsAll } = yield* follow(chain, yield* nodeWith(chain, faults.noTraces()), node)
        yield* waitsFor(1)
        node.faults.clear()
        yield* findsAll()
      }),
    )

  live(
    "but emits the blocks before it",
    Effect.gen(function* () {
      const chain = payingChain(4)
      const { driven, waitsFor } = yield* follow(chain, yield* nodeWith(chain, faults.lateTraces(2)))
      yield* waitsFor(3)
      assert.strictEqual(driven.upTo, 2)
    }),
  )

  const ofOtherFork = flatTraces(payingChain(1).head)
    .flat()
    .map((item) => ({ ...item, blockHash: `0x${"1".repeat(64)}` }))
  for (const [what, answer] of [
    ["with the trace of another fork", { result: ofOtherFork }],
    ["that it lacks the state of its newest block", error("missing trie node")],
    ["that a transaction timed out", { result: [{ error: "execution timeout" }] }],
    ["that the plan's quota is used up", error("daily request count exceeded; upgrade your plan")],
  ] as const)
    live(
      `while the node answers ${what}`,
      Effect.gen(function* () {
        const chain = payingChain(1)
        const node = yield* nodeWith(chain)
        node.fault = onTraces(() => answer)
        const { waitsFor, findsAll } = yield* follow(chain, node)
        yield* waitsFor(1)
        node.fault = () => undefined
        yield* findsAll()
      }),
    )

  live(
    "of an old block while a node that traced later ones fails on all",
    Effect.gen(function* () {
      const chain = payingChain(1).mine(100).mine(1, [], payments)
      const node = yield* nodeWith(chain)
      const source = yield* makeSource({ ...quick, url: node.url })
      yield* scan(source, 102, 102, watching(TRANSFERS))
      node.fault = onTraces(() => error("method handler crashed"))
      const { reason } = yield* Effect.flip(scan(source, 1, 1, watching(TRANSFERS)))
      assert.include(reason, "waiting for the trace of block 1")
    }),
  )

  live(
    "that a node refuses briefly as unsupported",
    Effect.gen(function* () {
      const chain = payingChain(1)
      const node = yield* nodeWith(chain)
      let refusals = 6
      node.fault = onTraces(() => (refusals-- > 0 ? error("Method not found", -32_601) : undefined))
      yield* (yield* follow(chain, node)).findsAll()
    }),
  )
})

describe("inner transfers are skipped and reported", () => {
  for (const [what, answer] of [
    ["the standard error", error("Method not found", -32_601)],
    ["its own words", error("this is not available on the Free tier", -32_600)],
    ["HTTP 403", { http: { status: 403, body: "Forbidden" } }],
  ] as const)
    live(
      `if the node refuses both methods with ${what}`,
      Effect.gen(function* () {
        const chain = payingChain(2)
        const node = yield* nodeWith(chain)
        node.fault = onTraces(() => answer)
        yield* (yield* follow(chain, node)).findsAll(2, /debug_traceBlockByHash.*trace_block/)
      }),
    )

  for (const answers of ["an error", "nothing"] as const)
    live(
      `only if no node has old traces, for which it answers ${answers}`,
      Effect.gen(function* () {
        const chain = payingChain(2).mine(100).mine(2, [], payments)
        const pruned = yield* nodeWith(chain, faults.prunedTraces(10, answers))
        yield* (yield* follow(chain, pruned)).findsAll(2, /add an\w* (archive )?node with traces/)
        yield* (yield* follow(chain, pruned, yield* nodeWith(chain))).findsAll()
      }),
    )
})

describe("inner calls", () => {
  const calls = { kind: "call", function: TRANSFER_CALL, depth: "any" } as const

  live(
    "of a factory's contract are found from its creation on",
    Effect.gen(function* () {
      const chain = payingChain(1)
        .mine(1, [created(Number(TOKEN))], payments)
        .mine(1, [], payments)
      const address = { factory: { address: FACTORY, event: CREATED, param: "pool", start: 1 } }
      assert.deepStrictEqual(places(yield* scanned(yield* nodeWith(chain), { ...calls, address }, 1, 3)), [
        "2:3",
        "3:3",
      ])
    }),
  )

  it("are refused where they cannot be seen, and transfers without a depth", () => {
    assert.nestedInclude(evmRpc.describe({ ...calls, depth: "transaction", delegate: true }), {
      "problems[0].path": "delegate",
    })
    assert.nestedInclude(evmMempool.describe(calls), { "problems[0].path": "depth" })
    assert.deepStrictEqual(
      decodeConfig(evmRpc.selector, { kind: "native_transfer" }),
      Result.fail([{ path: "depth", message: 'is missing; it must be "transaction" or "any"' }]),
    )
  })
})

live(
  "a full block is fetched once, whether it is traced before or after it is confirmed",
  Effect.gen(function* () {
    const chain = payingChain(4)
    const node = yield* simulatedNode(chain)
    const fetched: Array<number> = []
    node.fault = (method, [block, isFull]) => {
      if (method.startsWith("eth_getBlockBy") && isFull === true)
        fetched.push(chain.fromGenesis.find(({ hash }) => hash === block)?.number ?? Number(block))
      return undefined
    }
    const source = yield* makeSource({ ...quick, url: node.url, confirmations: 2 })
    yield* scan(source, 1, 4, watching(TRANSFERS))
    assert.sameMembers(fetched.splice(0), [1, 2, 3, 4])
    const { driven } = yield* drive(source, { interests: watching(TRANSFERS), answers: memoryAnswers() })
    yield* waitUntil("the confirmed blocks are emitted", () => driven.upTo === 2)
    chain.mine(2)
    yield* waitUntil("the others are emitted", () => driven.upTo === 4)
    assert.sameMembers(fetched, [0, 1, 2, 3, 4])
  }),
)
