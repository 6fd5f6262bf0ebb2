import { afterAll, assert, beforeAll, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, encodeFunctionData, getAddress, type Hex, numberToHex, parseAbi } from "viem"
import { addressOf } from "../../../../../server/devnet/simulated/transfer.ts"
import { Anvil } from "../../../../support/anvil.ts"
import { codeBlocks } from "../../../../support/code-blocks.ts"
import contracts from "../../../../support/contracts/State.json" with { type: "json" }
import { waitFor, waitUntil } from "../../../../support/wait.ts"
import { assetsOf, monitorOf, Receiver, stateOf, watch } from "./watch.ts"

/** The first three are the addresses in docs/reference/state.md. */
const [VAULT, PROXY, WALLET, UNUSUAL] = [..."1236"].map((digit) => `0x${digit.repeat(40)}`) as [
  Address,
  Address,
  Address,
  Address,
]

const abi = parseAbi(["function setAssets(uint256)", "function upgradeTo(address)"])

const documented = (text: string) =>
  JSON.parse(
    codeBlocks("json").find(({ place, code }) => place.startsWith("docs/reference/state.md") && code.includes(text))!
      .code,
  )

/** A read that takes over a second is deferred, so its match can arrive after the checkpoint has passed it. */
const holds = (receiver: Receiver, counts: Readonly<Record<string, number>>) =>
  waitUntil(`the receiver holds ${JSON.stringify(counts)}`, () =>
    Object.entries(counts).every(([monitor, count]) => receiver.of(monitor).length >= count),
  )

describe("state monitors on a real node", { concurrent: false }, () => {
  let node: Anvil
  const install = async (name: keyof typeof contracts, ...addresses: ReadonlyArray<Address>) => {
    const { data } = await node.client.call({ data: contracts[name].bytecode as Hex })
    for (const address of addresses) await node.client.setCode({ address, bytecode: data! })
  }
  const store = (address: Address, index: number, value: bigint) =>
    node.client.setStorageAt({ address, index, value: numberToHex(value, { size: 32 }) })
  /** Mines a block a minute after the last one, so that it is sampled. */
  const setAssets = (assets: bigint) =>
    Effect.promise(async () => {
      await node.client.setNextBlockTimestamp({ timestamp: (await node.client.getBlock()).timestamp + 60n })
      return node.send([{ to: PROXY, data: encodeFunctionData({ abi, functionName: "setAssets", args: [assets] }) }])
    })

  beforeAll(async () => {
    node = await Anvil.start()
    await install("Vault", VAULT)
    await install("Proxy", PROXY)
    await install("Unusual", UNUSUAL)
    await node.client.setBalance({ address: WALLET, value: 12n })
    await node.send([{ to: PROXY, data: encodeFunctionData({ abi, functionName: "upgradeTo", args: [VAULT] }) }])
  })
  afterAll(() => node.stop())

  it.live("read every kind of value, and a reorg retracts exactly what a changed value caused", () =>
    Effect.gen(function* () {
      const order = "(address owner, int16[] amounts, string note)"
      const reads = {
        symbol: { address: UNUSUAL, function: "function symbol() view returns (string)" },
        order: {
          address: UNUSUAL,
          function: `function echo(${order}) pure returns (${order})`,
          args: [[WALLET, [-1, 2], "x"]],
        },
        reverts: { address: UNUSUAL, function: "function reverts() pure returns (uint256)" },
        noCode: assetsOf(WALLET),
      }
      const receiver = new Receiver()
      const { reached, monitor } = yield* watch(
        receiver,
        { chain_id: 31337, url: node.url, start: yield* setAssets(1000n) },
        [
          monitorOf("fell", documented('{ "kind": "state", "every": "60s"'), {
            predicate: "has(previous) && reads.assets < previous.reads.assets",
          }),
          monitorOf("values", stateOf({ reads })),
          monitorOf("unknown", stateOf({ reads }), { predicate: "reads.reverts > 0" }),
        ],
      )
      yield* reached(yield* setAssets(990n))
      yield* holds(receiver, { fell: 1, values: 2 })
      assert.deepStrictEqual(receiver.of("fell")[0].reads, { assets: "990", gas: "12", implementation: VAULT })
      assert.deepStrictEqual(receiver.of("values")[0].reads, {
        symbol: "MKR",
        order: { owner: WALLET, amounts: ["-1", "2"], note: "x" },
        reverts: null,
        noCode: null,
      })
      yield* waitFor("the read is named", monitor("unknown"), ({ error }) => error?.includes("reads.reverts") === true)

      const id = yield* Effect.promise(() => node.client.snapshot())
      const orphaned = yield* setAssets(500n)
      yield* reached(orphaned)
      yield* holds(receiver, { fell: 2, values: 3 })
      yield* Effect.promise(() => node.client.revert({ id }))
      yield* setAssets(995n)
      yield* reached(yield* setAssets(700n))
      yield* holds(receiver, { fell: 2, values: 4 })
      assert.deepStrictEqual(
        receiver.retracted.map(({ block }) => block.number),
        [orphaned, orphaned],
      )
      assert.deepStrictEqual(
        receiver.of("fell").map(({ reads, previous }) => `${previous.reads.assets} to ${reads.assets}`),
        ["1000 to 990", "995 to 700"],
      )
    }),
  )

  it.live("compare 50 pools with their own price feeds in one monitor", () =>
    Effect.gen(function* () {
      const { selector, predicate } = documented("pools-below-feed")
      const more = Array.from({ length: 48 }, (_, i) => ({ key: addressOf(0xa000 + i), feed: addressOf(0xf000 + i) }))
      const each: ReadonlyArray<{ key: Address; feed: Address }> = [...selector.each, ...more]
      const cheap = [1, 17, 49]
      const head = yield* Effect.promise(async () => {
        await install("Market", ...each.flatMap(({ key, feed }) => [key, feed]))
        for (const [i, { key, feed }] of each.entries()) {
          const price = BigInt(i + 1)
          await store(feed, 0, price)
          await store(key, 1, ((price * (cheap.includes(i) ? 97n : 98n)) << 112n) + 100n)
        }
        await node.mine(5)
        return Number(await node.client.getBlockNumber())
      })
      const receiver = new Receiver()
      const config = { chain_id: 31337, url: node.url, start: head - 4 }
      const { reached } = yield* watch(receiver, config, [monitorOf("pools", { ...selector, each }, { predicate })])
      yield* reached(head)
      yield* holds(receiver, { pools: cheap.length })
      assert.deepStrictEqual(
        receiver.of("pools").map(({ key, reads }) => [key, reads.feed.price]),
        cheap.map((i) => [getAddress(each[i]!.key), `${i + 1}`]),
      )
    }),
  )
})
