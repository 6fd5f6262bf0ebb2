import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema, Stream } from "effect"
import { encodeAbiParameters, getAddress, type Hex, numberToHex, pad, parseAbiParameters, toEventSelector } from "viem"
import type { Answers } from "../../../../../../core/plugin/contract/answers.ts"
import evmRpc from "../../../../../../plugins/sources/evm-rpc/index.ts"
import type { Selector } from "../../../../../../plugins/sources/evm-rpc/selectors/selector.ts"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import * as faults from "../../../../../../server/devnet/simulated/faults/traces.ts"
import { lacksMethod } from "../../../../../../server/devnet/simulated/faults/transport.ts"
import { SENDER, transactionHash } from "../../../../../../server/devnet/simulated/methods.ts"
import type { SimulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import type { CallSpec, TransactionSpec } from "../../../../../../server/devnet/simulated/pool.ts"
import { nestedTraces } from "../../../../../../server/devnet/simulated/traces.ts"
import { addressOf } from "../../../../../../server/devnet/simulated/transfer.ts"
import { memoryAnswers } from "../../../../../support/memory-answers.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { drive, idOf, makeSource, quick, watching } from "../../driver.ts"
import { live } from "../../live.ts"
import { callData, TRANSFER_CALL } from "../../selectors/scanning.ts"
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

const DEPOSITS = { ...TRANSFERS, to: DEPOSIT }
const CALLS = { kind: "call", function: TRANSFER_CALL, depth: "any" } as const
const NOBODY = addressOf(0)

const pay = (value: number): CallSpec => ({ to: DEPOSIT, value })
const byWallet = (...calls: ReadonlyArray<CallSpec>): TransactionSpec => ({ to: WALLET, calls })
const blockOf = (transactions: ReadonlyArray<TransactionSpec>, chainId = 1) =>
  new SimulatedChain({ chainId }).mine(1, [], transactions)

/** The values and ids that a monitor finds in block 1, and why it skips something. */
const read = Effect.fnUntraced(function* (
  selector: Selector,
  nodes: ReadonlyArray<SimulatedNode>,
  { chainId = 1, answers = memoryAnswers() }: { readonly chainId?: number; readonly answers?: Answers } = {},
) {
  const source = yield* makeSource({ ...quick, chain_id: chainId, urls: nodes.map(({ url }) => url) })
  const batches = yield* Stream.runCollect(source.scan({ from: 1, to: 1, interests: watching(selector), answers }))
  const events = batches.flatMap((batch) => batch.events)
  return {
    values: events.map((event) => Number(event.fields()["value"])),
    ids: events.map((event) => idOf(selector, event)),
    skipped: batches.flatMap((batch) => batch.skipped ?? []).map(({ reason }) => reason),
  }
})

const finds = (found: ReturnType<typeof read>, values: ReadonlyArray<number>, reason?: RegExp) =>
  Effect.map(found, (outcome) => {
    assert.deepStrictEqual(outcome.values, values)
    assert.lengthOf(outcome.skipped, reason === undefined ? 0 : 1)
    if (reason !== undefined) assert.match(outcome.skipped[0]!, reason)
  })

const UNTRACED = /no node traced one of the transactions/
const UNPROVEN = /no node could prove it/

/** A node that has only `callTracer`, and returns these items for every block. */
const answering = (chain: SimulatedChain, items: () => ReadonlyArray<unknown>) =>
  Effect.tap(nodeWith(chain), (node) =>
    Effect.sync(() => {
      node.fault = (method) => {
        if (method === "debug_traceBlockByHash") return { result: items() }
        return method.includes("trace") ? error("Method not found", -32_601) : undefined
      }
    }),
  )

/** A node that traces calls, but shows no balances. */
const withoutProofs = (node: SimulatedNode) => {
  node.fault = (method, [, options]) =>
    options?.tracer === "prestateTracer" || /replay|getBalance/.test(method) ? error("internal error") : undefined
  return node
}

describe("the receipt decides", () => {
  live(
    "and is fetched only for transactions that match",
    Effect.gen(function* () {
      const others = Array.from({ length: 50 }, () => byWallet({ to: TOKEN, value: 1 }))
      const reverted = {
        ...byWallet(pay(1000), { to: TOKEN, input: callData(DEPOSIT, 1) }),
        status: "reverted",
      } as const
      const node = yield* nodeWith(blockOf([...others, reverted]), faults.unmarkedReverts())
      yield* finds(read(DEPOSITS, [node]), [])
      assert.strictEqual(node.counts.get("eth_getTransactionReceipt"), 1)
      assert.isUndefined(node.counts.get("eth_getBlockReceipts"))
      yield* finds(read(CALLS, [node]), [])
    }),
  )

  live(
    "also against a trace that wrongly reverts: another node is asked, or that is reported",
    Effect.gen(function* () {
      const chain = blockOf([byWallet(pay(1)), byWallet(pay(2))])
      const [first, second] = nestedTraces(chain.head)
      const node = yield* answering(chain, () => [
        { ...first, result: { ...first!.result, error: "out of gas" } },
        second,
      ])
      yield* finds(read(DEPOSITS, [node]), [2], UNTRACED)
      yield* finds(read(DEPOSITS, [node, yield* nodeWith(chain)]), [1, 2])
    }),
  )
})

describe("a self-destruct that may repeat a payment", () => {
  const chain = blockOf([byWallet(pay(5), pay(1000)), byWallet({ to: TOKEN, value: 7 })])

  live(
    "is proven only if it matches",
    Effect.gen(function* () {
      const node = yield* nodeWith(chain, faults.repeatedPayments())
      yield* finds(read(DEPOSITS, [node]), [5, 1000])
      assert.strictEqual(node.counts.get("debug_traceTransaction"), 1)
    }),
  )

  live(
    "is reported without a proof, unless another node has one or shows no such frame",
    Effect.gen(function* () {
      const node = withoutProofs(yield* nodeWith(chain, faults.repeatedPayments()))
      yield* finds(read(DEPOSITS, [node]), [5, 1000], UNPROVEN)
      yield* finds(read({ ...TRANSFERS, to: WALLET }, [node]), [])
      yield* finds(read(DEPOSITS, [node, yield* nodeWith(chain, faults.repeatedPayments())]), [5, 1000])
      yield* finds(read(DEPOSITS, [node, withoutProofs(yield* nodeWith(chain))]), [5, 1000])
    }),
  )

  live(
    "needs no proof in a contract that its transaction created",
    Effect.gen(function* () {
      const created = byWallet({ type: "CREATE2", to: TOKEN, calls: [pay(9), { ...pay(9), type: "SELFDESTRUCT" }] })
      yield* finds(read(DEPOSITS, [withoutProofs(yield* nodeWith(blockOf([created])))]), [9, 9])
    }),
  )

  live(
    "is proven when its block is first seen, before the node drops the state",
    Effect.gen(function* () {
      const real = blockOf([byWallet(pay(9), { ...pay(9), type: "SELFDESTRUCT" })])
      const node = yield* nodeWith(real)
      const source = yield* makeSource({ ...quick, url: node.url, confirmations: 3 })
      const { driven } = yield* drive(source, { interests: watching(DEPOSITS) })
      yield* waitUntil("the proof is asked for", () => node.counts.has("debug_traceTransaction"))
      node.misbehave(faults.noTraces())
      real.mine(3)
      yield* waitUntil("the block is emitted", () => driven.upTo === 1)
      assert.lengthOf(driven.events, 2)
    }),
  )
})

describe("an inner call", () => {
  const chain = blockOf([byWallet(pay(5))])
  /** A node whose trace has these fields in the payment. */
  const showing = (fields: object) => {
    const calls = [{ type: "CALL", from: WALLET, to: DEPOSIT, value: "0x5", ...fields }]
    return answering(chain, () => [{ type: "CALL", from: SENDER, to: WALLET, calls }])
  }

  for (const fields of [{ type: null }, { value: "five" }, { from: null }, { to: null }, { calls: "none" }])
    live(
      `with ${JSON.stringify(fields)} is taken from another node`,
      Effect.gen(function* () {
        yield* finds(read(DEPOSITS, [yield* showing({ value: "0x6", ...fields }), yield* nodeWith(chain)]), [5])
      }),
    )

  live(
    "has no value if it is static or delegated, whatever the trace shows",
    Effect.gen(function* () {
      for (const type of ["STATICCALL", "DELEGATECALL"]) {
        const node = yield* showing({ type })
        yield* finds(read({ kind: "transaction", depth: "any", to: DEPOSIT }, [node]), [0])
        yield* finds(read(DEPOSITS, [node]), [])
      }
    }),
  )

  live(
    "involves its sender and its receiver, and nobody else",
    Effect.gen(function* () {
      const calls = byWallet(pay(1), { to: TOKEN, value: 2, calls: [pay(3)] })
      const node = yield* nodeWith(blockOf([calls]))
      yield* finds(read({ kind: "transaction", depth: "any", involves: TOKEN }, [node]), [2, 3])
    }),
  )

  live(
    "counts although it creates a contract with the sender and the value of its transaction's own creation",
    Effect.gen(function* () {
      // With EIP-7702, the sender has code of its own.
      const bySender: CallSpec = { to: SENDER, calls: [{ ...pay(5), type: "CREATE" }] }
      const node = yield* nodeWith(blockOf([{ to: null, creates: WALLET, value: 5, calls: [bySender] }]))
      yield* finds(read(TRANSFERS, [node]), [5, 5])
    }),
  )
})

describe("system calls", () => {
  const transactions = [...payments(200), byWallet({ to: TOKEN, value: 3, input: callData(DEPOSIT, 4) })]

  for (const fault of [faults.zkSyncTraces(), faults.mintsAsCalls(), faults.unmarkedReverts()])
    live(
      `change no match and no id at a node that ${fault.says}`,
      Effect.gen(function* () {
        const chain = blockOf(transactions)
        const [plain, node] = [yield* nodeWith(chain), yield* nodeWith(chain, fault)]
        for (const selector of [TRANSFERS, CALLS])
          assert.deepStrictEqual(yield* read(selector, [node]), yield* read(selector, [plain]))
      }),
    )

  for (const type of ["CALL", "INVALID"])
    live(
      `of Nitro are no transfers as ${type}`,
      Effect.gen(function* () {
        const [arbSys, retryables, arbWasm] = [addressOf(0x64), addressOf(0x6e), addressOf(0x71)]
        const shown = (from: string, to: string) => ({ type, from, to, value: "0x7" })
        const roots = [
          { to: retryables, calls: [shown(SENDER, TOKEN), shown(SENDER, DEPOSIT)] },
          { to: arbSys, calls: [shown(arbSys, NOBODY)] },
          { to: arbWasm, input: "0x58c780c2", calls: [shown(arbWasm, TOKEN), shown(arbWasm, SENDER)] },
        ]
        const chain = blockOf(roots.map(({ to }) => ({ to })))
        const node = yield* answering(chain, () => roots.map((root) => ({ type: "CALL", from: SENDER, ...root })))
        yield* finds(read(TRANSFERS, [node]), [])
      }),
    )

  live(
    "of ZKsync are no transfers under the transaction's own call either",
    Effect.gen(function* () {
      const fee = { type: "Call", from: SENDER, to: addressOf(0x8001), value: "0x7" }
      const root = { ...fee, to: DEPOSIT, value: "0x5", calls: [fee] }
      yield* finds(read(TRANSFERS, [yield* answering(blockOf([pay(5)]), () => [root])]), [5])
    }),
  )

  live(
    "of other chains hide no payment to their addresses",
    Effect.gen(function* () {
      const addresses = [0x8001, 0x8009, 0xfd, 0x64, 0x6e, 0x71, 0]
      const chain = blockOf([byWallet(...addresses.map((value) => ({ to: addressOf(value), value: value + 1 })))])
      yield* (yield* follow(chain, yield* nodeWith(chain))).findsAll()
    }),
  )
})

describe("a transaction of ZKsync", () => {
  const [BOOTLOADER, DEPLOYER] = [addressOf(0x8001), addressOf(0x8006)]
  const OWN = { ...TRANSFERS, depth: "transaction" } as const
  const frame = (from: string, to: string, value: number, more: object = {}) => ({
    type: "Call",
    from,
    to,
    value: numberToHex(value),
    ...more,
  })
  const log = (from: string, to: string, value: number) => ({
    address: addressOf(0x800a),
    topics: [toEventSelector("Transfer(address,address,uint256)"), pad(from as Hex), pad(to as Hex)],
    data: numberToHex(value, { size: 32 }),
  })

  interface Account {
    /** What it does, as frames and as logs. Null if the node shows none. */
    readonly calls: ReadonlyArray<object> | null
    readonly logs: ReadonlyArray<object> | null
    readonly code?: string
    readonly creates?: string
  }

  /** A node whose block 1 has one transaction of type 0x71, which asks its account to pay 100. */
  const asking = (to: string, { calls, logs, code = "0x01", creates }: Account) =>
    nodeWith(blockOf([{ to, value: 100 }]), {
      name: "accounts",
      says: "has accounts with code",
      answer: ({ method }, _, given) => {
        if (method === "eth_getCode") return { result: code }
        if (method === "debug_traceBlockByHash" && calls !== null)
          return {
            result: [{ result: frame(NOBODY, BOOTLOADER, 0, { calls: [frame(BOOTLOADER, SENDER, 0, { calls })] }) }],
          }
        if (method.includes("trace")) return { error: { code: -32_601, message: "Method not found" } }
        const answer = given()
        const result: any = "result" in answer ? answer.result : null
        if (method === "eth_getTransactionReceipt")
          return {
            result: { ...result, contractAddress: creates, logs: logs ? [log(SENDER, BOOTLOADER, 1), ...logs] : [] },
          }
        if (typeof result?.transactions?.[0] !== "object") return answer
        return { result: { ...result, transactions: [{ ...result.transactions[0], type: "0x71" }] } }
      },
    })

  const pays = { calls: [frame(SENDER, DEPOSIT, 100)], logs: [log(SENDER, DEPOSIT, 100)] }
  for (const [what, account, values] of [
    ["pays", pays, [100]],
    ["pays with another input", { ...pays, calls: [frame(SENDER, DEPOSIT, 100, { input: "0x12345678" })] }, [100]],
    ["does nothing", { calls: [], logs: [] }, []],
    ["catches the revert", { calls: [frame(SENDER, DEPOSIT, 100, { revertReason: "no" })], logs: [] }, []],
  ] as const)
    live(
      `counts as its logs or its trace say, if its account ${what}`,
      Effect.gen(function* () {
        for (const shown of [account, { ...account, logs: null }])
          for (const selector of [TRANSFERS, OWN]) yield* finds(read(selector, [yield* asking(DEPOSIT, shown)]), values)
        const node = yield* asking(DEPOSIT, account)
        yield* finds(read(OWN, [node]), values)
        assert.notMatch([...node.counts.keys()].join(), /trace|getCode/)
      }),
    )

  live(
    "counts what its account paid instead",
    Effect.gen(function* () {
      const node = yield* asking(DEPOSIT, { calls: [frame(SENDER, DEPOSIT, 1)], logs: [log(SENDER, DEPOSIT, 1)] })
      yield* finds(read(TRANSFERS, [node]), [1])
    }),
  )

  live(
    "is reported without logs and traces, unless its sender has no code",
    Effect.gen(function* () {
      const unknown = { calls: null, logs: null }
      yield* finds(read(OWN, [yield* asking(DEPOSIT, unknown)]), [], /may have ignored the payment/)
      yield* finds(read({ ...OWN, to: TOKEN }, [yield* asking(DEPOSIT, unknown)]), [])
      yield* finds(read(OWN, [yield* asking(DEPOSIT, { ...unknown, code: "0x" })]), [100])
    }),
  )

  live(
    "pays a new contract once, and not the deployer",
    Effect.gen(function* () {
      const deploys = {
        calls: [frame(SENDER, DEPLOYER, 100, { calls: [frame(SENDER, DEPOSIT, 100, { type: "Create" })] })],
        logs: [log(SENDER, DEPLOYER, 100), log(DEPLOYER, DEPOSIT, 100)],
        creates: DEPOSIT,
      }
      for (const selector of [TRANSFERS, DEPOSITS, { ...OWN, to: DEPOSIT }])
        for (const shown of [deploys, { ...deploys, logs: null }])
          yield* finds(read(selector, [yield* asking(DEPLOYER, shown)]), [100])
      const byFactory = [frame(WALLET, DEPLOYER, 7, { calls: [frame(WALLET, DEPOSIT, 7, { type: "Create" })] })]
      const calls = [frame(SENDER, WALLET, 100, { calls: byFactory })]
      yield* finds(read(TRANSFERS, [yield* asking(WALLET, { calls, logs: null })]), [100, 7])
    }),
  )
})

describe("one transaction never costs the others", () => {
  const chain = blockOf([byWallet(pay(1)), byWallet(pay(2)), byWallet(pay(3))])
  const [first, second, third] = nestedTraces(chain.head)

  live(
    "if it is a state sync whose trace failed",
    Effect.gen(function* () {
      const polygon = blockOf([byWallet(pay(1)), { from: NOBODY, to: NOBODY }])
      const [deposit, sync] = nestedTraces(polygon.head)
      const failed = { txHash: sync!.txHash, error: "intrinsic gas too low" }
      for (const item of [failed, { ...failed, txHash: `0x${"1".repeat(64)}` }, { ...sync, result: {} }])
        yield* finds(read(DEPOSITS, [yield* answering(polygon, () => [deposit, item])]), [1])
    }),
  )

  live(
    "if its trace fails for a moment",
    Effect.gen(function* () {
      let failures = 4
      const failed = { txHash: second!.txHash, error: "execution timeout" }
      const node = yield* answering(chain, () => [first, failures-- > 0 ? failed : second, third])
      yield* finds(read(DEPOSITS, [node]), [1, 2, 3])
    }),
  )

  for (const own of [[], [faults.noBlockTraces()], [faults.largeTraces()]])
    live(
      `if it is never traced, which is reported, or only by another node (${own[0]?.name ?? "by block"})`,
      Effect.gen(function* () {
        const node = yield* nodeWith(chain, faults.failedTraces(1), ...own)
        yield* finds(read(DEPOSITS, [node]), [1, 3], UNTRACED)
        yield* finds(read(DEPOSITS, [node, yield* nodeWith(chain, faults.failedTraces(0))]), [1, 2, 3])
      }),
    )

  live(
    "if it fails the request for the whole block",
    Effect.gen(function* () {
      const node = yield* nodeWith(chain, faults.failedTraces(1))
      node.fault = (method) => (method === "debug_traceBlockByHash" ? error("insufficient funds") : undefined)
      yield* finds(read(DEPOSITS, [node]), [1, 3], UNTRACED)
    }),
  )

  live(
    "and is named if it is alone in its block and its type is not supported",
    Effect.gen(function* () {
      const lone = blockOf([byWallet(pay(1))])
      const failed = { txHash: transactionHash(lone.head, 0), error: "transaction type not supported" }
      yield* finds(read(DEPOSITS, [yield* answering(lone, () => [failed])]), [], UNTRACED)
    }),
  )

  live(
    "if its trace cannot be read",
    Effect.gen(function* () {
      const unreadable = { ...second, result: { type: "CALL", calls: [{ type: "CALL", value: "much" }] } }
      yield* finds(read(DEPOSITS, [yield* answering(chain, () => [first, unreadable, third])]), [1, 3], UNTRACED)
    }),
  )

  live(
    "if the trace of an old block omits it",
    Effect.gen(function* () {
      const old = blockOf([byWallet(pay(1)), byWallet(pay(2))])
        .mine(100)
        .mine(1, [], payments)
      const node = yield* nodeWith(old, lacksMethod("trace_block"), lacksMethod("trace_transaction"))
      node.fault = (method, [hash]) => {
        if (method === "debug_traceTransaction") return { result: null }
        return hash === old.at(1)!.hash && method.startsWith("debug_")
          ? { result: nestedTraces(old.at(1)!).slice(1) }
          : undefined
      }
      yield* finds(read(DEPOSITS, [node]), [2], UNTRACED)
    }),
  )

  live(
    "and an old block whose transactions all take too long does not hold up the network",
    Effect.gen(function* () {
      const old = blockOf([byWallet(pay(1)), byWallet(pay(2))])
        .mine(100)
        .mine(1, [], payments)
      const heavy = new Set([old.at(1)!.hash, ...nestedTraces(old.at(1)!).map(({ txHash }) => txHash)])
      const node = yield* nodeWith(old, lacksMethod("trace_block"), lacksMethod("trace_transaction"))
      node.fault = (method, [hash]) =>
        method.startsWith("debug_") && heavy.has(hash) ? error("execution timeout") : undefined
      yield* finds(read(DEPOSITS, [node]), [], /no node returned a complete trace/)
    }),
  )

  live(
    "and is asked for again when its stored block is read again",
    Effect.gen(function* () {
      const answers = memoryAnswers()
      yield* finds(read(DEPOSITS, [yield* nodeWith(chain, faults.failedTraces(1))], { answers }), [1, 3], UNTRACED)
      yield* finds(read(DEPOSITS, [yield* nodeWith(chain, faults.noTraces())], { answers }), [1, 3], UNTRACED)
      yield* finds(read(DEPOSITS, [yield* nodeWith(chain, faults.failedTraces(2))], { answers }), [1, 2, 3])
    }),
  )

  for (const [what, answer, later] of [
    ["an internal error", error("internal error", -32_603), [byWallet(pay(2))]],
    ["HTTP 500", { http: { status: 500, body: "" } }, [byWallet(pay(2))]],
    ["an internal error, on a quiet chain", error("internal error", -32_603), []],
  ] as const)
    live(
      `and a block whose traces all keep failing with ${what} is reported`,
      Effect.gen(function* () {
        const lone = blockOf([byWallet(pay(1))]).mine(1, [], later)
        const node = yield* nodeWith(lone)
        const failing = new Set(["0x1", lone.at(1)!.hash, transactionHash(lone.at(1)!, 0)])
        node.fault = (method, [id]) => (method.includes("trace") && failing.has(id) ? answer : undefined)
        const { driven, reachesHead } = yield* follow(lone, node)
        yield* reachesHead
        assert.lengthOf(driven.events, later.length)
        assert.deepStrictEqual(
          driven.batches.flatMap(({ skipped = [] }) => skipped.map(({ from }) => from)),
          [1],
        )
      }),
    )

  live(
    "but a block of one transaction is not skipped while all traces are down",
    Effect.gen(function* () {
      const lone = blockOf([byWallet(pay(1))])
      const node = yield* nodeWith(lone)
      node.fault = onTraces(() => error("internal error"))
      const { waitsFor, findsAll } = yield* follow(lone, node)
      yield* waitsFor(1)
      node.fault = () => undefined
      yield* findsAll()
    }),
  )
})

describe("payments that are no call with a value", () => {
  const CELO = "0x471ece3750da237f93b8e339c536989b8978a438"
  const move = (from: string, value: bigint): CallSpec => ({
    to: addressOf(0xfd),
    input: encodeAbiParameters(parseAbiParameters("address, address, uint256"), [
      getAddress(from),
      getAddress(DEPOSIT),
      value,
    ]),
  })

  live(
    "are found where CELO moves through its token contract, and nowhere else",
    Effect.gen(function* () {
      const transactions = [
        { to: CELO, calls: [move(SENDER, 5n), move(NOBODY, 6n), { ...move(SENDER, 7n), reverts: true }] },
        byWallet(move(SENDER, 8n)),
      ]
      yield* finds(read(DEPOSITS, [yield* nodeWith(blockOf(transactions, 42_220))], { chainId: 42_220 }), [5])
      yield* finds(read(DEPOSITS, [yield* nodeWith(blockOf(transactions))]), [])
    }),
  )

  live(
    "are found in a state sync that the node traces",
    Effect.gen(function* () {
      const chain = blockOf([{ from: NOBODY, to: NOBODY, calls: [{ to: addressOf(0x1010), calls: [pay(5)] }] }])
      yield* finds(read(DEPOSITS, [yield* nodeWith(chain)]), [5])
    }),
  )

  it("cause a warning on the chains that have them", () => {
    const warnings = (chain_id: number, selector: Selector) =>
      evmRpc.warnings!(
        selector,
        Schema.decodeUnknownSync(evmRpc.config)({ url: "http://127.0.0.1:1", chain_id }),
      ).join()
    assert.match(warnings(42_220, TRANSFERS), /CELO.*only by nodes with callTracer/)
    assert.match(warnings(42_220, { ...TRANSFERS, depth: "transaction" }), /CELO.*is not found/)
    assert.match(warnings(137, TRANSFERS), /bridged POL/)
    assert.match(warnings(59_144, TRANSFERS), /Besu/)
    assert.isEmpty(warnings(1, TRANSFERS) + warnings(137, CALLS))
  })
})

live(
  "calls that Besu marks as reverted are taken from another node, or reported",
  Effect.gen(function* () {
    const chain = payingChain(1)
    const besu = yield* nodeWith(chain, faults.revertedSiblings())
    yield* finds(read(CALLS, [besu]), [], UNPROVEN)
    yield* finds(read(CALLS, [besu, yield* nodeWith(chain)]), [0])
  }),
)

live(
  "payments that are marked as reverted are proven also if the node does not say that it is Besu",
  Effect.gen(function* () {
    const fails = { ...pay(1), reverts: true }
    const hidden = yield* nodeWith(blockOf([byWallet(fails, pay(2))]), faults.revertedSiblings())
    hidden.fault = (method) => (method === "web3_clientVersion" ? error("Method not found", -32_601) : undefined)
    yield* finds(read(DEPOSITS, [hidden]), [2])
    const honest = nodeWith(blockOf([byWallet(fails, fails, pay(2))]), faults.onlyTraceBlock())
    yield* finds(read(DEPOSITS, [yield* honest]), [2])
    yield* finds(read(DEPOSITS, [withoutProofs(yield* honest)]), [2])
  }),
)

live(
  "a node that refuses the option timeout without naming it is asked without it",
  Effect.gen(function* () {
    const node = yield* nodeWith(
      blockOf([byWallet(pay(1))]),
      lacksMethod("trace_block"),
      lacksMethod("trace_transaction"),
    )
    node.fault = (_, [, options]) => (options?.timeout ? error("invalid options") : undefined)
    yield* finds(read(DEPOSITS, [node]), [1])
  }),
)

describe("a trace that an earlier release stored", () => {
  const chain = blockOf([
    byWallet(pay(1)),
    { ...byWallet(pay(2)), status: "reverted" },
    { to: WALLET, value: 3 },
    byWallet(),
  ])
  const frame = (via: string, from: string, to: string, value: number, ...path: ReadonlyArray<number>) => ({
    via,
    from,
    to,
    value: String(value),
    input: "0x",
    path,
  })
  const stored = Effect.fnUntraced(function* (...framesOf: ReadonlyArray<ReadonlyArray<object>>) {
    const answers = memoryAnswers()
    const transactions = framesOf.map((frames, index) => ({
      hash: transactionHash(chain.head, index),
      index,
      position: index,
      ownCalls: 1,
      frames,
    }))
    const value = JSON.stringify({ functions: [], transactions })
    yield* answers.put([{ primary: 1, hash: chain.head.hash, key: "trace", value }])
    return { answers }
  })
  const paid = frame("call", WALLET, DEPOSIT, 1, 0)

  live(
    "is checked if no node traces its block again, and keeps its ids",
    Effect.gen(function* () {
      const old = yield* stored(
        [paid],
        [frame("call", WALLET, DEPOSIT, 2, 0)],
        [frame("selfdestruct", SENDER, WALLET, 3, 0)],
        [frame("call", NOBODY, SENDER, 4, 0), frame("call", SENDER, TOKEN, 4, 1)],
      )
      assert.deepStrictEqual(
        yield* read(TRANSFERS, [yield* nodeWith(chain, faults.noTraces())], old),
        yield* read(TRANSFERS, [yield* nodeWith(chain)]),
      )
    }),
  )

  live(
    "invents nothing that it cannot rule out: the block is traced again, or that is reported",
    Effect.gen(function* () {
      const pruned = yield* nodeWith(chain, faults.noTraces())
      const repeated = yield* stored([paid, frame("selfdestruct", WALLET, DEPOSIT, 1, 1)])
      yield* finds(read(DEPOSITS, [pruned], repeated), [1], UNPROVEN)
      const ofZkSync = yield* stored([
        frame("call", SENDER, addressOf(0x8001), 9, 0, 0),
        frame("call", WALLET, DEPOSIT, 200, 1, 0),
      ])
      yield* finds(read(DEPOSITS, [pruned], ofZkSync), [], UNPROVEN)
      yield* finds(read(DEPOSITS, [yield* nodeWith(chain)], ofZkSync), [1])
    }),
  )
})
