import { join } from "node:path"
import { afterAll, assert, beforeAll, describe } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { type Address, encodeFunctionData, getAddress, type Hex, pad, parseAbi, toHex, zeroAddress } from "viem"
import {
  evmRead,
  evmWord,
  expectedWord,
  singleCall,
  wordOf,
} from "../../../../../../plugins/sources/evm-rpc/reading/state/calls.ts"
import { stateRequest } from "../../../../../../plugins/sources/evm-rpc/selectors/reads/request.ts"
import type { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { lacksMethod } from "../../../../../../server/devnet/simulated/faults/transport.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf } from "../../../../../../server/devnet/simulated/transfer.ts"
import { sortItems } from "../../../../../core/history/backtest/support.ts"
import { messageOf } from "../../../../../core/flow/message/rendering.ts"
import { ACCOUNT, Anvil, type SentTransaction } from "../../../../../support/anvil.ts"
import { documentedResource } from "../../../../../support/code-blocks.ts"
import { ETHER } from "../../../../../support/constants.ts"
import standard from "../../../../../support/contracts/Standard.json" with { type: "json" }
import { temporaryFolder } from "../../../../../support/process.ts"
import { waitFor, waitUntil } from "../../../../../support/wait.ts"
import { inRealTime, live } from "../../live.ts"
import { countingChain } from "../../sampling/watch.ts"
import { monitor, watch } from "./watch.ts"

/** The addresses in examples/monitors. */
const [WALLET, OWNED] = ["33", "12"].map((digits) => `0x${digits.repeat(20)}`) as [Address, Address]

const STRANGER = getAddress(addressOf(0xabc123))
const abi = parseAbi(["function transferOwnership(address)", "function renounceOwnership()"])

const contentOf = ({ id, event }: any) => ({ id, event })

describe("code and nonces on a real node", { concurrent: false }, () => {
  let node: Anvil
  const send = (...transactions: Array<SentTransaction>) => Effect.promise(() => node.send(transactions))
  const watchFrom = (start: number, monitors: ReadonlyArray<unknown>) =>
    watch({ chain_id: 31337, url: node.url, start }, monitors)

  /** Without an address, it renounces. */
  const handOver = Effect.fnUntraced(function* (to?: Address) {
    yield* Effect.promise(() => node.client.setStorageAt({ address: OWNED, index: 0, value: pad(ACCOUNT) }))
    const call = to ? { functionName: "transferOwnership", args: [to] } : { functionName: "renounceOwnership" }
    return yield* send({ to: OWNED, data: encodeFunctionData({ abi, ...call } as any) })
  })

  const mined = (sending: () => Promise<Hex>) =>
    Effect.promise(async () => {
      const receipt = await node.client.waitForTransactionReceipt({ hash: await sending(), pollingInterval: 20 })
      return Number(receipt.blockNumber)
    })

  beforeAll(async () => {
    node = await Anvil.start()
    const { data } = await node.client.call({ account: ACCOUNT, data: standard.EchoingOwnable.bytecode as Hex })
    await node.client.setCode({ address: OWNED, bytecode: data! })
    await node.client.setBalance({ address: WALLET, value: 100n * ETHER })
    await node.client.impersonateAccount({ address: WALLET })
  })
  afterAll(() => node.stop())

  inRealTime(
    "tell that the new owner is a plain account, also one that delegates, as a backtest does",
    Effect.gen(function* () {
      const delegating = getAddress(addressOf(0x7702))
      // The code that an authorisation of EIP-7702 leaves.
      yield* Effect.promise(() => node.client.setCode({ address: delegating, bytecode: `0xef0100${OWNED.slice(2)}` }))
      const from = yield* send({ to: STRANGER })
      const definition = documentedResource("owner-is-plain-account")
      const blocks = yield* Effect.forEach([OWNED, undefined, STRANGER, delegating], (to) => handOver(to))
      const { reach, matches, events, resources } = yield* watchFrom(from, [definition])
      yield* waitUntil("both match", () => matches(definition.id).length === 2)
      yield* reach(blocks.at(-1)!)
      assert.deepStrictEqual(
        events(definition.id).map(({ args, reads }) => [args.newOwner, reads.code]),
        [
          [STRANGER, "0"],
          [delegating, "23"],
        ],
      )
      const { selector } = definition
      assert.match(messageOf(events(definition.id)[1], { monitor: { selector } }).text, /; code is 23 bytes/)
      const past = sortItems(yield* Stream.runCollect(resources.backtest([definition], { from, to: blocks.at(-1)! })))
      assert.deepStrictEqual(
        past.matches.map(({ match }) => contentOf(match)),
        matches(definition.id).map(contentOf),
      )
    }),
  )

  inRealTime(
    "tell that a payment went to an unused account",
    Effect.gen(function* () {
      const pay = (to: Address, value: bigint) =>
        mined(() => node.client.sendTransaction({ account: WALLET, to, value }))
      const start = yield* pay(ACCOUNT, ETHER)
      yield* pay(STRANGER, ETHER - 1n)
      yield* pay(STRANGER, ETHER)
      const { events } = yield* watchFrom(start, [documentedResource("paid-unused-account")])
      yield* waitUntil("it matches", () => events("paid-unused-account").length > 0)
      assert.deepStrictEqual(
        events("paid-unused-account").map(({ to, value, reads }) => [to, value, reads]),
        [[STRANGER, `${ETHER}`, { sent: "0" }]],
      )
    }),
  )

  inRealTime(
    "are null for the receiver of a creation, and the EVM agrees with each value",
    Effect.gen(function* () {
      const nonce = yield* Effect.promise(() => node.client.getTransactionCount({ address: ACCOUNT }))
      // The code of the new contract is three zeros.
      const block = yield* mined(() => node.client.sendTransaction({ account: ACCOUNT, data: "0x60036000f3" }))
      const reads = {
        toCode: { code: "$to" },
        toNonce: { nonce: "$to" },
        code: { code: "$creates" },
        codeBefore: { code: "$creates", blocks_ago: 1 },
        nonce: { nonce: "$creates" },
        sender: { nonce: "$from" },
        senderBefore: { nonce: "$from", blocks_ago: 1 },
      }
      const { events, resources } = yield* watchFrom(block, [
        monitor("created", { kind: "transaction", reads }),
        monitor("sampled", {
          kind: "state",
          every: 1,
          reads: { code: { code: zeroAddress }, sent: { nonce: ACCOUNT } },
        }),
      ])
      yield* waitUntil("both match", () => events("created").length + events("sampled").length === 2)
      assert.deepStrictEqual(events("created")[0].reads, {
        toCode: null,
        toNonce: null,
        code: "3",
        codeBefore: "0",
        nonce: "1",
        sender: `${nonce + 1}`,
        senderBefore: `${nonce}`,
      })
      assert.deepStrictEqual(events("sampled")[0].reads, { code: "0", sent: `${nonce + 1}` })
      for (const { error, warning } of yield* resources.monitors) assert.deepStrictEqual([error, warning], [null, null])

      for (const address of [ACCOUNT, STRANGER, OWNED, events("created")[0].creates] as const)
        for (const kind of ["code", "nonce"] as const) {
          const request = stateRequest(kind, address.toLowerCase(), "")
          const [plain, evm] = yield* Effect.forEach([singleCall, evmRead], (call) =>
            Effect.promise(() => node.client.request(call(request, toHex(block)) as any)),
          )
          assert.strictEqual(evmWord(evm), expectedWord(request, wordOf(request, plain)), request.key)
        }
    }),
  )
})

describe("the reads of transactions and native transfers", () => {
  const reads = { code: { code: "$to" }, sent: { nonce: "$to" } }
  const selectors = { transaction: { kind: "transaction" }, transfer: { kind: "native_transfer", depth: "any" } }
  const ids = Object.keys(selectors)
  const reading = (predicate?: string) =>
    Object.entries(selectors).map(([id, selector]) => monitor(id, { ...selector, reads }, predicate))
  const mine = (chain: SimulatedChain, count: number) =>
    chain.mine(
      count,
      () => [],
      () => [1, 2, 3].map((value) => ({ to: addressOf(value), value })),
    ).head.number

  live(
    "are made once, and only for events that can still match",
    Effect.gen(function* () {
      const chain = countingChain()
      const node = yield* simulatedNode(chain)
      const asked: Array<string> = []
      node.fault = (method, [address, at]) => {
        if (/Code|TransactionCount|call/.test(method) && chain.byHash(at.blockHash)?.number === 2)
          asked.push(method === "eth_call" ? method : `${method} ${Number(address)}`)
        return undefined
      }
      const plain = Object.entries(selectors).map(([id, selector]) => monitor(`plain-${id}`, selector))
      yield* Effect.scoped(Effect.flatMap(watch({ url: node.url }, plain), ({ reach }) => reach(mine(chain, 1))))
      assert.notMatch([...node.counts.keys()].join(), /Code|TransactionCount|eth_call/)

      const { reach, events } = yield* watch({ url: node.url }, [...plain, ...reading("value == 2 && reads.code > 0")])
      yield* waitUntil("block 1 matches", () => ids.every((id) => events(id).length === 1))
      yield* reach(mine(chain, 1))
      assert.sameMembers(asked, ["eth_call", "eth_call", "eth_getTransactionCount 2", "eth_call"])
    }),
  )

  live(
    "arrive late after a restart, with the ids of a backtest, and a fork retracts only its own",
    Effect.gen(function* () {
      const chain = countingChain()
      const node = yield* simulatedNode(chain)
      const monitors = reading("reads.sent > 2000")
      const start = watch({ url: node.url }, monitors, { path: join(yield* temporaryFolder, "db.sqlite") })
      yield* Effect.scoped(
        Effect.gen(function* () {
          const { reach, events } = yield* start
          yield* reach(mine(chain, 1))
          node.fault = (method) =>
            method === "eth_getTransactionCount" ? { error: { code: -32603, message: "busy" } } : undefined
          yield* reach(mine(chain, 1))
          for (const id of ids) assert.lengthOf(events(id), 2)
        }),
      )
      node.fault = () => undefined
      const { reach, matches, retracted, resources } = yield* start
      mine(chain, 1)
      yield* waitUntil("all arrive", () => ids.every((id) => matches(id).length === 4))
      const past = sortItems(yield* Stream.runCollect(resources.backtest(monitors, { from: 2, to: 3 })))
      const all = ids.flatMap(matches)
      assert.sameDeepMembers(
        past.matches.map(({ match }) => contentOf(match)),
        all.map(contentOf),
      )
      chain.reorg(1, { length: 2 })
      yield* reach(chain.head.number)
      yield* waitUntil("the fork is retracted", () => retracted.length === 4)
      assert.sameDeepMembers(
        retracted,
        all.filter(({ event }) => event.block.number === 3),
      )
    }),
  )

  live(
    "show in the monitor's error if no node serves them",
    Effect.gen(function* () {
      const chain = countingChain()
      const node = yield* simulatedNode(chain)
      node.misbehave(lacksMethod("eth_getTransactionCount"))
      const { resources, events } = yield* watch({ url: node.url }, reading("value == 1"))
      mine(chain, 1)
      yield* waitFor("both say why", resources.monitors, (all) =>
        all.every(({ error }) => /reads.*eth_getTransactionCount/.test(error ?? "")),
      )
      assert.isEmpty(ids.flatMap(events))
    }),
  )
})
