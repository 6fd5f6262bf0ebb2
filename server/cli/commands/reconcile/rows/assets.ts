/* Tells what a ledger means by an asset. */
import { Predicate } from "effect"
import type { Match } from "../../../../../core/model/for-server.ts"
import { logsCoin } from "../../../../../plugins/sources/evm-rpc/wire/payments.ts"
import { WRAPPED_SOL } from "../../../../../plugins/sources/solana-rpc/funds/tokens.ts"

/** An address of an EVM chain or of Solana, whose system program has 32 ones. */
const ADDRESS = /^(?:(?:0x)?[\da-f]{40}|[1-9A-HJ-NP-Za-km-z]{42,44}|1{32})$/

/** What ledgers write for the coin: zeros, ERC-7528's `0xeee…`, Solana's system program and `So1…1`, or a word. */
const PLACEHOLDER = /^(?:(?:0x|\\+x)?0*|(?:0x)?e{40}|1{32}|So1{41}|native|coin|-)$/i

const withPrefix = (asset: string): string => `0x${asset.toLowerCase().replace(/^0x/, "")}`

export const isAddress = (text: string): boolean => ADDRESS.test(text) || ADDRESS.test(withPrefix(text))

/** Whether an asset means the chain's coin: a placeholder, or a token whose payments are the coin's, as wrapped SOL. */
export const meansCoin = (asset: string): boolean =>
  PLACEHOLDER.test(asset) || WRAPPED_SOL.has(asset) || logsCoin(withPrefix(asset))

const KINDS_WITH_ASSET = new Set<unknown>(["native_transfer", "output", "native_balance", "token_balance"])

/** Whether an event certainly names the asset that it pays. A vault's `Deposited`, for one, names only the vault. */
export const namesAsset = ({ kind, name, payment }: Match["event"]): boolean =>
  Predicate.hasProperty(payment, "asset") || KINDS_WITH_ASSET.has(kind) || (kind === "event" && name === "Transfer")
