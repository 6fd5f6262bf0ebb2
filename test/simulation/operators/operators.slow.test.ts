import { assert, describe, it } from "@effect/vitest"
import { isSoak, seed } from "../../support/seed.ts"
import { playOperator } from "./play.ts"

const SEEDS = [2, 3, 4, 5, ...(isSoak ? Array.from({ length: 20 }, (_, i) => seed + i) : [])]

describe("an operator's ordinary changes", () => {
  it.each(SEEDS)("credit no payment early, and leave the ledgers equal to the chain (seed %i)", async (number) => {
    assert.deepStrictEqual(await playOperator(number), [])
  })
})
