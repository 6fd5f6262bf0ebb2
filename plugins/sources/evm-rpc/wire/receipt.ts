import { optionalAddress, optionalQuantity, readHash, readObject, toQuantity, ZERO_ADDRESS } from "./values.ts"

/** The result of a transaction. */
export interface Receipt {
  /** Null if the receipt has none that can be read, as in blocks before 2017. */
  readonly status: "success" | "reverted" | null
  /** Its `contractAddress`, which some chains also set for calls. */
  readonly creates: string | null
  /** As the node sent them, since few monitors read them. */
  readonly gasUsed?: unknown
  readonly effectiveGasPrice?: unknown
}

/** A receipt with the transaction and the block that it names. */
export interface PlacedReceipt extends Receipt {
  readonly hash: string
  readonly blockHash: string
  readonly blockNumber: number | null
}

const readStatus = (value: unknown): Receipt["status"] => {
  const status = typeof value === "boolean" ? Number(value) : optionalQuantity(value)
  if (status === null) return null
  return status === 0 ? "reverted" : "success"
}

/** Throws `MalformedAnswer`. */
export const readReceipt = (answer: unknown): PlacedReceipt => {
  const raw = readObject(answer, "a receipt")
  const status = readStatus(raw["status"])
  const address = optionalAddress(raw["contractAddress"])
  return {
    hash: readHash(raw["transactionHash"], "the transactionHash of a receipt"),
    blockHash: readHash(raw["blockHash"], "the blockHash of a receipt"),
    blockNumber: optionalQuantity(raw["blockNumber"]),
    status,
    creates: status === "reverted" || address === ZERO_ADDRESS ? null : address,
    gasUsed: raw["gasUsed"],
    effectiveGasPrice: raw["effectiveGasPrice"],
  }
}

/** The call for the receipt of one transaction. */
export const transactionReceipt = (hash: string) => ({ method: "eth_getTransactionReceipt", params: [hash] })

/** The call for all receipts of a block. */
export const blockReceipts = (number: number) => ({
  method: "eth_getBlockReceipts",
  params: [toQuantity(number)],
})
