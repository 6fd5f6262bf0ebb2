/* The addresses and assets of a watch's simulated life. The first and last digits, which monitor ids use, all differ. */

export interface Holder {
  readonly name: string
  readonly address: string
  /** An `escrow` is a contract with an owner that executes no transactions. A `vault` lends out all its assets. */
  readonly kind: "safe" | "account" | "escrow" | "vault"
}

export interface Asset {
  readonly symbol: string
  /** The token's address. The coin and the total assets of a vault have none. */
  readonly address: string | null
  readonly decimals: number
  /** The least and the most dollars that the manual takes it to be worth. Only the coin and major tokens have them. */
  readonly worth?: readonly [least: number, most: number]
}

const addressOf = (byte: string): string => `0x${byte.repeat(20)}`

export const HOLDERS: ReadonlyArray<Holder> = [
  { name: "Treasury", address: addressOf("a1"), kind: "safe" },
  { name: "Payroll", address: addressOf("a2"), kind: "safe" },
  { name: "Deployer", address: addressOf("a3"), kind: "account" },
  { name: "Escrow", address: addressOf("a4"), kind: "escrow" },
  { name: "Vault", address: addressOf("a5"), kind: "vault" },
]

export const COIN: Asset = { symbol: "ETH", address: null, decimals: 18, worth: [300, 20_000] }

export const USDC: Asset = {
  symbol: "USDC",
  address: "0xa0b86991c6218b36c1d19d4a2e9eb0ce3606eb48",
  decimals: 6,
  worth: [0.5, 2],
}

const DAI: Asset = { ...USDC, symbol: "DAI", address: "0x6b175474e89094c44da98b954eedeac495271d0f", decimals: 18 }

/** The coin and the major tokens. */
export const MAJOR = [COIN, USDC, DAI]

/** Tokens that no list knows. */
export const MINOR: ReadonlyArray<Asset> = [
  { symbol: "OAK", address: addressOf("b1"), decimals: 18 },
  { symbol: "ELM", address: addressOf("b2"), decimals: 8 },
]

/** What a vault answers for `totalAssets()`. It is in USDC, of which the vault holds none. */
export const TOTAL_ASSETS: Asset = { symbol: "total assets", address: null, decimals: 6 }

/** The assets that a holder can have. */
export const assetsOf = ({ kind }: Holder): ReadonlyArray<Asset> =>
  kind === "vault" ? [TOTAL_ASSETS] : [...MAJOR, ...MINOR]

export const isWallet = ({ kind }: Holder): boolean => kind === "safe" || kind === "account"

export const holderAt = (address: string): Holder | undefined => HOLDERS.find((one) => one.address === address)

/** The account that pays the holders, robs them, and trades with them. */
export const STRANGER = addressOf("e1")

/** The first owner of each contract. */
export const SIGNER = addressOf("c1")
