import { describe, expect, it } from "vitest"
import { isTextTooDeep, isTooDeep, MAX_NESTING } from "../../../core/model/nesting.ts"

const arrays = (depth: number): unknown => JSON.parse("[".repeat(depth) + "]".repeat(depth))
const objects = (depth: number): unknown => JSON.parse(`${'{"a":1,"b":'.repeat(depth)}null${"}".repeat(depth)}`)

describe("the check of nesting", () => {
  it.each([arrays, objects])("accepts the limit and nothing deeper (%#)", (nested) => {
    expect([MAX_NESTING, MAX_NESTING + 1, 100_000].map((depth) => isTooDeep(nested(depth)))).toEqual([
      false,
      true,
      true,
    ])
    expect([3, 4].map((depth) => isTooDeep(nested(depth), 3))).toEqual([false, true])
  })

  it("gives the same answer for text, whatever its strings contain", () => {
    for (const text of ["", "[[[[{{", "]]]]", '"[[[[', "\\", '\\"]]]]']) {
      const json = JSON.stringify([text, { [text]: [text, [], []] }, text])
      expect([3, 4].map((limit) => isTextTooDeep(json, limit))).toEqual([true, false])
    }
  })

  it("ends on a value that contains itself, and on one that is shared by 2^100 paths", () => {
    const cycle: Array<unknown> = []
    cycle.push(cycle, cycle)
    expect(isTooDeep(cycle)).toBe(true)
    expect(isTooDeep(Array.from({ length: 100 }).reduce((inner) => [inner, inner], "x"))).toBe(false)
  })
})
