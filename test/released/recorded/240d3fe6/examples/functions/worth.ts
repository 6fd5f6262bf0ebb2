import { formatUnits } from "viem"
import { evmFunction } from "blockwatcher/plugins/evm-rpc"

type Prices = { coins: Record<string, { price: number; decimals: number }> }

/**
 * An amount of a token in whole dollars, at DefiLlama's price for the time of the block. Set `PRICES_URL` to
 * `https://coins.llama.fi`.
 */
export default evmFunction({
  signature: "function worth(address token, uint256 amount) returns (uint256)",
  secrets: { url: "env:PRICES_URL" },
  run: async ([token, amount], { block, fetch, secrets }) => {
    const coin = `ethereum:${token}`
    const response = await fetch(`${secrets.url}/prices/historical/${block.timestamp}/${coin}`)
    if (!response.ok) throw new Error(`the price service answered ${response.status}`)
    const quote = ((await response.json()) as Prices).coins[coin]
    // Returning zero would hide the transfer.
    if (quote === undefined) throw new Error(`the price service has no price for ${coin}`)
    return BigInt(Math.floor(Number(formatUnits(amount, quote.decimals)) * quote.price))
  },
})
