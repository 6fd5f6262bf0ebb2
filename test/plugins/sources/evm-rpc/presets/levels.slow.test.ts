import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { askedCandidate } from "../../../../../core/alarms/presets/offers/offers.ts"
import { feedOf } from "../../../../core/history/backtest/support.ts"
import { HOUR } from "../../../../support/constants.ts"
import { waitForCheckpoint } from "../../../../support/network.ts"
import { databaseFile } from "../../../../support/runtime.ts"
import { choices } from "../../../../support/seed.ts"
import { type Amounts, HOLDER, replay, type Series, startSeries } from "../../../../support/series.ts"
import { waitFor } from "../../../../support/wait.ts"
import { APART, drain, expectLevels, firstPage, levelsOf, seriesOf } from "./levels.ts"

const usdc = (...amounts: ReadonlyArray<number>) => amounts.map((USDC) => ({ USDC }))

const pagesAt = (step: number, series: Series) => Effect.map(firstPage(series), (at) => assert.strictEqual(at, step))

describe("a market", () => {
  for (const [kind, cash] of [
    ["market", "USDC"],
    ["vault", "USDC"],
    ["Comet", "USDC"],
    ["cToken", "USDC"],
    ["cToken", "ETH"],
  ] as const)
    it.live(`that is a ${kind} with ${cash} is judged by its total assets`, () => {
      const at = (supply: number, held: number) => ({ supply: supply * 1000, [cash]: held * 1000 })
      const falls = [
        [at(100, 25), at(100, 6)],
        [at(100, 60), at(81, 41)],
        [at(100, 60), at(80, 40)],
        [at(100, 60), at(100, 40)],
        [at(100, 3), at(100, 0.6)],
        [at(100, 1.9), at(100, 0)],
      ]
      return Effect.gen(function* () {
        const told = yield* levelsOf(seriesOf(kind, 25 * HOUR, ...falls.flatMap((fall) => [at(100, 0), ...fall])))
        const atFalls = told.filter((one) => Number(one.split(" ")[2]) % 3 === 2).map((one) => one.split(" ")[0])
        assert.deepStrictEqual(atFalls, ["warning", "warning", "page", "page", "page", "warning"])
      })
    })

  const tricks: Readonly<Record<string, ReadonlyArray<Amounts>>> = {
    "reverts at the theft": [{}, { supply: null, USDC: 700 }],
    "is zero": [{}, { supply: 0, USDC: 700 }],
    "is inflated at the theft": [{}, { supply: 1e12, USDC: 700 }],
    "is inflated first": [{ supply: 1e12 }, { USDC: 700 }],
    "is inflated, and put back": [{ supply: 1e12 }, { supply: 1000, USDC: 700 }],
    "grows by the thief's deposit": [
      { supply: 9000, USDC: 9000 },
      { supply: 700, USDC: 700 },
    ],
  }
  for (const [trick, steps] of Object.entries(tricks))
    it.live(`pages for 30 % if its total ${trick}`, () =>
      pagesAt(2, seriesOf("vault", 60, { supply: 1000, USDC: 1000 }, ...steps)),
    )

  it.live("pages when slow steps have taken half of its total assets", () =>
    pagesAt(7, seriesOf("market", HOUR, { supply: 1e6, USDC: 6e5 }, ...usdc(...drain(6e5, 25, 9)))),
  )

  it.live("pages for a thief who stays below both of the hour's limits", () =>
    pagesAt(2, seriesOf("market", APART, { supply: 1e6, USDC: 24e4 }, ...usdc(...drain(24e4, 79, 3)))),
  )

  it.live("has a supply that pages only for a large change, unlike that of a plain token", () =>
    Effect.gen(function* () {
      const steps = [1000, 1150, 800, 1000, 500].map((supply) => ({ supply, USDC: 100 }))
      const expected = ["warning Supply 1", "warning Supply 2", "page Supply 3", "page Supply 4"]
      assert.deepStrictEqual(yield* levelsOf(seriesOf("market", APART, ...steps), "supply-changed"), expected)
      // Without a second token, it is no pair.
      assert.include(yield* levelsOf(seriesOf("pool", APART, ...steps), "supply-changed"), "page Supply 1")
    }),
  )
})

