import { assert, it } from "@effect/vitest"
import { playAge } from "./play.ts"

it.each([1, 2])("a watch is as sharp after a year as a new one (seed %i)", async (seed) => {
  assert.deepStrictEqual(await playAge(seed), [])
})
