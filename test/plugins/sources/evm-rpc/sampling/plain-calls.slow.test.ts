import { afterAll, assert, beforeAll, describe } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, type Hex, numberToHex, zeroAddress } from "viem"
import type { Selector } from "../../../../../plugins/sources/evm-rpc/selectors/selector.ts"
import type { StateSelector } from "../../../../../plugins/sources/evm-rpc/selectors/state.ts"
import { Anvil } from "../../../../support/anvil.ts"
import contracts from "../../../../support/contracts/State.json" with { type: "json" }
import { type RpcAnswer, type RpcCall, rpcProxy } from "../../../../support/rpc-proxy.ts"
import { jsonOf, makeSource, quick, scan, watching } from "../driver.ts"
import { inRealTime } from "../live.ts"
import { stateOf } from "./watch.ts"

const [GUARDED, WALLET] = [..."13"].map((digit) => `0x${digit.repeat(40)}`) as [Address, Address]

interface Request extends RpcCall {
  params: Array<any>
}

const view = (name: string, type = "uint256") => ({
  address: GUARDED,
  function: `function ${name}() view returns (${type})`,
})

describe("reads on a real node", { concurrent: false }, () => {
  let node: Anvil
  const seen: Array<RpcCall> = []
  const numbers = new Map<string, number>()

  beforeAll(async () => {
    node = await Anvil.start(["--timestamp", "1700000000"])
    const { data } = await node.client.call({ data: contracts.Guarded.bytecode as Hex })
    await node.client.setCode({ address: GUARDED, bytecode: data! })
    await node.client.setStorageAt({ address: WALLET, index: 0, value: numberToHex(7, { size: 32 }) })
    // The balance after block N is N. Blocks 2 to 4 share a timestamp.
    for (const seconds of [1000n, 2000n, 2000n, 2000n]) {
      await node.client.setNextBlockTimestamp({ timestamp: 1_700_000_000n + seconds })
      const number = await node.send([{ to: WALLET, value: 1n }])
      numbers.set((await node.client.getBlock()).hash, number)
    }
  })
  afterAll(() => node.stop())

  /** The reads of each sample from block `from` to 4, through a proxy. `intercept` may change a call, or answer it. */
  const sampled = Effect.fnUntraced(function* (
    intercept: (call: Request) => RpcAnswer | void,
    reads: NonNullable<StateSelector["reads"]>,
    from: number,
  ) {
    const { url } = yield* rpcProxy(node.url, (call, forward) => {
      seen.push(call)
      const copy = { ...call, params: [...call.params] }
      return intercept(copy) ?? forward(copy)
    })
    const source = yield* makeSource({ ...quick, chain_id: 31_337, url })
    const selector: Selector = stateOf({ reads })
    const read = (first: number) =>
      Effect.map(scan(source, first, 4, watching(selector)), (batches) =>
        batches.flatMap(({ events }) => events.map((event) => jsonOf(selector, event).reads)),
      )
    return { values: yield* read(from), again: read(4) }
  })

  const noOverrides = ({ method, params }: Request) =>
    method === "eth_call" && params.length > 2 ? { error: { code: -32602, message: "too many arguments" } } : undefined

  inRealTime(
    "give what a plain call gives, whatever the contract asks of its caller",
    Effect.gen(function* () {
      const reads = {
        onlyOrigin: view("onlyOrigin"),
        onlyWithoutCode: view("onlyWithoutCode"),
        writes: view("writes"),
        answerOfZero: view("answerOfZero"),
        zero: { ...view("sender"), address: zeroAddress },
        sender: view("sender", "address"),
        exhaustsGas: view("exhaustsGas"),
        symbol: view("symbol", "string"),
      }
      const plain = { onlyOrigin: "42", onlyWithoutCode: "43", writes: "44", answerOfZero: "0", symbol: "MKR" }
      const expected = { ...plain, zero: null, exhaustsGas: null, sender: zeroAddress }
      assert.deepStrictEqual((yield* sampled(() => {}, reads, 4)).values, [expected])
      assert.deepStrictEqual((yield* sampled(noOverrides, reads, 4)).values, [expected])
    }),
  )

  inRealTime(
    "remember that a function works only alone",
    Effect.gen(function* () {
      const { again } = yield* sampled(noOverrides, { x: view("onlyOrigin") }, 4)
      seen.length = 0
      assert.deepStrictEqual(yield* again, [{ x: "42" }])
      // The call, between two that tell its block.
      assert.strictEqual(seen.filter(({ method }) => method === "eth_call").length, 3)
    }),
  )

  const reads = { gas: { balance: WALLET }, x: view("onlyOrigin") }
  const balancesOf = ({ values }: { values: Array<any> }) => values.map(({ gas }) => Number(gas))

  /** NUMBER is that of another chain. */
  const arbitrum = (hasPrecompile: boolean) => (call: Request) => {
    if (call.method !== "eth_call") return
    const [sent, at, overrides] = call.params
    const code = `0x60${numberToHex(numbers.get(at.blockHash) ?? (at === "latest" ? 4 : 0), { size: 1 }).slice(2)}60005260206000f3`
    const precompile = hasPrecompile ? { [numberToHex(0x64, { size: 20 })]: { code } } : {}
    call.params = [sent, at, { ...overrides, ...precompile }, { number: "0x1000000" }]
  }

  const fromHead = (call: Request) => {
    if (call.method === "eth_call" || call.method === "eth_getBalance") call.params[1] = "latest"
  }

  inRealTime(
    "count where NUMBER is another chain's",
    Effect.gen(function* () {
      for (const hasPrecompile of [true, false])
        assert.deepStrictEqual(balancesOf(yield* sampled(arbitrum(hasPrecompile), reads, 1)), [1, 2, 3, 4])
    }),
  )

  inRealTime(
    "do not count from the head, also if it has the block's timestamp and NUMBER is another chain's",
    Effect.gen(function* () {
      const both = (hasPrecompile: boolean) => (call: Request) => (fromHead(call), arbitrum(hasPrecompile)(call))
      assert.deepStrictEqual(balancesOf(yield* sampled(fromHead, reads, 2)), [4])
      assert.deepStrictEqual(balancesOf(yield* sampled(both(true), reads, 2)), [4])
      assert.deepStrictEqual(balancesOf(yield* sampled(both(false), reads, 2)), [])
    }),
  )

  inRealTime(
    "are zero only if the EVM agrees",
    Effect.gen(function* () {
      const zeros = { gas: { balance: GUARDED }, slot: { storage: WALLET, slot: 1, type: "uint8" } }
      assert.deepStrictEqual((yield* sampled(() => {}, zeros, 4)).values, [{ gas: "0", slot: "0" }])
      const lacking = ({ method }: Request) => (/Balance|Storage/.test(method) ? { result: "0x0" } : undefined)
      for (const x of [{ balance: WALLET }, { storage: WALLET, slot: 0 }])
        assert.isEmpty((yield* sampled(lacking, { x }, 4)).values)
    }),
  )
})
