/* Only the chain's state ends what a watch knows, and a limit counts what is there now. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, concat, keccak256, pad, toHex } from "viem"
import { DAY, THIEF, usd } from "../../support/constants.ts"
import control from "../../support/contracts/Control.json" with { type: "json" }
import market from "../../support/contracts/Market.json" with { type: "json" }
import settings from "../../support/contracts/Settings.json" with { type: "json" }
import { prunedBefore } from "../../support/pruning.ts"
import { callData, openZeppelin } from "../../support/standard-contracts.ts"
import { wait } from "../../support/wait.ts"
import { QUIET, startWatchHarness } from "../../support/watch-harness.ts"

/** Watches a Safe whose room is filled by twenty airdrops. */
const startFullSafe = Effect.gen(function* () {
  const harness = yield* startWatchHarness()
  const { contracts } = harness
  const { address: safe, execute } = yield* harness.deploy.safe()
  const give = (symbol: string) =>
    Effect.tap(
      wait(() => contracts.token(symbol)),
      (token) => harness.mint(safe, 1000, token),
    )
  const airdrops = yield* Effect.forEach(Array(20).keys(), (i) => give(`AIR${i}`))
  yield* harness.watch([safe])
  return {
    ...harness,
    safe,
    execute,
    airdrops,
    give,
    take: (token: Address) => wait(() => contracts.send(token, "burn(address,uint256)", safe, usd(1000))),
    skip: (days: number) => Effect.andThen(harness.refreshAfter(days * DAY), harness.sampled),
    guarded: Effect.map(harness.monitors, (all) =>
      all.flatMap(({ title }) => /^(\w+) is leaving/.exec(title!)?.[1] ?? []),
    ),
    noRoom: () => harness.notices().filter((text) => text.includes("no room")),
  }
})

describe("the room for tokens", () => {
  it.live("is freed by airdrops that have left, and not by an empty token that pages", () =>
    Effect.gen(function* () {
      const { airdrops, give, take, execute, skip, guarded, told, noRoom } = yield* startFullSafe
      yield* execute(yield* give("OWN"), "transfer(address,uint256)", THIEF, usd(1000))
      yield* Effect.all([Effect.forEach(airdrops, take), skip(1), skip(365)])
      const grant = yield* Effect.tap(give("GRANT"), skip(1))
      assert.includeMembers(yield* guarded, ["GRANT", "OWN"])
      assert.lengthOf(
        (yield* guarded).filter((symbol) => symbol.startsWith("AIR")),
        19,
      )
      yield* Effect.andThen(take(grant), told(/^warning: GRANT is leaving Ours/))
      assert.isEmpty(noRoom())
    }),
  )

  it.live("is freed without hiding a loss from an outage, or ending its alert", () =>
    Effect.gen(function* () {
      const { safe, airdrops, give, take, skip, guarded, told, watch, stop, pass, restart, sampled } =
        yield* startFullSafe
      yield* Effect.all([watch([safe], { "funds-leaving": { window: "4d" } }), sampled])
      yield* Effect.all([stop, take(airdrops[0]!), give("GRANT"), pass(DAY), restart, skip(1), skip(1)])
      assert.includeMembers(yield* guarded, ["GRANT", "AIR0"])
      yield* told(/^warning: AIR0 is leaving Ours/)
      yield* Effect.all([skip(5), skip(1)])
      assert.notInclude(yield* guarded, "AIR0")
    }),
  )

  it.live("gives one notice each time that it runs out, and is freed by exclude", () =>
    Effect.gen(function* () {
      const { safe, airdrops, give, skip, guarded, watch, told, noRoom, stop, restart } = yield* startFullSafe
      yield* Effect.all([give("GRANT"), skip(1), told(/no room.*GRANT.*exclude/), stop, restart, give("GIFT"), skip(1)])
      yield* watch([safe], { "funds-leaving": { exclude: airdrops.slice(0, 2) } })
      yield* told(/Now watched.*GRANT/)
      yield* Effect.all([give("LATE"), skip(1), told(/no room.*LATE/)])
      assert.lengthOf(noRoom(), 2)
      yield* Effect.all([watch([safe]), skip(1)])
      assert.includeMembers(yield* guarded, ["GRANT", "GIFT", "AIR0", "AIR1"])
    }),
  )

  it.live("lets a token page after 150 others were used and are gone", () =>
    Effect.gen(function* () {
      const { chain, contracts, token, deploy, watch, refreshAfter, told } = yield* startWatchHarness()
      const { address: safe, execute } = yield* deploy.safe()
      const flood = yield* wait(() => contracts.deploy(market.Flood))
      const receipts = yield* Effect.replicateEffect(execute(flood, "flood(address,uint256)", safe, 30n), 5)
      yield* watch([safe], { "funds-leaving": { percent: 50 } })
      const slot = keccak256(concat([pad(safe), pad("0x0")]))
      for (const { address } of receipts.flatMap(({ logs }) => logs.slice(0, 30)))
        yield* wait(() => chain.client.setStorageAt({ address, index: slot, value: pad("0x0") }))
      yield* Effect.all([execute(token, "mint(address,uint256)", safe, usd(1000)), refreshAfter(DAY)])
      assert.include((yield* told(/Now watched.*USD/)).text, "Now watched: the token USD")
    }),
  )
})

