import { assert, describe } from "@effect/vitest"
import { Clock, Effect, Schema } from "effect"
import { type Address, type Hex, pad, toFunctionSelector, toHex, zeroAddress } from "viem"
import { Egress } from "../../../../../core/plugin/egress.ts"
import { resolveEndpoints } from "../../../../../plugins/shared/json-rpc/index.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { singleAnswer, singleCall } from "../../../../../plugins/sources/evm-rpc/reading/state/calls.ts"
import { readState } from "../../../../../plugins/sources/evm-rpc/reading/state/reader.ts"
import { makeClients } from "../../../../../plugins/sources/evm-rpc/rpc/client.ts"
import { makeNodes } from "../../../../../plugins/sources/evm-rpc/rpc/nodes.ts"
import { type StateRequest, stateRequest } from "../../../../../plugins/sources/evm-rpc/selectors/reads/request.ts"
import type { NodeFault } from "../../../../../server/devnet/simulated/fault.ts"
import { noStateOverrides } from "../../../../../server/devnet/simulated/faults/state.ts"
import { type SimulatedNode, simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { answerState } from "../../../../../server/devnet/simulated/state.ts"
import { addressOf } from "../../../../../server/devnet/simulated/transfer.ts"
import { steadyClock } from "../../../../simulation/clock.ts"
import { ACCOUNT, anvil } from "../../../../support/anvil.ts"
import contracts from "../../../../support/contracts/State.json" with { type: "json" }
import { quick } from "../driver.ts"
import { inRealTime, live } from "../live.ts"
import { countingChain } from "./watch.ts"

const nodesAt = Effect.fnUntraced(function* (url: string, chainId = 1) {
  const { nodes } = yield* resolveEndpoints(Schema.decodeUnknownSync(evmRpc.config)({ ...quick, url }))
  return yield* makeNodes(makeClients(yield* Egress, nodes, undefined), chainId, 100)
})

const readsOf = (address: string): ReadonlyArray<StateRequest> => [
  stateRequest("view", address, toFunctionSelector("totalAssets()")),
  ...(["balance", "code", "delegate"] as const).map((kind) => stateRequest(kind, address, "")),
  ...[0, 1].map((slot) => stateRequest("storage", address, pad(toHex(slot)))),
]

inRealTime(
  "shared calls give what each method gives on a real node",
  Effect.gen(function* () {
    const node = yield* anvil()
    const [vault, delegating, short, empty] = [1, 2, 3, 4].map((n) => addressOf(0x1000 + n) as Address)
    const block = yield* Effect.promise(async () => {
      const { data } = await node.client.call({ data: contracts.Vault.bytecode as Hex })
      await node.client.setCode({ address: vault!, bytecode: data! })
      await node.client.setCode({ address: delegating!, bytecode: `0xef0100${vault!.slice(2)}` })
      await node.client.setCode({ address: short!, bytecode: "0x5b00" })
      for (const address of [vault!, delegating!])
        await node.client.setStorageAt({ address, index: 0, value: pad(address) })
      await node.send([short!, zeroAddress].map((to) => ({ to, value: 7n })))
      const { number, hash, timestamp } = await node.client.getBlock()
      return { number: Number(number), hash, timestamp: Number(timestamp) }
    })
    const addresses = [vault!, delegating!, short!, empty!, ACCOUNT.toLowerCase(), zeroAddress, addressOf(4)]
    const requests = addresses.flatMap(readsOf)
    const nodes = yield* nodesAt(node.url, 31_337)
    const { answers } = yield* readState(nodes, block, requests)
    for (const request of requests) {
      const plain = yield* nodes.list[0]!.client.call(singleCall(request, "latest"))
      assert.strictEqual(answers.get(request.key), singleAnswer(request, plain), request.key)
    }
  }),
)

describe("a reading of 100 contracts", () => {
  const requests = Array.from({ length: 100 }, (_, i) => readsOf(addressOf(1000 + i))).flat()
  const total = ({ counts }: SimulatedNode) => counts.values().reduce((sum, count) => sum + count, 0)

  /** Returns a step that reads the next block after some seconds, checks the values, and gives the number of calls. */
  const start = Effect.fnUntraced(function* (...faults: ReadonlyArray<NodeFault>) {
    const chain = countingChain()
    const node = yield* simulatedNode(chain)
    node.misbehave(...faults)
    const nodes = yield* nodesAt(node.url)
    let now = Date.now()
    const clock = { ...steadyClock, currentTimeMillis: Effect.sync(() => now) }
    return Effect.fnUntraced(function* (seconds = 30) {
      now += seconds * 1000
      const [{ head }, before] = [chain.mine(1), total(node)]
      const { answers, unread } = yield* Effect.provideService(readState(nodes, head, requests), Clock.Clock, clock)
      assert.isUndefined(unread.values().next().value?.reason)
      assert.deepStrictEqual(
        requests.map(({ key }) => Number(answers.get(key))),
        requests.map(({ kind, address }) => (kind === "delegate" ? 0 : 1000 * Number(address) + head.number)),
      )
      return total(node) - before
    })
  })

  /** Answers the calls that override contracts. */
  const withSlots = (answer: NonNullable<NodeFault["answer"]>): NodeFault => ({
    name: "slots",
    says: "is odd about overrides of contracts",
    answer: (call, view, given) =>
      Object.keys(call.params[2] ?? {}).length > 1 && call.method === "eth_call" ? answer(call, view, given) : given(),
  })

  live(
    "takes two calls",
    Effect.gen(function* () {
      const read = yield* start()
      assert.isBelow(yield* read(), 10)
      assert.strictEqual(yield* read(), 2)
    }),
  )

  const ODD: Readonly<Record<string, NodeFault>> = {
    "refuses overrides": noStateOverrides("refuses"),
    "ignores overrides": noStateOverrides("ignores"),
    "refuses to override contracts": withSlots(() => ({ error: { code: -32_000, message: "not allowed" } })),
    "overrides only the called address": withSlots(({ method, params: [call, at, overrides] }, { chain }) =>
      answerState(chain.head, method, [call, at, { [zeroAddress]: overrides[zeroAddress] }]),
    ),
  }
  for (const [name, fault] of Object.entries(ODD))
    live(
      `reads only the slots alone if the node ${name}`,
      Effect.gen(function* () {
        const read = yield* start(fault)
        yield* read()
        // The slots, two block checks and the shared call.
        assert.strictEqual(yield* read(), 200 + 3)
      }),
    )

  live(
    "takes no zero from a node whose overrides empty the storage",
    Effect.gen(function* () {
      const read = yield* start(
        withSlots(({ method, params }, { chain }) => answerState({ ...chain.head, state: () => 0n }, method, params)),
      )
      yield* Effect.andThen(read(), read())
    }),
  )

  live(
    "is shared again after a method has once disagreed with the EVM",
    Effect.gen(function* () {
      let lies = 1
      const answer: NodeFault["answer"] = ({ method }, _, given) =>
        method === "eth_getBalance" && lies-- > 0 ? { result: "0x0" } : given()
      const read = yield* start({ name: "late", says: "gives one false zero", answer })
      yield* Effect.andThen(read(), read())
      assert.strictEqual(yield* read(), 2)
    }),
  )

  live(
    "is shared again after errors that have passed",
    Effect.gen(function* () {
      let isBusy = true
      const busy = { error: { code: -32_603, message: "server is busy" } }
      const read = yield* start(withSlots((_, __, given) => (isBusy ? busy : given())))
      yield* read()
      isBusy = false
      yield* read()
      assert.strictEqual(yield* read(), 2)
    }),
  )
})
