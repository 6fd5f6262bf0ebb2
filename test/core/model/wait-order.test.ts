import { assert, it } from "@effect/vitest"
import { covers } from "../../../core/model/wait-order.ts"

const WAITS = [0, 1, 100_000, "safe", "finalized"] as const

it.each([
  { wait: 0, covered: [0] },
  { wait: 1, covered: [0, 1] },
  { wait: 100_000, covered: [0, 1, 100_000] },
  { wait: "safe", covered: [0, "safe"] },
  { wait: "finalized", covered: [0, "safe", "finalized"] },
] as const)("a wait of $wait covers only $covered", ({ wait, covered }) => {
  assert.deepStrictEqual(
    WAITS.filter((other) => covers(wait, other)),
    [...covered],
  )
})
