/** The manual's examples for members from the chain and for `ago`, with real contracts. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, getAddress, type Hex, parseEther } from "viem"
import { addressOf } from "../../../../../server/devnet/simulated/transfer.ts"
import { backtest, feedOf } from "../../../../core/history/backtest/support.ts"
import { ACCOUNT, anvil } from "../../../../support/anvil.ts"
import { documentedResource } from "../../../../support/code-blocks.ts"
import contracts from "../../../../support/contracts/State.json" with { type: "json" }
import { callData, StandardContracts } from "../../../../support/standard-contracts.ts"
import { Receiver, watch } from "./watch.ts"

const [FEED, SAFE] = ["44", "13"].map((digits) => `0x${digits.repeat(20)}`) as [Address, Address]

const documented = (id: string): any => ({ ...documentedResource(id), network: "net", sinks: ["mine"] })

const start = Effect.fnUntraced(function* () {
  const node = yield* anvil()
  /** Mines a block at the next multiple of a time, so that it is sampled. */
  const mineAt = (seconds: number, ...transactions: Parameters<typeof node.send>[0]) =>
    Effect.promise(async () => {
      const { timestamp } = await node.client.getBlock()
      await node.client.setNextBlockTimestamp({ timestamp: (timestamp / BigInt(seconds) + 1n) * BigInt(seconds) })
      return node.send(transactions)
    })
  return { node, mineAt, config: { chain_id: 31337, url: node.url } }
})

describe("the manual's example", () => {
  it.live("fires for an owner of a Safe who is low on gas, and resolves when the owner is removed", () =>
    Effect.gen(function* () {
      const { node, mineAt, config } = yield* start()
      const safe = new StandardContracts(node)
      const [poor, enough, stranger] = [0xa1, 0xa2, 0xa3].map((n) => getAddress(addressOf(n))) as [
        Address,
        Address,
        Address,
      ]
      const change = (signature: string, ...args: ReadonlyArray<unknown>) =>
        Effect.promise(() => safe.execute(SAFE, SAFE, callData(signature, ...args)))
      yield* Effect.promise(async () => {
        await safe.safeAt(SAFE)
        await node.client.setBalance({ address: enough, value: parseEther("0.1") })
        for (const address of [poor, stranger]) await node.client.setBalance({ address, value: parseEther("0.09") })
      })
      yield* change("addOwnerWithThreshold(address,uint256)", enough, 1n)
      const monitor = documented("safe-owner-low-on-gas")
      const from = yield* mineAt(60)
      const { runtime, resources, reached } = yield* watch(new Receiver(), { ...config, start: from }, [monitor])
      yield* reached(from)
      assert.isEmpty(yield* feedOf(runtime, monitor.id))
      const explained = yield* resources.explain(monitor.id, { block: from })
      assert.sameMembers(
        explained.map(({ event }) => event?.["key"]),
        [enough, ACCOUNT],
      )

      yield* change("addOwnerWithThreshold(address,uint256)", poor, 1n)
      yield* reached(yield* mineAt(60))
      yield* change("removeOwner(address,address,uint256)", addressOf(1), poor, 1n)
      const to = yield* mineAt(60)
      yield* reached(to)
      const found = yield* feedOf(runtime, monitor.id)
      assert.deepStrictEqual(
        found.map(({ alert }) => [alert!.status, alert!.key, alert!.reason]),
        [
          ["firing", poor, undefined],
          ["resolved", poor, "key_removed"],
        ],
      )
      const [firing, resolved] = yield* Effect.forEach(found, (match) => resources.message(match))
      assert.include(firing!.text, "gas is 0.09")
      assert.match(resolved!.text, /^Ended because its key was removed.*gas is 0.09/)
      const { matches } = yield* backtest(resources, monitor, { from, to })
      assert.deepStrictEqual(
        matches.map(({ match }) => match.id),
        found.map(({ id }) => id),
      )
      const ofRemoval = yield* resources.explain(monitor.id, { block: found[1]!.cursor.primary })
      assert.strictEqual(ofRemoval.find(({ event }) => event?.["key"] === poor)!.matchId, found[1]!.id)
    }),
  )

  it.live("fires when a price falls 5% within an hour in small steps, and not when that takes longer", () =>
    Effect.gen(function* () {
      const { node, mineAt, config } = yield* start()
      const { data } = yield* Effect.promise(() => node.client.call({ data: contracts.Market.bytecode as Hex }))
      yield* Effect.promise(() => node.client.setCode({ address: FEED, bytecode: data! }))
      const setPrice = (price: number) =>
        mineAt(300, { to: FEED, data: callData("set(int256,uint112,uint112)", BigInt(price), 0n, 0n) })
      const monitor = documented("price-fell-in-an-hour")
      const from = yield* setPrice(10_000)
      const { runtime, resources, reached } = yield* watch(new Receiver(), { ...config, start: from }, [monitor])
      const warning = Effect.map(resources.monitors, ([first]) => first!.warning)
      yield* reached(from)
      assert.include(yield* warning, "no stored sample is old enough for ago")
      // It falls by 6% in 75 minutes, and by at most 4.9% in any hour.
      for (let step = 1; step < 15; step++) yield* setPrice(10_000 - 40 * step)
      yield* reached(yield* setPrice(9400))
      assert.isEmpty(yield* feedOf(runtime, monitor.id))
      assert.isNull(yield* warning)
      assert.include(
        JSON.stringify(yield* resources.recheckNetwork("net", { from, to: from + 1 })),
        "old enough for ago",
      )

      const to = yield* setPrice(9340)
      yield* reached(to)
      const found = yield* feedOf(runtime, monitor.id)
      assert.deepStrictEqual(
        found.map(({ cursor }) => cursor.primary),
        [to],
      )
      assert.match((yield* resources.message(found[0]!)).text, /is 9,?340, was 9,?840.*, compared with 1.h earlier/)
      const unsaved = { ...monitor, id: "unsaved" }
      assert.deepStrictEqual((yield* resources.testMonitor(unsaved, to))[0]!.event, found[0]!.event)
      const { matches } = yield* backtest(resources, unsaved, { from, to })
      assert.deepStrictEqual(
        matches.map(({ match }) => match.event),
        [found[0]!.event],
      )
      assert.strictEqual((yield* resources.explain(monitor.id, { block: to }))[0]!.matchId, found[0]!.id)
      assert.include((yield* resources.explain(monitor.id, { block: to - 1 }))[0]!.text, "9880")
    }),
  )
})
