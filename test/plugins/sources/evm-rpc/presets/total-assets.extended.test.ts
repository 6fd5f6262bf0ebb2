import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { HOUR } from "../../../../support/constants.ts"
import { replay } from "../../../../support/series.ts"
import { APART, drain, expectLevels, firstPage, levelsOf, seriesOf } from "./levels.ts"

/** A vault that has lent out everything, with these total assets. */
const lending = (seconds: number, ...totals: ReadonlyArray<number>) =>
  seriesOf("vault", seconds, ...totals.map((supply) => ({ supply, USDC: 0 })))

describe("a vault without cash", () => {
  it.live("pages when it loses 60 % of its total assets", () =>
    Effect.gen(function* () {
      const [told, ...others] = yield* replay(lending(60, 1e6, 1e6, 4e5, 4e5))
      assert.deepInclude(told, { isPage: true, title: "Assets are leaving SHARE" })
      assert.match(told!.text, /^The total of \S+ fell 60 % in 1 min, from 1,000,000 USDC to 400,000 USDC/)
      assert.isEmpty(others)
    }),
  )

  it.live("pages at 20 % within an hour, also in steps, or else at its percent", () =>
    Effect.gen(function* () {
      yield* expectLevels(lending(APART, 1000, 810, 2000, 1600), "page Assets 3")
      yield* expectLevels(lending(600, 1000, 930, 860, 790, 780), "page Assets 3")
      const wide = yield* levelsOf(lending(APART, 1000, 650, 1000, 600), "funds-leaving", { percent: 40 })
      assert.deepStrictEqual(wide, ["page Assets 3"])
    }),
  )

  it.live("is guarded although it was empty when it was added", () =>
    expectLevels(lending(60, 0, 0, 1e6, 4e5), "page Assets 3"),
  )

  it.live("pages when a slow drain has taken half", () =>
    Effect.map(firstPage(lending(HOUR + 60, 1e6, ...drain(1e6, 19, 5))), (step) => assert.strictEqual(step, 4)),
  )
})

describe("a vault with cash", () => {
  const vault = (...steps: ReadonlyArray<readonly [total: number, cash: number]>) =>
    seriesOf("vault", 60, ...steps.map(([supply, USDC]) => ({ supply, USDC })))

  it.live("reports a loss of cash once", () => expectLevels(vault([1000, 900], [400, 300], [399, 299]), "page USDC 1"))

  it.live("is guarded if it has trusted receivers too", () =>
    Effect.map(levelsOf(vault([1000, 100], [750, 100]), "funds-leaving", { trusted: `0x${"c0".repeat(20)}` }), (told) =>
      assert.deepStrictEqual(told, ["page Assets 1"]),
    ),
  )

  it.live("pages for what it has lent, also after its cash has paged", () =>
    Effect.gen(function* () {
      yield* expectLevels(vault([1000, 100], [750, 100]), "page Assets 1")
      yield* expectLevels(vault([1000, 300], [1000, 0], [400, 0]), "page USDC 1", "page Assets 2")
    }),
  )
})
