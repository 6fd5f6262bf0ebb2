import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { maxUint256, pad, toHex, zeroHash } from "viem"
import { makeOffers, suggestedCandidates } from "../../../core/alarms/presets/offers/offers.ts"
import { ACCOUNT } from "../../support/anvil.ts"
import { THIEF, usd } from "../../support/constants.ts"
import type { PlanName } from "../../support/plans.ts"
import { wait } from "../../support/wait.ts"
import { startWatchHarness } from "../../support/watch-harness.ts"

const start = Effect.fnUntraced(function* (plan?: PlanName) {
  const harness = yield* startWatchHarness({ plan })
  const monitor = (preset: string) => Effect.map(harness.monitors, (all) => all.find(({ id }) => id.endsWith(preset)))
  const messagesOf = (preset: string) => harness.messages.filter((message) => message.monitor?.endsWith(preset))
  return { ...harness, monitor, messagesOf }
})

const repeat = <E>(times: number, act: Effect.Effect<unknown, E>) => Effect.replicateEffect(act, times)

it.live.each([undefined, "alchemy", "publicnode"] as const)(
  "a bot's Safe becomes quiet, and its theft pages (plan: %s)",
  (plan) =>
    Effect.gen(function* () {
      const { chain, deploy, token, mint, monitor, messagesOf, pass, sampled, ...harness } = yield* start(plan)
      const [bot, idle] = [yield* deploy.safe(), yield* deploy.safe()]
      yield* wait(() => chain.mine(100))
      const trade = Effect.andThen(bot.execute(token, "approve(address,uint256)", ACCOUNT, maxUint256), pass(20))
      yield* repeat(28, trade)
      yield* mint(bot.address, 1000)
      yield* bot.execute(token, "transfer(address,uint256)", ACCOUNT, usd(1))
      yield* pass(20)
      yield* harness.putWatch([{ ...bot, presets: { "funds-leaving": { tokens: token } } }, idle])
      const executed = Effect.map(harness.monitors, (all) => all.filter(({ id }) => id.endsWith("safe-executed")))
      assert.lengthOf(yield* executed, 2)
      yield* sampled

      // A node that keeps 128 blocks now lacks some of the 100 before the watch.
      yield* wait(() => chain.mine(30))
      yield* repeat(5, trade)
      const isLeftOut = (preset: string) => harness.notices().some((text) => text.match(`${preset}.* is left out`))
      yield* harness.untilStill("its transactions are left out", () => isLeftOut("safe-executed"))
      yield* harness.untilStill("its approvals are left out", () => isLeftOut("unlimited-approval"))
      assert.lengthOf(yield* executed, 1)

      yield* repeat(3, trade)
      yield* bot.execute(token, "transfer(address,uint256)", THIEF, usd(999))
      yield* harness.expectPage(/is leaving/)
      assert.lengthOf(messagesOf("safe-executed"), 5)
      assert.lengthOf(messagesOf("unlimited-approval"), 5)
      assert.isDefined(yield* monitor("unlimited-approval"), "the idle Safe keeps it")
    }),
)

it.live("pauses and scheduled calls are no noise, however often they come", () =>
  Effect.gen(function* () {
    const { contracts, token, pass, resources } = yield* start()
    const timelock = yield* wait(() => contracts.timelock())
    const SCHEDULE = "schedule(address,uint256,bytes,bytes32,bytes32,uint256)"
    for (let i = 0; i < 28; i++) {
      yield* wait(() => contracts.send(timelock, SCHEDULE, token, 0n, "0x", zeroHash, pad(toHex(i)), 7200n))
      for (const call of ["pause()", "unpause()"]) yield* wait(() => contracts.send(token, call))
      yield* pass(1200)
    }
    const leftOut = Effect.fnUntraced(function* (address: string, name: string) {
      const inspection = yield* resources().inspectAddress("n", address)
      const subject = { resources: resources(), inspection, existing: new Map() }
      const candidates = (yield* suggestedCandidates(subject)).filter(({ preset }) => preset.name === name)
      return (yield* makeOffers(subject, candidates)).offers[0]!.leftOut
    })
    assert.isNull(yield* leftOut(token, "paused"))
    assert.isNull(yield* leftOut(timelock, "timelock-scheduled"))
  }),
)

