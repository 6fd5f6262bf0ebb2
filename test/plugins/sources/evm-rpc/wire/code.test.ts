import { assert, it } from "@effect/vitest"
import { lackingHashes, parseCode } from "../../../../../plugins/sources/evm-rpc/wire/code.ts"

/** DUP1, PUSH4 selector, EQ, PUSH2 target, JUMPI: how Solidity finds a function. */
const dispatch = (selector: string) => `8063${selector.slice(2)}1461010057`

const TRANSFER = "0xa9059cbb"
const APPROVE = "0x095ea7b3"

it("code lacks the functions that it does not compare", () => {
  assert.deepStrictEqual(lackingHashes(`0x${dispatch(TRANSFER)}`, new Set([TRANSFER, APPROVE])), new Set([APPROVE]))
})

it("code that is not hex is not said to lack what follows the damage", () => {
  assert.isEmpty(lackingHashes(`0x${dispatch(TRANSFER)}zz${dispatch(APPROVE)}`, new Set([APPROVE])))
})

it("a node's code is read whole, or not at all", () => {
  const read = (answer: unknown) => parseCode(answer)?.toString("hex") ?? null
  assert.deepStrictEqual(["0x60Ab", "0x", "0x0"].map(read), ["60ab", "", ""])
  for (const answer of ["0x600", "0x60zz", "6001", "", null]) assert.isNull(read(answer), String(answer))
})
