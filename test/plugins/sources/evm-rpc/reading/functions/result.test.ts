import { assert, it } from "@effect/vitest"
import { Result } from "effect"
import { encodeResult } from "../../../../../../plugins/sources/evm-rpc/reading/functions/result.ts"
import { parseFunction } from "../../../../../../plugins/sources/evm-rpc/selectors/reads/signature.ts"
import { addressOf } from "../../../../../../server/devnet/simulated/transfer.ts"

it.for<readonly [string, ReadonlyArray<unknown>, ReadonlyArray<unknown>]>([
  ["uint256", [0, 2n ** 255n], [-1n, 1.5, NaN, 2 ** 53, "1", "", true, null, undefined, [1n], 2n ** 256n]],
  ["bool", [false], [0, "true", null]],
  ["string", [""], [1, true, {}, "x".repeat(2 ** 20)]],
  ["bytes", ["0xAB"], ["0xa", "text"]],
  ["address[2]", [[addressOf(1), addressOf(2)]], [[addressOf(1)], [addressOf(1), "0x12"]]],
  ["int8 a, (bool b)[] c", [[-1, [[true]]], { a: 1, c: [{ b: true }] }], [[128, []], { a: 1 }, [1, [], 2]]],
])("a function must return exactly (%s)", ([types, right, wrong]) => {
  const { outputs } = parseFunction("", `function f() returns (${types})`, [])!
  assert.deepStrictEqual(
    [...right, ...wrong].filter((value) => Result.isSuccess(encodeResult(outputs, value))),
    right,
  )
})
