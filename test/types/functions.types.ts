/* What the signature of `evmFunction` lets its `run` return. Only the compiler reads this file. */
import { Effect } from "effect"
import { evmFunction } from "../../plugins/sources/evm-rpc/index.ts"

const signature = "function f(uint256 n) returns (uint256 usd, (address who, uint8[2] pair) owner)"

evmFunction({ signature, run: async ([n]) => [n, { who: "0x11", pair: [1, 2] }] })
evmFunction({ signature, run: async () => ({ usd: 1n, owner: { who: "0x11", pair: [1, 2] } }) })
evmFunction({ signature, run: ([n]) => [n, { who: "0x11", pair: [1, 2] }] })
evmFunction({ signature, run: ([n]) => Effect.succeed([n, { who: "0x11", pair: [1, 2] }] as const) })
evmFunction({ signature, run: () => new Promise<never>(() => {}) })
evmFunction({ signature, run: () => Effect.fail("down") })
evmFunction({
  signature: "function f(uint8 n) returns (address[], bool)",
  secrets: { key: "env:KEY" },
  run: async ([n], { secrets }) => {
    if (n > secrets.key.length) return [[], false]
    return [["0x11"], true]
  },
})
evmFunction({ signature: "function f() returns (address)", run: async () => "0x11" })
evmFunction({ signature: "function f() returns (uint256)", run: () => new Promise<bigint>((resolve) => resolve(1n)) })

// @ts-expect-error A result is missing.
evmFunction({ signature, run: async ([n]) => [n] })
// @ts-expect-error A string is no uint256.
evmFunction({ signature: "function f() returns (uint256)", run: async () => "1" })
