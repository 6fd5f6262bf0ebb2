import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { HOUR, usd, WALLET } from "../../support/constants.ts"
import { callData } from "../../support/standard-contracts.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { QUIET, startWatchHarness } from "../../support/watch-harness.ts"

const startRobbed = Effect.gen(function* () {
  const harness = yield* startWatchHarness()
  const data = callData("mint(address,uint256)", WALLET, usd(1_000_000))
  yield* wait(() => harness.contracts.transact({ account: WALLET, to: harness.token, data }))
  yield* harness.watch([WALLET])
  const lose = (amount: number) =>
    Effect.andThen(
      wait(() => harness.contracts.send(harness.token, "burn(address,uint256)", WALLET, usd(amount))),
      harness.sampled,
    )
  yield* lose(600_000)
  yield* harness.told(/^critical: .* is leaving Ours/)
  const notes = Effect.map(harness.resources().watches, ([one]) => one!.addresses[0]!.notes.join())
  return {
    ...harness,
    lose,
    notes,
    tune: Effect.fnUntraced(function* (values: object) {
      yield* harness.watch([WALLET], { "funds-leaving": values })
      yield* harness.sampled
    }),
    skip: (seconds: number) => Effect.andThen(harness.pass(seconds), harness.sampled),
    allHave: (text: string) =>
      harness
        .until(`all have ${text}`, () =>
          Effect.map(harness.monitors, (all) =>
            all.every((one) => !one.id.includes("funds-leaving") || JSON.stringify(one).includes(text)),
          ),
        )
        .pipe(Effect.andThen(harness.sampled)),
    alarms: () => harness.messages.filter(({ title }) => title.includes("is leaving")).map(({ status }) => status),
  }
})

describe("new values of a watch", () => {
  it.live("wait for the end of an alert, report no loss again, and miss no new one", () =>
    Effect.gen(function* () {
      const { tune, skip, lose, allHave, alarms, notes, until } = yield* startRobbed
      yield* tune({ percent: 11 })
      assert.deepStrictEqual(alarms(), ["firing"])
      assert.match(yield* notes, /funds-leaving-\w+ keeps its former values/)
      yield* skip(HOUR)
      yield* allHave("* 11")
      assert.notInclude(yield* notes, "former values")
      yield* tune({})
      yield* allHave("long_window")
      yield* tune({ percent: 11 })
      yield* allHave("* 11")
      assert.deepStrictEqual(alarms(), ["firing", "resolved"])
      yield* lose(50_000)
      yield* until("the new loss is told", () => Effect.sync(() => alarms().length === 3))
    }),
  )

  it.live("wait until a longer window would not hold a loss that was reported", () =>
    Effect.gen(function* () {
      const { tune, skip, allHave, alarms } = yield* startRobbed
      yield* skip(HOUR)
      yield* tune({ window: "3h" })
      assert.deepStrictEqual(alarms(), ["firing", "resolved"])
      yield* skip(3 * HOUR)
      yield* allHave('"window":"3h"')
      assert.deepStrictEqual(alarms(), ["firing", "resolved"])
    }),
  )

  it.live.each([3, 5])("wait for a network that is %i hours behind", (hours) =>
    Effect.gen(function* () {
      const { tune, skip, pass, allHave, alarms, node, putWatch, monitors } = yield* startRobbed
      yield* skip(HOUR)
      yield* tune({ window: "3h" })
      const recovery = Promise.withResolvers<"answer">()
      node.fateOf = () => recovery.promise
      for (const seconds of [60, 60, hours * HOUR]) yield* pass(seconds)
      // The new name shows that the address was derived meanwhile.
      yield* putWatch([{ address: WALLET, name: "Till" }], { ...QUIET, "funds-leaving": { window: "3h" } })
      yield* waitFor("it is renamed", monitors, (all) => all.some(({ title }) => title?.includes("leaving Till")))
      recovery.resolve("answer")
      yield* allHave('"window":"3h"')
      assert.deepStrictEqual(alarms(), ["firing", "resolved"])
    }),
  )

  it.live("do not wait for an alert that never ends", () =>
    Effect.gen(function* () {
      const { tune, skip, lose, allHave, alarms } = yield* startRobbed
      yield* tune({ percent: 90 })
      for (const amount of [120_000, 80_000, 60_000]) yield* Effect.andThen(skip(0.6 * HOUR), lose(amount))
      assert.notInclude(alarms(), "resolved")
      yield* skip(0.3 * HOUR)
      yield* allHave("* 90")
    }),
  )
})
