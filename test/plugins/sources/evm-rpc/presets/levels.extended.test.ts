import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { askedCandidate } from "../../../../../core/alarms/presets/offers/offers.ts"
import { HOUR } from "../../../../support/constants.ts"
import { replay, startSeries } from "../../../../support/series.ts"
import { APART, drain, expectLevels, levelsOf, seriesOf } from "./levels.ts"

it.live("a fall of 20 % warns and one of 50 % pages, unless a percent is given", () =>
  Effect.gen(function* () {
    const amounts = [1000, 810, 2000, 1600, 2000, 1020, 2000, 1000, 700]
    const series = seriesOf("wallet", APART, ...amounts.map((GOLD) => ({ GOLD })))
    // The last one follows a page, which must not count again.
    yield* expectLevels(series, "warning GOLD 3", "warning GOLD 5", "page GOLD 7", "warning GOLD 8")
    assert.deepStrictEqual(yield* levelsOf(series, "funds-leaving", { percent: 40 }), ["page GOLD 5", "page GOLD 7"])
  }),
)

it.live("a drain of 25 % an hour pages when half is gone, and tells the whole loss", () =>
  Effect.gen(function* () {
    const told = yield* replay(seriesOf("wallet", HOUR, ...[6400, ...drain(6400, 25, 3)].map((USDC) => ({ USDC }))))
    assert.deepStrictEqual(
      told.map(({ isPage }) => isPage),
      [false, false, true],
    )
    assert.match(
      told[2]!.text,
      /fell 25 % in 1 h, from 3,600 USDC .*\. In all, it fell 57\.81 % in 3 h, from 6,400 USDC to 2,700 USDC\.$/,
    )
  }),
)

it.live("a trifle only warns, by what the address holds at the time", () =>
  expectLevels(
    seriesOf(
      "wallet",
      APART,
      { USDC: 10, USDT: 40, GOLD: 40 },
      { USDC: 5e6 },
      { USDT: 0, GOLD: 0 },
      { USDT: 40 },
      { USDT: 0, USDC: 0 },
    ),
    "warning USDT 2",
    "page GOLD 2",
    "page USDT 4",
    "page USDC 4",
  ),
)

it.live("a vault pages for a share of its total assets, and not for its idle cash", () =>
  expectLevels(
    seriesOf(
      "vault",
      APART,
      { supply: 10e6, USDC: 26_000 },
      // A saver redeems 0.06 %, and the idle 0.2 % goes to a strategy.
      { supply: 9.994e6, USDC: 20_000 },
      { USDC: 0 },
      { supply: 10e6, USDC: 5e6 },
      { supply: 8e6, USDC: 3e6 },
    ),
    "warning USDC 1",
    "warning USDC 2",
    "page USDC 4",
  ),
)

it.live("monitors that exist keep their one level, and a new token gets two", () =>
  Effect.gen(function* () {
    const { resources, inspection, generate } = yield* startSeries(
      seriesOf("market", 1, { supply: 9, USDC: 5, USDT: 5 }),
    )
    const [coin, usdc] = yield* generate("funds-leaving", { percent: "20" })
    const again = Effect.fnUntraced(function* (preset: string, old: ReadonlyArray<typeof coin>, values: {}, given: {}) {
      const origin = { preset, address: inspection.address, values, revision: "", isEdited: false }
      const existing = new Map(old.map((definition) => [definition!.id, { definition: definition!, origin }]))
      const { monitors } = yield* askedCandidate({ resources, inspection, existing }, preset, given)
      return monitors.map(({ state, definition }) => `${state} ${definition.severity}`)
    })
    const funds = (values: {}, given: {}) => again("funds-leaving", [coin, usdc], values, given)
    assert.deepStrictEqual(yield* funds({}, {}), ["exists critical", "exists critical", "new warning"])
    const trusted = `0x${"c0".repeat(20)}`
    assert.deepStrictEqual(yield* funds({}, { trusted }), ["improved critical", "improved critical", "new warning"])
    assert.deepStrictEqual(yield* funds({}, { percent: "" }), ["improved warning", "improved warning", "new warning"])
    const supply = yield* generate("supply-changed", { percent: "10" })
    assert.deepStrictEqual(yield* again("supply-changed", supply, {}, {}), ["exists critical"])
  }),
)
