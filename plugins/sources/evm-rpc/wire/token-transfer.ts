import type { Log } from "./logs.ts"
import { isWordHex } from "./values.ts"

export const TRANSFER_TOPIC = "0xddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef"

export const addressTopic = (address: string): string => `0x${address.slice(2).toLowerCase().padStart(64, "0")}`

export interface TokenTransfer {
  readonly from: string
  readonly to: string
  /** The amount. It is one for an ERC-721 token, as `balanceOf` counts it. */
  readonly value: bigint
}

/** Reads a `Transfer` log; null if it has another form than those of ERC-20 and ERC-721. */
export const transferIn = ({ topics, data }: Log): TokenTransfer | null => {
  if (topics.length < 3 || !topics.every(isWordHex) || (topics.length === 3 && !isWordHex(data))) return null
  const [from, to] = topics.slice(1, 3).map((topic) => `0x${topic.slice(-40).toLowerCase()}`)
  return { from: from!, to: to!, value: topics.length === 3 ? BigInt(data) : 1n }
}