describe("an ABI that is rebuilt before any upgrade", () => {
  it.live.each([
    "event FeeSet(uint256 fee, address by)",
    "event FeeSet(uint256 indexed fee)",
    "event FeeSet(bytes32 fee)",
    "event FeeChanged(uint256 fee)",
  ])("with %s still reports what is deployed", (rebuilt) =>
    Effect.gen(function* () {
      const { contracts, watch, refreshAfter, sampled, monitors, told } = yield* startWatchHarness()
      const code = yield* wait(() => contracts.deploy(settings.Settings))
      const address = yield* wait(() => contracts.behind("eip-1967", code, callData("slack()")))
      const deployed = ["event FeeSet(uint256 fee)", "function treasury() view returns (address)"]
      yield* watch([{ address, name: "Ours", abi: [...deployed, "event LimitSet(uint256 limit)"] }])
      yield* watch([{ address, name: "Ours", abi: [rebuilt] }])
      yield* Effect.all([refreshAfter(DAY), refreshAfter(8 * DAY), sampled])
      const selectors = JSON.stringify((yield* monitors).map(({ selector }) => selector))
      for (const part of [rebuilt, deployed[0]!, "treasury()"]) assert.include(selectors, part)
      assert.notInclude(selectors, "LimitSet")
      yield* wait(() => contracts.send(address, "setMoodAndFee(uint256,uint256)", 1n, 77n))
      yield* told(/^warning: Setting of Ours changed. FeeSet on Ours: fee 77/)
    }),
  )
})

describe("a refresh", () => {
  it.live("follows an ABI although the search for controllers is always cut short", () =>
    Effect.gen(function* () {
      const { contracts, putWatch, refreshAfter, monitors } = yield* startWatchHarness()
      const keys = Array.from({ length: 17 }, (_, i) => `0x${`${10 + i}`.repeat(20)}`)
      const owner = yield* wait(() => contracts.deploy(control.Listed, "address[]", keys))
      const code = yield* wait(() => contracts.deploy(settings.Settings))
      const proxy = openZeppelin("TransparentUpgradeableProxy")
      const address = yield* wait(() =>
        contracts.deploy(proxy, "address, address, bytes", code, owner, callData("slack()")),
      )
      for (const event of ["LimitSet", "FeeSet"])
        yield* putWatch([{ address, abi: [`event ${event}(uint256 value)`] }], QUIET)
      yield* refreshAfter(DAY)
      assert.include(JSON.stringify(yield* monitors), "FeeSet")
    }),
  )

  it.live("learns a seventh administrator of settings", () =>
    Effect.gen(function* () {
      const { chain, contracts, node, watch, refreshAfter, sampled, monitors } = yield* startWatchHarness()
      const address = yield* wait(() => contracts.deploy(settings.Settings))
      yield* watch([{ address, abi: ["event RecipientSet(uint256 id)", "event Tuned(uint256 level)"] }])
      for (const account of (yield* wait(() => chain.client.getAddresses())).slice(1, 8)) {
        const sent = yield* wait(() =>
          contracts.transact({ account, to: address, data: callData("setRecipient(uint256)", 1n) }),
        )
        yield* sampled
        node.intercept = prunedBefore(Number(sent.blockNumber), true)
        yield* refreshAfter(DAY)
        assert.include((yield* monitors).map(({ predicate }) => predicate).join(), account)
      }
    }),
  )

  it.live("finds a token although the node refuses the oldest blocks since the last one", () =>
    Effect.gen(function* () {
      const { chain, node, token, deploy, watch, mint, sampled, refreshAfter, monitorsOf } = yield* startWatchHarness()
      const { address: safe } = yield* deploy.safe()
      yield* watch([safe])
      const first = Number(yield* wait(() => chain.client.getBlockNumber()))
      yield* Effect.all([wait(() => chain.mine(100)), sampled, mint(safe, 1000)])
      node.intercept = prunedBefore(first, false)
      yield* refreshAfter(DAY)
      assert.isNotEmpty(yield* monitorsOf(token))
    }),
  )

  it.live("lets pauses follow an upgrade, and approvals a token that was acquired", () =>
    Effect.gen(function* () {
      const { chain, contracts, token, deploy, watch, refreshAfter, monitors } = yield* startWatchHarness()
      const { address: safe, execute } = yield* deploy.safe()
      const proxy = yield* wait(() => contracts.behind("eip-1967", token, callData("initialize(string)", "OURS")))
      yield* watch([safe, proxy], { paused: true, "unlimited-approval": true })
      const value = pad(yield* wait(() => contracts.deploy(control.Switches)))
      const index = toHex(BigInt(keccak256(toHex("eip1967.proxy.implementation"))) - 1n)
      yield* wait(() => chain.client.setStorageAt({ address: proxy, index, value }))
      yield* Effect.all([
        execute(token, "mint(address,uint256)", safe, usd(1000)),
        refreshAfter(DAY),
        refreshAfter(DAY),
      ])
      const all = yield* monitors
      const has = (id: string, text: string) => all.some((one) => one.id.endsWith(id) && one.predicate!.includes(text))
      assert.deepStrictEqual([has("-paused", "switches"), has("-unlimited-approval", token)], [true, true])
    }),
  )
})
