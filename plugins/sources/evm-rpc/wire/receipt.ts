import type { Transaction } from "./transactions.ts"
import {
  optionalAddress,
  optionalInteger,
  optionalQuantity,
  readHash,
  readObject,
  toQuantity,
  ZERO_ADDRESS,
} from "./values.ts"

/** A movement of the chain's own coin. */
export interface LoggedPayment {
  readonly from: string
  readonly to: string
  readonly value: bigint
}

/** The result of a transaction. */
export interface TransactionReceipt {
  /**
   * Whether the transaction succeeded; null if the receipt has no status that can be read, as in blocks before 2017.
   */
  readonly status: "success" | "reverted" | null
  /** The status of each phase, for a transaction of EIP-8130. */
  readonly phases?: ReadonlyArray<TransactionReceipt["status"]>
  /** Its `contractAddress`, which some chains also set for calls. */
  readonly creates: string | null
  /** The payments and fees that ZKsync's base token has logged. Absent if there are none. */
  readonly payments?: ReadonlyArray<LoggedPayment>
  /** The gas and its price stay as the node sent them, since few monitors read them. */
  readonly gasUsed?: unknown
  readonly effectiveGasPrice?: unknown
  /** The logs as the node sent them. They are kept only on request, because they are large. */
  readonly logs?: unknown
  readonly logsBloom?: unknown
}

/** A receipt with the transaction and the block that it names. */
export interface PlacedReceipt extends TransactionReceipt {
  readonly hash: string
  readonly blockHash: string
  readonly blockNumber: number | null
}

const readStatus = (value: unknown): TransactionReceipt["status"] => {
  const status = typeof value === "boolean" ? Number(value) : optionalQuantity(value)
  if (status === null) return null
  return status === 0 ? "reverted" : "success"
}

const BASE_TOKEN = /^0x0{36}800a$/i
const TRANSFER = /^0xddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef$/i

const addressIn = (topic: unknown): string | null => optionalAddress(`0x${String(topic).slice(26)}`)

const readPayments = (logs: unknown): ReadonlyArray<LoggedPayment> =>
  (Array.isArray(logs) ? logs : []).flatMap((log) => {
    if (!BASE_TOKEN.test(log?.address) || !TRANSFER.test(log.topics?.[0])) return []
    const from = addressIn(log.topics[1])
    const to = addressIn(log.topics[2])
    const value = optionalInteger(log.data)
    return from === null || to === null || value === null ? [] : [{ from, to, value }]
  })

/** Reads a receipt, and keeps its logs only with `keepsLogs`. Throws `MalformedAnswer`. */
export const readReceipt = (answer: unknown, keepsLogs = false): PlacedReceipt => {
  const raw = readObject(answer, "a receipt")
  const status = readStatus(raw["status"])
  const address = optionalAddress(raw["contractAddress"])
  const payments = readPayments(raw["logs"])
  return {
    hash: readHash(raw["transactionHash"], "the transactionHash of a receipt"),
    blockHash: readHash(raw["blockHash"], "the blockHash of a receipt"),
    blockNumber: optionalQuantity(raw["blockNumber"]),
    status,
    ...(Array.isArray(raw["phaseStatuses"]) && { phases: raw["phaseStatuses"].map(readStatus) }),
    creates: status === "reverted" || address === ZERO_ADDRESS ? null : address,
    ...(payments.length > 0 && { payments }),
    gasUsed: raw["gasUsed"],
    effectiveGasPrice: raw["effectiveGasPrice"],
    ...(keepsLogs && { logs: raw["logs"], logsBloom: raw["logsBloom"] }),
  }
}

/** The receipt with the status of one call. That call has succeeded if its phase has, even if a later phase reverted. */
export const receiptOfCall = (receipt: TransactionReceipt, { phase }: Transaction): TransactionReceipt =>
  phase !== undefined && receipt.phases?.[phase.number] === "success" ? { ...receipt, status: "success" } : receipt

/** Whether a call of a reverted transaction may have taken effect, because the receipt does not say which phase failed. */
export const isOutcomeUnknown = ({ status, phases }: TransactionReceipt, { phase }: Transaction): boolean =>
  status === "reverted" && phase !== undefined && phase.number < phase.count - 1 && phases?.[phase.number] == null

/** Whether a transaction has reverted, but some of its calls may have taken effect. */
export const isPartlyReverted = (receipt: TransactionReceipt, calls: ReadonlyArray<Transaction>): boolean =>
  receipt.status === "reverted" &&
  calls.some((call) => receiptOfCall(receipt, call).status === "success" || isOutcomeUnknown(receipt, call))

/** The call for the receipt of one transaction. */
export const transactionReceipt = (hash: string) => ({ method: "eth_getTransactionReceipt", params: [hash] })

/** The call for all receipts of a block, by its number or hash. */
export const blockReceipts = (block: number | string) => ({
  method: "eth_getBlockReceipts",
  params: [typeof block === "number" ? toQuantity(block) : block],
})