/** A vault that holds all of a token. Burning from it lowers both its share price and the token's supply. */
const startVault = Effect.fnUntraced(function* (plan?: PlanName) {
  const harness = yield* start(plan)
  const { contracts, token, mint, pass } = harness
  const vault = yield* wait(() => contracts.deploy("Vault", "address", token))
  yield* mint(ACCOUNT, 1000)
  yield* wait(() => contracts.send(token, "approve(address,uint256)", vault, maxUint256))
  yield* wait(() => contracts.send(vault, "deposit(uint256,address)", usd(1000), ACCOUNT))
  const burn = (amount: number) => wait(() => contracts.send(token, "burn(address,uint256)", vault, usd(amount)))
  /** Lowers both values for a minute, and lets that leave their windows. */
  const dip = (amount: number) =>
    Effect.all([pass(60), burn(amount), pass(60), mint(vault, amount), pass(60), pass(3700), pass(60)])
  return { ...harness, vault, burn, dip }
})

const CASES = [
  { preset: "share-price-fell", of: "vault", amount: 5, percent: 1 },
  { preset: "supply-changed", of: "token", amount: 150, percent: 25 },
] as const

it.live.each(CASES.flatMap((one) => ([undefined, "alchemy"] as const).map((plan) => ({ ...one, plan }))))(
  "$preset is widened for what was usual, while a theft keeps its alert (plan: $plan)",
  ({ preset, of, amount, percent, plan }) =>
    Effect.gen(function* () {
      const { dip, burn, sampled, monitor, messagesOf, pass, ...harness } = yield* startVault(plan)
      yield* repeat(7, dip(amount))
      yield* harness.putWatch([{ address: harness[of] }])
      const { predicate } = (yield* monitor(preset))!
      yield* sampled
      // Messages arrive after their block is read, so they are counted only once the alert of a dip has ended.
      const countEnded = () => messagesOf(preset).filter(({ status }) => status === "resolved").length
      for (let dips = 1; messagesOf(preset).length < 3; dips++) {
        yield* Effect.andThen(dip(amount), sampled)
        yield* harness.until("the alert of the dip ends", () => Effect.sync(() => countEnded() >= dips))
      }

      yield* repeat(2, Effect.andThen(burn(300), sampled))
      yield* harness.told(new RegExp(`${preset} gets percent=${percent}:`))
      assert.strictEqual((yield* monitor(preset))!.predicate, predicate)
      assert.strictEqual(messagesOf(preset).at(-1)!.severity, "critical")

      yield* harness.mint(harness.vault, 600)
      yield* Effect.all([pass(60), pass(3700)])
      yield* harness.until("it is widened", () => Effect.map(monitor(preset), (one) => one!.predicate !== predicate))
      yield* sampled
      const { length } = messagesOf(preset)
      assert.isAtMost(length, 8)
      yield* Effect.all([dip(amount), dip(amount), sampled, burn(500)])
      yield* harness.until("the next theft pages", () => Effect.sync(() => messagesOf(preset).length > length))
      assert.deepStrictEqual(
        messagesOf(preset)
          .slice(length)
          .map(({ severity }) => severity),
        ["critical"],
      )
      assert.notMatch(JSON.stringify(harness.deliveries()), /monitor_edited/)
    }),
)

it.live("a limit stays if the node has pruned the state from before the watch", () =>
  Effect.gen(function* () {
    const { chain, vault, dip, sampled, monitor, ...harness } = yield* startVault("arb1")
    yield* harness.putWatch([{ address: vault }])
    const { revision } = (yield* monitor("share-price-fell"))!
    yield* repeat(3, Effect.all([sampled, wait(() => chain.mine(50))]))
    yield* repeat(7, Effect.andThen(dip(5), sampled))
    yield* harness.told(/share-price-fell stays as it is/)
    assert.strictEqual((yield* monitor("share-price-fell"))!.revision, revision)
  }),
)