describe("a drain pages when half is gone", () => {
  const drains: Readonly<Record<string, readonly [seconds: number, amounts: ReadonlyArray<number>]>> = {
    "at 25 % an hour, in small steps": [120, drain(1e6, 0.955, 90)],
    "with pauses in which its warnings resolve": [5 * HOUR, drain(1e6, 25, 4)],
    "too slowly for any warning": [HOUR, drain(1e6, 4, 20)],
    "in uneven steps, with small refunds": [90 * 60, [6e5, 6.1e5, 5.9e5, 6.2e5, 5.1e5, 4.9e5]],
    "if each step stays just below the limit": [APART, drain(1e6, 49, 2)],
  }
  for (const [how, [seconds, amounts]] of Object.entries(drains))
    it.live(how, () =>
      pagesAt(amounts.findIndex((left) => left <= 5e5) + 1, seriesOf("wallet", seconds, ...usdc(1e6, ...amounts))),
    )

  it.live("after a deposit", () => pagesAt(4, seriesOf("wallet", HOUR, ...usdc(1e3, 1e6, ...drain(1e6, 25, 4)))))

  it.live("after a payment that has paged", () =>
    expectLevels(
      seriesOf("wallet", APART, ...usdc(1e6, 1e5, ...drain(1e5, 25, 3))),
      "page USDC 1",
      "warning USDC 2",
      "warning USDC 3",
      "page USDC 4",
    ),
  )

  it.live("but not if that takes days", () =>
    pagesAt(-1, seriesOf("wallet", 20 * HOUR, ...usdc(1e6, ...drain(1e6, 25, 5)))),
  )
})

describe("a holding", () => {
  const cases: Readonly<Record<string, readonly [level: string, lost: string, ...ReadonlyArray<Amounts>]>> = {
    "of coin for fees, beside a treasury": ["warning", "ETH", { ETH: 0.5, USDC: 5e6 }, {}],
    "of a stablecoin, beside much coin": ["warning", "USDT", { ETH: 100, USDT: 40 }, {}],
    "of a few bitcoins, beside a treasury": ["page", "WBTC", { WBTC: 3, USDC: 5e6 }, {}],
    "that is small only beside a huge one": ["page", "USDT", { USDT: 1e6, USDC: 5e9 }, {}],
    "beside an unknown token": ["page", "USDT", { USDT: 40, USDX: 5e9 }, {}],
    "beside a token that stops answering": ["page", "USDT", { USDT: 40, USDC: 5e6 }, { USDC: null }],
    "beside what has just arrived": ["page", "USDT", { USDT: 4000, USDC: 1 }, { USDC: 5e6 }],
  }
  for (const [what, [level, lost, ...steps]] of Object.entries(cases))
    it.live(`${what} gives a ${level}`, () =>
      expectLevels(seriesOf("wallet", 60, ...steps, { [lost]: 0 }), `${level} ${lost} 2`),
    )

  it.live("that is gone does not keep the monitors of the others from being updated", () =>
    Effect.gen(function* () {
      const { resources, generate, mineTo } = yield* startSeries(
        seriesOf("wallet", 60, { ETH: 1, USDC: 5 }, { USDC: 0 }),
      )
      const [coin] = yield* generate("funds-leaving")
      mineTo(1)
      const inspection = yield* resources.inspectAddress("net", HOLDER)
      const origin = { preset: "funds-leaving", address: inspection.address, values: {}, revision: "", isEdited: false }
      const existing = new Map([[coin!.id, { definition: coin!, origin }]])
      const { monitors } = yield* askedCandidate({ resources, inspection, existing }, "funds-leaving", {})
      assert.deepStrictEqual(
        monitors.map(({ state }) => state),
        ["improved"],
      )
    }),
  )
})

