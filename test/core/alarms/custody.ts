import { assert } from "@effect/vitest"
import { Context, Effect } from "effect"
import type { Address } from "viem"
import { Feed } from "../../../core/index.ts"
import { usd, WETH } from "../../support/constants.ts"
import custody from "../../support/contracts/Custody.json" with { type: "json" }
import type { PlanName } from "../../support/plans.ts"
import { callData } from "../../support/standard-contracts.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { startWatchHarness, type Watched } from "../../support/watch-harness.ts"

const unmarked = (title: string) => title.replace(" (unverified token)", "")

/** Two Safes, A and B. Each case has a token of its own, whose symbol tells its alarms from those of the others. */
export const startCustody = Effect.fnUntraced(function* (plan?: PlanName) {
  const harness = yield* startWatchHarness({ plan })
  const { chain, contracts, messages } = harness
  const [a, b] = [yield* wait(() => contracts.safe("1.4.1")), yield* wait(() => contracts.safe("1.3.0"))]
  const names: Record<Address, string> = { [a]: "A", [b]: "B" }

  const declare = (all: ReadonlyArray<Watched>) =>
    harness.watch(all.map((watched) => ({ name: names[watched.address], ...watched })))

  /** The levels of the alarms with this title so far. */
  const levelsOf = (title: string) =>
    messages.filter((one) => unmarked(one.title) === title).map(({ severity }) => severity)

  /** The messages that say that funds are leaving, once the chat has all that are due. */
  const alarms = Effect.gen(function* () {
    const told = Effect.sync(() => messages.filter(({ title }) => title.includes(" is leaving ")))
    yield* harness.sampled
    const { items } = yield* Context.get(harness.runtime(), Feed).matches({ first: 1000 })
    const stored = items.filter(({ match }) => match.monitor.includes("funds-leaving")).length
    return yield* waitFor("the chat has them all", told, ({ length }) => length >= stored)
  })

  return {
    ...harness,
    alarms,
    a,
    b,
    names,
    declare,
    levelsOf,
    /** A holds 1,000 of it, and B this many. Each has acquired it itself, so that its loss pages. */
    ledger: (symbol: string, ofB = 10) =>
      wait(async () => {
        const token = await contracts.deploy(custody.Ledger)
        await contracts.send(token, "initialize(string,uint8)", symbol, 6)
        const mint = (to: Address, amount: number) => contracts.send(token, "mint(address,uint256)", to, usd(amount))
        const acquire = (safe: Address, amount: number) =>
          contracts.execute(safe, token, callData("mint(address,uint256)", safe, usd(amount)))
        await acquire(a, 1000)
        if (ofB > 0) await acquire(b, ofB)
        const move = (from: Address, to: Address, amount: number, arriving = amount) =>
          contracts.send(token, "move(address,address,uint256,uint256)", from, to, usd(amount), usd(arriving))
        return { token, mint, move }
      }),
    installWeth: wait(async () => {
      const bytecode = await chain.client.getCode({ address: await contracts.deploy(custody.Wrapped) })
      await chain.client.setCode({ address: WETH, bytecode: bytecode! })
      await contracts.send(WETH, "initialize(string,uint8)", "WETH", 18)
    }),
    /** All transactions come between the same two samples. */
    atOnce: (act: () => Promise<unknown>) =>
      Effect.gen(function* () {
        yield* harness.stop
        yield* wait(async () => {
          const { timestamp } = await chain.client.getBlock()
          await chain.client.setNextBlockTimestamp({ timestamp: timestamp - (timestamp % 30n) + 30n })
          await chain.mine(1)
          await chain.client.setBlockTimestampInterval({ interval: 0 })
          await act()
          await chain.client.removeBlockTimestampInterval()
        })
        yield* harness.restart
        yield* harness.sampled
      }),
    /** Waits for these alarms, by title and level, and checks that no other says that funds are leaving. */
    expectAlarms: Effect.fnUntraced(function* (expected: Readonly<Record<string, string>>) {
      assert.deepStrictEqual(
        Object.fromEntries((yield* alarms).map(({ title, severity }) => [unmarked(title), severity])),
        expected,
      )
    }),
    textOf: (title: string) => messages.findLast((one) => unmarked(one.title) === title)!.text,
  }
})
