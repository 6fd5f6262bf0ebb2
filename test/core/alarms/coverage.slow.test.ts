import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, toHex, zeroAddress } from "viem"
import { HOUR, THIEF, usd } from "../../support/constants.ts"
import control from "../../support/contracts/Control.json" with { type: "json" }
import { waitForCheckpoint } from "../../support/network.ts"
import { callData } from "../../support/standard-contracts.ts"
import { wait, waitFor, waitUntil } from "../../support/wait.ts"
import { idPart, isInspection, networkOf, startWatchHarness } from "../../support/watch-harness.ts"
import { startMiningChain } from "./mining-chain.ts"
import { fileOf } from "./stored.ts"

/** A watch whose first inspections wait until `inspect` lets them through. */
const startLateWatch = Effect.gen(function* () {
  const harness = yield* startWatchHarness()
  const { chain, contracts, node, token, messages } = harness
  const safe = yield* wait(() => contracts.safe("1.3.0"))
  const owned = yield* wait(() => contracts.deploy(control.OwnedWriter))
  yield* harness.mint(safe, 1000)
  yield* wait(() => chain.client.setBalance({ address: safe, value: 10n ** 20n }))
  yield* harness.pass(30)
  const lines = () => messages.map(({ severity, title, text }) => `${severity}: ${title}. ${text}`)
  const put = (addresses: ReadonlyArray<Address>, presets: object = {}) =>
    harness.resources().putWatch({
      id: "w",
      addresses: addresses.map((address) => ({ network: "n", address })),
      presets: { "safe-executed": false, "funds-leaving": { tokens: token }, ...presets },
    })
  return {
    ...harness,
    safe,
    owned,
    lines,
    put,
    add: (...addresses: ReadonlyArray<Address>) =>
      Effect.suspend(() => {
        node.fateOf = (request) => (isInspection(request) ? "fail" : "answer")
        return put(addresses)
      }),
    inspect: Effect.andThen(
      wait(() => chain.mine(3)),
      Effect.sync(() => void (node.fateOf = () => "answer")),
    ),
    steal: (amount: number) =>
      wait(() => contracts.execute(safe, token, callData("transfer(address,uint256)", THIEF, usd(amount)))),
    pay: (from: Address, to: Address, amount: number) =>
      wait(() => contracts.execute(from, token, callData("transfer(address,uint256)", to, usd(amount)))),
    giveAway: (to: Address) => wait(() => contracts.send(owned, "transferOwnership(address)", to)),
    /** Waits for a message while blocks are mined. */
    told: (pattern: RegExp) =>
      waitFor(`the chat gets ${pattern}`, Effect.delay(Effect.map(harness.pass(5), lines), 100), (all) =>
        all.some((line) => pattern.test(line)),
      ),
    alarms: (pattern: RegExp) => lines().filter((line) => line.startsWith("critical") && pattern.test(line)),
  }
})

