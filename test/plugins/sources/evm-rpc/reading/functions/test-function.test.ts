import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import totalDebt from "../../../../../../examples/functions/total-debt.ts"
import worth from "../../../../../../examples/functions/worth.ts"
import { evmFunction, testFunction } from "../../../../../../plugins/sources/evm-rpc/index.ts"
import { USDC } from "../../../../../support/constants.ts"

const secrets = { url: "http://127.0.0.1:1" }

it("testFunction gives a function the test's tools, and its arguments as a monitor would", async () => {
  const fetch = ({ url }: Request) => {
    expect(url).toBe(`${secrets.url}/prices/historical/7/ethereum:${USDC}`)
    return Response.json({ coins: { [`ethereum:${USDC}`]: { price: 2, decimals: 1 } } })
  }
  const tools = { fetch, secrets, block: { timestamp: 7n } }
  expect(await testFunction(worth, [`0x${USDC.slice(2).toLowerCase()}`, 50n], tools)).toBe(10n)
})

it("testFunction names a missing tool, and refuses a result of the wrong type", async () => {
  await expect(testFunction(worth, [USDC, 1n])).rejects.toThrow("gives no secrets.url")
  await expect(testFunction(worth, [USDC, 1n], { secrets })).rejects.toThrow("gives no fetch")
  await expect(testFunction(totalDebt, [USDC])).rejects.toThrow("gives no client.readContract")
  const negative = evmFunction({ signature: "function negative() returns (uint256)", run: () => Effect.succeed(-1n) })
  await expect(testFunction(negative, [])).rejects.toThrow("wrong type")
})

it("a function gets a string as it is, also inside a struct", async () => {
  const nameOf = evmFunction({
    signature: "function nameOf((string name, uint8 rank) role) returns (string)",
    run: ([role]) => Effect.succeed(role.name),
  })
  expect(await testFunction(nameOf, [{ name: "\uFEFFadmin", rank: 1 }])).toBe("\uFEFFadmin")
})
