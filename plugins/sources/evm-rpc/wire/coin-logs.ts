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

/** Runs the transactions of ZKsync, and collects their fees. */
export const BOOTLOADER = "0x0000000000000000000000000000000000008001"

/** Arc has EIP-7708. This token logs the payments that are made through it once more, and no trace shows them. */
export const ARC_TOKEN = "0x3600000000000000000000000000000000000000"

/** Arc's coin has 18 decimals, and its token contract shows the same funds with 6. */
export const WEI_PER_ARC_UNIT = 10n ** 12n

/** The token contract of Polygon's coin. */
export const POLYGON_TOKEN = "0x0000000000000000000000000000000000001010"

/** Whether the `Transfer` logs of an address, given in lower case, are payments of coin. No chain has a token there. */
export const logsCoin = (address: string): boolean => address === SYSTEM_ADDRESS || address === ZK_BASE_TOKEN

/** The payments that EIP-7708 has recorded among the logs of a transaction. */
export const systemPayments = (logs: ReadonlyArray<Log>): ReadonlyArray<LoggedPayment> =>
  logs.flatMap((log) =>
    log.address === SYSTEM_ADDRESS && log.topics[0]?.toLowerCase() === TRANSFER_TOPIC ? (transferIn(log) ?? []) : [],
  )
