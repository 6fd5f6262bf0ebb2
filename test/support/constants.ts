/** anvil's second account, which is funded and can send. `ACCOUNT` in anvil.ts is the first. */
export const WALLET = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"

/** anvil's fourth account. Messages shorten it to 0x90F7…b906. */
export const THIEF = "0x90F79bf6EB2c4f870365E785982E1f101E93b906"

// Major tokens, at their addresses on Ethereum.
export const USDC = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"
export const WETH = "0xC02aaA39b223FE8D0A0e5C4F27eAD9083C756Cc2"

export const APPROVAL = "event Approval(address indexed owner, address indexed spender, uint256 value)"

export const ETHER = 10n ** 18n

/** An amount in the units of a token with 6 decimals: `usd(1.5)` is 1,500,000. */
export const usd = (amount: number) => BigInt(amount * 1e6)

// Durations in seconds, as chains count time.
export const MINUTE = 60
export const HOUR = 3600
export const DAY = 86_400

export const MINUTE_MS = 60_000
export const HOUR_MS = 3_600_000
export const DAY_MS = 86_400_000
