/* An inspection tells of each limit that it reaches, for as long as that matters. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { type Address, concat, keccak256, pad, parseAbi, slice, toHex, zeroAddress } from "viem"
import { type Inspection, Secrets } from "../../../../../core/plugin/index.ts"
import type { Facts } from "../../../../../plugins/sources/evm-rpc/inspection/inspect.ts"
import { ACCOUNT, anvil } from "../../../../support/anvil.ts"
import { WALLET } from "../../../../support/constants.ts"
import market from "../../../../support/contracts/Market.json" with { type: "json" }
import permissions from "../../../../support/contracts/Permissions.json" with { type: "json" }
import { callData, StandardContracts } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { makeSource, outside, secretsFrom } from "../driver.ts"

const times = <A>(length: number, make: (i: number) => A) => Array.from({ length }, (_, i) => make(i))
const addressOf = (i: number) => slice(keccak256(toHex(i)), 0, 20)
const pagersIn = ({ facts }: Inspection) => (facts as Facts).holdings.tokens.filter(({ warnsOnly }) => !warnsOnly)

const start = Effect.gen(function* () {
  const node = yield* anvil()
  const chain = new StandardContracts(node)
  const source = yield* makeSource({ chain_id: 31_337, url: node.url, abi_services: false }).pipe(
    Effect.provideContext(yield* Layer.build(outside)),
    Effect.provideService(Secrets, secretsFrom({})),
  )
  const flood = yield* wait(() => chain.deploy(market.Flood))
  return {
    node,
    chain,
    flood,
    /** Gives an address 30 new tokens in each of so many transactions of `ACCOUNT`. */
    give: (to: Address, transactions: number) =>
      Effect.replicateEffect(
        wait(() => chain.send(flood, "flood(address,uint256)", to, 30n)),
        transactions,
      ),
    inspect: (address: Address, last?: Inspection) =>
      source.inspect!(address.toLowerCase(), {
        brief: false,
        vouched: [],
        ...(last && { refresh: { memory: last.memory!, clues: [] } }),
      }),
    blindSpotsOf: (address: Address, abi: ReadonlyArray<string> = ["function play()"]) =>
      source.inspect!(address.toLowerCase(), {
        brief: false,
        vouched: [],
        abis: { [address.toLowerCase()]: parseAbi(abi) },
      }).pipe(Effect.map(({ blindSpots }) => blindSpots!.join())),
  }
})

it.live.each([
  ["used", 150, 6],
  ["held", 50, 3],
] as const)(
  "%s tokens beyond the %i that page stay named, and page once there is capacity",
  ([kind, capacity, floods]) =>
    Effect.gen(function* () {
      const { node, flood, give, inspect } = yield* start
      const holder = kind === "used" ? ACCOUNT : flood
      yield* give(holder, floods)
      const full = yield* inspect(holder, yield* inspect(holder))
      assert.lengthOf(pagersIn(full), capacity)
      assert.lengthOf(full.unwatched!, 30 * floods - capacity)
      assert.strictEqual(/unlimited approval.* 72 /.test(full.blindSpots!.join()), kind === "used")

      const index = keccak256(concat([pad(holder), pad("0x0")]))
      for (const { address } of pagersIn(full).slice(0, 25))
        yield* wait(() => node.client.setStorageAt({ address: address as Address, index, value: pad("0x0") }))
      yield* wait(() => node.mine(1))
      const freed = yield* inspect(holder, full)
      assert.lengthOf(pagersIn(freed), capacity + 25)
      assert.lengthOf(freed.unwatched!, 30 * floods - capacity - 25)
    }),
)

it.live.each([
  ["can wait for room", 5],
  ["are checked", 17],
] as const)("more tokens than %s stay a blind spot", ([limit, floods]) =>
  Effect.gen(function* () {
    const { node, give, inspect } = yield* start
    const logs = (yield* give(WALLET, floods)).flatMap((receipt) => receipt.logs)
    // Tokens without code do not wait for capacity.
    if (limit === "are checked")
      yield* wait(() => Promise.all(logs.map(({ address }) => node.client.setCode({ address, bytecode: "0x00" }))))
    const { blindSpots } = yield* inspect(WALLET, yield* inspect(WALLET))
    assert.include(blindSpots!.join(), "more tokens than")
  }),
)

it.live("too many getters, functions, roles or libraries are blind spots", () =>
  Effect.gen(function* () {
    const { node, flood, blindSpotsOf } = yield* start
    for (const extra of [0, 1]) {
      const bytecode = concat([...times(8 + extra, (i) => concat(["0x73", addressOf(i)])), "0x00f400"])
      yield* wait(() => node.client.setCode({ address: flood, bytecode }))
      const cases = [
        [/100 address getters.*pool100/, times(100 + extra, (i) => `function pool${i}() view returns (address)`)],
        [/functions or roles/, times(128 + extra, (i) => `function R${i}_ROLE() view returns (bytes32)`)],
        [/functions or roles/, times(480 + extra, (i) => `function ${`f${i}`.padEnd(98, "x")}()`)],
        [/first 8 .*libraries/, undefined],
      ] as const
      for (const [told, abi] of cases)
        assert.strictEqual(told.test(yield* blindSpotsOf(flood, abi)), extra > 0, `${told}`)
    }
  }),
)

it.live("too many signers or holders of a role are blind spots", () =>
  Effect.gen(function* () {
    const { node, chain, blindSpotsOf } = yield* start
    const safe = addressOf(99)
    yield* wait(async () => {
      const bytecode = await node.client.getCode({ address: await chain.safeSingleton("1.4.1") })
      await node.client.setCode({ address: safe, bytecode: bytecode! })
      const args = [times(51, addressOf), 1n, zeroAddress, "0x", zeroAddress, zeroAddress, 0n, zeroAddress]
      const data = callData("setup(address[],uint256,address,bytes,address,address,uint256,address)", ...args)
      await chain.transact({ to: safe, data })
    })
    assert.include(yield* blindSpotsOf(safe), "Only the first 50 owners")

    const roles = yield* wait(() => chain.deploy(permissions.Roles, "address", ACCOUNT))
    const grant = (i: number) => wait(() => chain.send(roles, "grantRole(bytes32,address)", pad("0x1"), addressOf(i)))
    yield* Effect.all(times(11, grant))
    assert.notInclude(yield* blindSpotsOf(roles), "Not all holders")
    yield* grant(11)
    assert.include(yield* blindSpotsOf(roles), "Not all holders")
  }),
)