/** Runs the monitor of a series' first token. */
const run = Effect.fnUntraced(function* (series: Series, mined = 0, path = ":memory:") {
  const started = yield* startSeries(series, mined, path)
  const { runtime, resources, generate, mineTo } = started
  const [, monitor] = yield* generate("funds-leaving")
  yield* resources.putMonitor({ ...monitor, sinks: [] })
  const follow = (block: number) =>
    Effect.andThen(
      Effect.sync(() => mineTo(block)),
      waitForCheckpoint(runtime, "net", block),
    )
  yield* follow(mined)
  const severities = Effect.flatMap(feedOf(runtime, monitor!.id), (matches) =>
    Effect.forEach(matches, (match) => Effect.map(resources.message(match), ({ severity }) => severity)),
  )
  return { ...started, follow, paged: waitFor("it pages", severities, (all) => all.includes("critical"), 60_000) }
})

it.live("a restart forgets no part of a drain", () =>
  Effect.gen(function* () {
    const series = seriesOf("wallet", HOUR, ...usdc(1e6, 1e6, ...drain(1e6, 15, 5)))
    const path = yield* databaseFile
    yield* Effect.scoped(Effect.flatMap(run(series, 0, path), ({ follow }) => follow(5)))
    const { follow, paged } = yield* run(series, 5, path)
    yield* Effect.andThen(follow(6), paged)
  }),
)

const TOTAL_ASSETS = "01e1d114"

for (const [what, answer] of [
  ["hangs", "hang"],
  ["fails", { error: { code: -32_000, message: "execution aborted (timeout = 5s)" } }],
] as const)
  it.live(`a theft pages while every request for the total assets ${what}`, () =>
    Effect.gen(function* () {
      const { node, follow, paged } = yield* run(seriesOf("vault", 60, { supply: 1000, USDC: 100 }, {}, { USDC: 70 }))
      yield* follow(1)
      const usual = node.fault
      node.fault = (method, params) => (JSON.stringify(params).includes(TOTAL_ASSETS) ? answer : usual(method, params))
      yield* Effect.andThen(follow(2), paged)
    }),
  )

it.live("six markets and three Safes page at most twice in a month", () =>
  Effect.gen(function* () {
    const { next, chance } = choices(1)
    const hours = Array.from({ length: 730 })
    /** As in the recorded series, most hours move a thousandth of the deposits, and a few move several hundredths. */
    const move = () => (chance(0.5) ? 1 : -1) * Math.min(0.08, 0.0005 / next() ** 0.8)
    const market = (usual: number) => {
      let [supply, USDC] = [1e9, 1e9 * usual]
      const steps = hours.map(() => {
        const flow = Math.max(-USDC * 0.7, supply * move()) + (supply * usual - USDC) / 10
        if (chance(0.6)) supply += flow
        return { supply, USDC: (USDC += flow) }
      })
      return seriesOf("market", HOUR, ...steps)
    }
    /** It pays on most days, and often spends all of its small change. */
    const safe = () => {
      let USDC = 5e6
      const steps = hours.slice(0, 30).map((_, day) => ({
        USDC: (USDC = USDC < 3e6 ? 5e6 : USDC * (1 - 0.3 * next() ** 4)),
        USDT: day % 5 === 4 ? 0 : 40,
      }))
      return seriesOf("wallet", 24 * HOUR, ...steps)
    }
    const all = [...[0.05, 0.08, 0.1, 0.12, 0.2, 0.3].map(market), safe(), safe(), safe()]
    const runs = [["funds-leaving"], ["funds-leaving", { percent: "20" }]] as const
    const told = (yield* Effect.forEach(all, (series) => replay(series, runs))).flat()
    const [now, before] = [0, 1].map((one) => told.filter((message) => message.run === one))
    assert.isAbove(before!.length, 20)
    assert.isAtMost(now!.filter(({ isPage }) => isPage).length, 2)
    const times = new Set(now!.map(({ time, title }) => `${time} ${title}`))
    assert.deepStrictEqual(
      before!.filter(({ time, title }) => !times.has(`${time} ${title}`)),
      [],
    )
  }),
)