describe("coverage begins when a watch is stored", () => {
  it.live("for losses and takeovers before the first inspection, across a restart, and for nothing earlier", () =>
    Effect.gen(function* () {
      const harness = yield* startLateWatch
      const { contracts, safe, owned } = harness
      const [silent, earlier] = [
        yield* wait(() => contracts.deploy("Silent")),
        yield* wait(() => contracts.deploy(control.OwnedWriter)),
      ]
      yield* wait(() => contracts.send(silent, "set(address,bool)", safe, false))
      yield* wait(() => contracts.send(earlier, "transferOwnership(address)", safe))
      yield* harness.add(safe, owned, silent, earlier)
      yield* harness.steal(900)
      yield* harness.giveAway(THIEF)
      yield* wait(() => contracts.send(silent, "set(address,bool)", THIEF, false))
      yield* Effect.all([harness.stop, harness.inspect, harness.restart])

      const about = (address: string) => new RegExp(`^critical: Owner[^.]*${address.slice(-4)}`, "i")
      for (const pattern of [/^critical: USD is leaving/, about(owned), about(silent)]) yield* harness.told(pattern)
      yield* Effect.all([harness.sampled, harness.stop, harness.restart, harness.sampled])
      assert.lengthOf(harness.alarms(/USD is leaving/), 1)
      assert.deepStrictEqual(
        [owned, silent, earlier].map((address) => harness.alarms(about(address)).length),
        [1, 1, 0],
      )
      assert.deepStrictEqual(yield* harness.faults, [])
    }),
  )

  it.live("for what was undone before the inspection, for a controller, and for an owner that is gone", () =>
    Effect.gen(function* () {
      const harness = yield* startLateWatch
      const { contracts, safe, owned } = harness
      const [feed, renounced] = [
        yield* wait(() => contracts.deploy("Feed")),
        yield* wait(() => contracts.deploy("Silent")),
      ]
      yield* wait(() => contracts.send(feed, "update(int256)", 1000n))
      yield* wait(() => contracts.send(renounced, "set(address,bool)", THIEF, false))
      yield* harness.giveAway(safe)
      yield* harness.add(owned, feed, renounced)
      for (const price of [700n, 1000n]) {
        yield* wait(() => contracts.send(feed, "update(int256)", price))
        yield* Effect.all([harness.pass(70), harness.pass(70)])
      }
      yield* wait(() => contracts.execute(safe, safe, callData("addOwnerWithThreshold(address,uint256)", THIEF, 1n)))
      yield* wait(() => contracts.send(renounced, "set(address,bool)", zeroAddress, false))
      yield* harness.inspect
      yield* harness.told(/ETH \/ USD.* 30(\.0+)? %/)
      yield* harness.told(new RegExp(`^critical: .*Safe.*${THIEF.slice(-4)}`, "is"))
      yield* harness.told(new RegExp(`^critical: Owner[^.]*${renounced.slice(-4)}`, "i"))
    }),
  )

  it.live("for a controller that an address shares with a newer one, which is inspected first", () =>
    Effect.gen(function* () {
      const harness = yield* startLateWatch
      const { contracts, safe, owned, node } = harness
      const newer = yield* wait(() => contracts.deploy(control.OwnedWriter))
      yield* harness.giveAway(safe)
      yield* wait(() => contracts.send(newer, "transferOwnership(address)", safe))
      const isOfOlder = (request: string) => request.toLowerCase().includes(owned.slice(2).toLowerCase())
      node.fateOf = (request) => (isInspection(request) && isOfOlder(request) ? "fail" : "answer")
      yield* harness.put([owned])
      yield* wait(() => contracts.execute(safe, safe, callData("addOwnerWithThreshold(address,uint256)", THIEF, 1n)))
      yield* harness.pass(30)
      yield* harness.put([owned, newer])
      yield* harness.told(new RegExp(`^critical: .*Safe.*${THIEF.slice(-4)}`, "is"))
    }),
  )

  it.live("and a move to a wallet of the watch that is inspected later is no loss", () =>
    Effect.gen(function* () {
      const harness = yield* startLateWatch
      const { contracts, safe, token, node } = harness
      const other = yield* wait(() => contracts.safe("1.3.0"))
      yield* harness.add(safe, other)
      yield* wait(() => contracts.execute(safe, token, callData("transfer(address,uint256)", other, usd(900))))
      yield* harness.pass(30)
      const isOfOther = (request: string) => request.toLowerCase().includes(other.slice(2).toLowerCase())
      node.fateOf = (request) => (isInspection(request) && isOfOther(request) ? "fail" : "answer")
      const balanceOfOther = callData("balanceOf(address)", other).slice(2).toLowerCase()
      const isJudged = () => node.asked.some((one) => one.includes(balanceOfOther)) || harness.pages().length > 0
      yield* harness.until("the sender judges the move", () => Effect.sync(isJudged))
      yield* harness.inspect
      yield* harness.until("both are watched", () => Effect.map(harness.monitorsOf(other), (all) => all.length > 0))
      yield* harness.sampled
      assert.isEmpty(harness.alarms(/USD is leaving/))
      yield* wait(() => contracts.execute(other, token, callData("transfer(address,uint256)", THIEF, usd(900))))
      yield* harness.told(new RegExp(`^critical: USD is leaving [^.]*${safe.slice(-4)}`, "i"))
    }),
  )

  it.live("and neither is a live move to a wallet that is not inspected yet", () =>
    Effect.gen(function* () {
      const harness = yield* startLateWatch
      const { safe, pay } = harness
      const other = yield* wait(() => harness.contracts.safe("1.3.0"))
      yield* Effect.all([harness.put([safe]), harness.sampled, harness.add(safe, other), pay(safe, other, 900)])
      const balanceOfOther = callData("balanceOf(address)", other).slice(2).toLowerCase()
      const isJudged = () =>
        harness.node.asked.some((one) => one.includes(balanceOfOther)) || harness.pages().length > 0
      yield* harness.until("the sender judges the move", () => Effect.sync(isJudged))
      yield* harness.inspect
      yield* harness.until("both are watched", () => Effect.map(harness.monitorsOf(other), (all) => all.length > 0))
      yield* Effect.all([harness.sampled, pay(safe, THIEF, 100)])
      yield* harness.told(new RegExp(`^critical: USD is leaving.*100 USD went to ${THIEF.slice(0, 6)}`, "s"))
      assert.isEmpty(harness.alarms(/900 USD went to/))
    }),
  )

  it.live("although its limits are edited while the past is judged", () =>
    Effect.gen(function* () {
      const harness = yield* startLateWatch
      const { safe, token, node } = harness
      const other = yield* wait(() => harness.contracts.safe("1.3.0"))
      yield* harness.add(safe, other)
      yield* harness.pay(safe, other, 700)
      yield* harness.steal(300)
      yield* harness.pass(30)
      const isOfOther = (request: string) => request.toLowerCase().includes(other.slice(2).toLowerCase())
      node.fateOf = (request) => (isInspection(request) && isOfOther(request) ? "fail" : "answer")
      const balanceOfOther = callData("balanceOf(address)", other).slice(2).toLowerCase()
      const isWaiting = () => node.asked.some((one) => one.includes(balanceOfOther))
      yield* harness.until("a past sample waits for the receiver", () => Effect.sync(isWaiting))
      yield* harness.put([safe, other], { "funds-leaving": { tokens: token, percent: "25" } })
      const isEdited = (all: ReadonlyArray<object>) => !JSON.stringify(all).includes("long_window")
      yield* waitFor("the monitors are edited", harness.monitorsOf(safe), isEdited)
      yield* harness.inspect
      yield* harness.told(/^critical: USD is leaving/)
      yield* harness.sampled
      assert.notInclude(JSON.stringify(yield* harness.monitors), "skipped")
    }),
  )

  it.live("and the network goes on while the node is slow to give the blocks of that past", () =>
    Effect.gen(function* () {
      const harness = yield* startLateWatch
      const { chain, contracts, safe, node } = harness
      const owned = yield* wait(() => contracts.deploy("Silent"))
      yield* wait(() => contracts.send(owned, "set(address,bool)", safe, false))
      const since = toHex(yield* wait(() => chain.client.getBlockNumber({ cacheTime: 0 })))
      yield* harness.add(safe, owned)
      yield* harness.steal(900)
      yield* Effect.all([harness.pass(70), harness.pass(70)])
      const release = Promise.withResolvers<"answer">()
      let isHolding = false
      node.fateOf = (request) => {
        if (!request.startsWith("[") || !request.includes(`"eth_getBlockByNumber","params":["${since}"`))
          return "answer"
        isHolding = true
        return release.promise
      }
      yield* waitUntil("the past is searched", () => isHolding)
      yield* wait(() => contracts.send(owned, "set(address,bool)", THIEF, false))
      yield* harness.pass(70)
      const head = yield* wait(() => chain.client.getBlockNumber({ cacheTime: 0 }))
      yield* waitForCheckpoint(harness.runtime(), "n", Number(head))
      assert.isEmpty(harness.alarms(/USD is leaving/))

      release.resolve("answer")
      yield* harness.told(/^critical: USD is leaving/)
      yield* harness.told(/^critical: Owner/)
      yield* harness.sampled
      assert.deepStrictEqual(
        [harness.alarms(/USD is leaving/).length, harness.alarms(/^critical: Owner/).length],
        [1, 1],
      )
    }),
  )

  it.live("although the node was down at that time, and the chain makes no further block", () =>
    Effect.gen(function* () {
      const harness = yield* startLateWatch
      yield* harness.giveAway(harness.safe)
      yield* harness.pass(30)
      yield* harness.pass(30)
      harness.node.fateOf = () => "fail"
      yield* harness.put([harness.safe, harness.owned])
      yield* harness.pass(30)
      yield* harness.steal(1000)
      yield* wait(() => harness.contracts.execute(harness.safe, harness.safe, callData("enableModule(address)", THIEF)))
      harness.node.fateOf = () => "answer"
      const count = Effect.sync(() => [/USD is leaving/, /module/i].map((one) => harness.alarms(one).length))
      yield* waitFor("both page", count, (counts) => counts.every((one) => one > 0))
      assert.isEmpty(harness.alarms(/^critical: Owner of/))
    }),
  )

  it.live("and a fault names what the node no longer serves, for a day", () =>
    Effect.gen(function* () {
      const harness = yield* startWatchHarness({ plan: "publicnode" })
      const owned = yield* wait(() => harness.contracts.deploy(control.OwnedWriter))
      harness.node.fateOf = (request) => (isInspection(request) ? "fail" : "answer")
      yield* harness.resources().putWatch({ id: "w", addresses: [{ network: "n", address: owned }] })
      yield* wait(() => harness.contracts.send(owned, "transferOwnership(address)", THIEF))
      yield* wait(() => harness.chain.mine(300))
      harness.node.fateOf = () => "answer"
      const remedies = Effect.delay(
        Effect.andThen(
          harness.pass(5),
          Effect.map(harness.faults, (all) => JSON.stringify(all)),
        ),
        100,
      )
      const isUnjudged = (faults: string) => faults.includes("between the start of its watch and its first")
      yield* waitFor("the fault shows", remedies, isUnjudged)
      // Events and values each have such a fault, and the day of each begins when it shows.
      yield* waitFor("both show", remedies, (faults) => /^(?=.*start_unread).*start_unsampled/.test(faults))
      yield* harness.sampled
      yield* harness.pass(25 * HOUR)
      yield* waitFor("the fault ends", remedies, (faults) => !isUnjudged(faults))
    }),
  )

  it.live("but a preset that an edit adds begins with that edit", () =>
    Effect.gen(function* () {
      const harness = yield* startLateWatch
      const { safe, owned, contracts } = harness
      harness.node.fateOf = (request) => (isInspection(request) ? "fail" : "answer")
      yield* harness.put([safe, owned], { "funds-leaving": false, "owner-changed": false })
      yield* harness.steal(900)
      yield* harness.giveAway(safe)
      yield* harness.put([safe, owned], { "owner-changed": false })
      yield* Effect.all([harness.inspect, harness.sampled])
      yield* harness.put([safe, owned])
      yield* wait(() => contracts.execute(safe, owned, callData("transferOwnership(address)", THIEF)))
      yield* harness.told(new RegExp(`^critical: Owner.*${THIEF.slice(-4)}`, "is"))
      yield* harness.sampled
      assert.lengthOf(harness.alarms(/^critical: Owner/), 1)
      assert.isEmpty(harness.alarms(/USD is leaving/))
    }),
  )

  it.live("so an address that comes back is not compared with its earlier time in a watch", () =>
    Effect.gen(function* () {
      const harness = yield* startLateWatch
      const { safe, owned } = harness
      yield* harness.put([safe, owned])
      yield* harness.until("it is watched", () => Effect.map(harness.monitorsOf(safe), (all) => all.length > 0))
      yield* Effect.all([
        harness.sampled,
        harness.put([owned]),
        harness.sampled,
        harness.steal(900),
        harness.put([safe, owned]),
      ])
      yield* harness.until("it is back", () => Effect.map(harness.monitorsOf(safe), (all) => all.length > 0))
      yield* Effect.all([harness.sampled, harness.stop, harness.restart, harness.sampled])
      assert.isEmpty(harness.alarms(/USD is leaving/))
      yield* harness.steal(100)
      yield* harness.told(/^critical: USD is leaving/)
    }),
  )

  it.live("and not earlier, although the network has not read the blocks before it yet", () =>
    Effect.gen(function* () {
      const harness = yield* startLateWatch
      const { safe, owned, node } = harness
      const network = networkOf(node.url)
      yield* harness.resources().putNetwork({ ...network, config: { ...network.config, confirmations: 5 } })
      yield* Effect.all([harness.put([owned]), harness.sampled, harness.steal(900), harness.put([safe, owned])])
      const isGuarded = (all: ReadonlyArray<{ id: string }>) => all.some(({ id }) => id.includes(idPart(harness.token)))
      yield* waitFor("its token has a monitor", harness.monitorsOf(safe), isGuarded)
      yield* Effect.all([harness.sampled, harness.sampled])
      assert.isEmpty(harness.alarms(/USD is leaving/))
      yield* harness.steal(100)
      yield* harness.told(/^critical: USD is leaving/)
      assert.isEmpty(harness.alarms(/from 1,000 USD/))
    }),
  )

  it.live("also if a reorg then replaces blocks that the network has not read yet", () =>
    Effect.gen(function* () {
      const harness = yield* startLateWatch
      const { chain, safe, owned, node } = harness
      const network = networkOf(node.url)
      yield* harness.resources().putNetwork({ ...network, config: { ...network.config, confirmations: 5 } })
      yield* Effect.all([harness.put([owned]), harness.sampled])
      const fork = yield* wait(() => chain.client.snapshot())
      yield* Effect.andThen(
        wait(() => chain.mine(3)),
        harness.put([safe, owned]),
      )
      yield* waitFor("it is watched", harness.monitorsOf(safe), (all) => all.length > 0)
      // The takeover comes after the watch was stored, but in a block below the head of that time.
      yield* wait(() => chain.client.revert({ id: fork }))
      yield* wait(() => harness.contracts.execute(safe, safe, callData("enableModule(address)", THIEF)))
      yield* harness.told(/^critical: .*module/is)
    }),
  )

  it.live("in the seeds of a new database, for a token that is gone and for monitors that may be noise", () =>
    Effect.gen(function* () {
      const { chain, contracts, node, told, start } = yield* startMiningChain
      const [token, feed] = [yield* wait(() => contracts.token()), yield* wait(() => contracts.deploy("Feed"))]
      const [safe, pausable] = [
        yield* wait(() => contracts.safe("1.3.0")),
        yield* wait(() => contracts.deploy(control.Switches)),
      ]
      yield* wait(() => contracts.send(token, "mint(address,uint256)", safe, usd(1000)))
      yield* wait(() => contracts.send(feed, "update(int256)", 1000n))
      const addresses = [safe, feed, pausable].map((address) => ({ network: "n", address }))
      const watch = { id: "w", addresses }
      const seeds = [fileOf("network", networkOf(node.url)), fileOf("watch", watch)]
      node.fateOf = (request) => (isInspection(request) ? "fail" : "answer")
      yield* start({ seeds })
      yield* wait(() => contracts.execute(safe, token, callData("transfer(address,uint256)", THIEF, usd(1000))))
      yield* wait(() => contracts.send(feed, "update(int256)", 700n))
      yield* wait(() => contracts.send(pausable, "pause(uint256)", 1n))
      yield* wait(() => chain.mine(3))
      node.fateOf = () => "answer"
      const expected = [`funds-leaving-${idPart(token)}`, idPart(feed), `${idPart(pausable)}-paused`]
      const monitors = Effect.sync(() => told.map(({ monitor }) => monitor))
      yield* waitFor("all are reported", monitors, (ids) =>
        expected.every((part) => ids.some((id) => id.includes(part))),
      )
    }),
  )
})
