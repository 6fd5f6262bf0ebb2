// my-plugins/worth.ts
import { formatUnits } from "viem"
import { evmFunction } from "blockwatcher/plugins/evm-rpc"

export default evmFunction({
  signature: "function worth(address token, uint256 amount) returns (uint256)",
  secrets: { url: "env:PRICES_URL" },
  run: async ([token, amount], { block, fetch, secrets }) => {
    const response = await fetch(`${secrets.url}/prices/${token}?at=${block.timestamp}`)
    if (!response.ok) throw new Error(`the price service returned ${response.status}`)
    const { usd, decimals } = (await response.json()) as { usd: number; decimals: number }
    return BigInt(Math.floor(Number(formatUnits(amount, decimals)) * usd))
  },
})
