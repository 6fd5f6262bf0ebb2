/* The logs with which some chains record payments of their own coin, in the form of a token's `Transfer`. */
import type { Log } from "./logs.ts"
import type { LoggedPayment } from "./receipt.ts"
import { TRANSFER_TOPIC, transferIn } from "./token-transfer.ts"

/**
 * The emitter of the logs of EIP-7708. They cover each payment between two accounts by a transaction, a call, a creation
 * or a self-destruct, but neither fees nor validators' withdrawals.
 */
export const SYSTEM_ADDRESS = "0xfffffffffffffffffffffffffffffffffffffffe"

/** The emitter of such logs on the ZK Stack, where they also cover fees and their refunds. */
export const ZK_BASE_TOKEN = "0x000000000000000000000000000000000000800a"

/** Whether the `Transfer` logs of an address, given in lower case, are payments of coin. No chain has a token there. */
export const logsCoin = (address: string): boolean => address === SYSTEM_ADDRESS || address === ZK_BASE_TOKEN

/** The payments that EIP-7708 has recorded among the logs of a transaction. */
export const systemPayments = (logs: ReadonlyArray<Log>): ReadonlyArray<LoggedPayment> =>
  logs.flatMap((log) =>
    log.address === SYSTEM_ADDRESS && log.topics[0]?.toLowerCase() === TRANSFER_TOPIC ? (transferIn(log) ?? []) : [],
  )
