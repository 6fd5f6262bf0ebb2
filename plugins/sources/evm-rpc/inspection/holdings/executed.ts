import { Effect } from "effect"
import { toEventSelector } from "viem/utils"
import type { Nodes } from "../../rpc/nodes.ts"
import { hasTrait, STANDARDS, standardsOf } from "../../standards/index.ts"
import { type Log, readLogs } from "../../wire/logs.ts"
import { transactionReceipt } from "../../wire/receipt.ts"
import { addressTopic } from "../../wire/token-transfer.ts"
import { optionalAddress, readObject } from "../../wire/values.ts"

/* Tells what an address has done itself from what others have done to it. */

/** An address whose holdings are wanted. */
export interface Holder {
  /** The address, in lower case. */
  readonly address: string
  readonly kinds: ReadonlyArray<string>
}

/** Whether an address executes transactions of its owners. A vault, a bridge or an escrow does not. */
export const executesTransactions = (holder: Holder): boolean => hasTrait(holder, "executes")

/** Whether an address logs one of `OWN_CALLS` for each transaction that it executes. */
export const logsOwnCalls = (holder: Holder): boolean =>
  standardsOf(holder).some(({ ownCalls }) => ownCalls !== undefined)

/** The events that a Safe or a timelock logs after a call that it has made. Only its own logs count. */
export const OWN_CALLS: ReadonlyArray<string> = Object.values(STANDARDS)
  .flatMap(({ ownCalls = [] }) => ownCalls)
  .map((signature) => toEventSelector(signature))

export const isOwnCall = (holder: Holder, { address, topics }: Log): boolean =>
  address === holder.address && OWN_CALLS.includes(topics[0] ?? "")

/** The entry points of ERC-4337, versions 0.6 to 0.8. */
const ENTRY_POINTS = new Set([
  "0x5ff137d4b0fdcd49dca30c7cf57e578a026d2789",
  "0x0000000071727de22e5e9d8baf0edac6f37da032",
  "0x4337084d9e255ff0702461cf8895ce9e3b5ff108",
])
const OPERATION = toEventSelector("UserOperationEvent(bytes32,address,address,uint256,bool,uint256,uint256)")

const endsOperation = ({ address, topics }: Log) => ENTRY_POINTS.has(address) && topics[0] === OPERATION

/** The logs of a relayed transaction that may come from the holder's own calls. The relayer can log more afterwards. */
const relayedLogs = (holder: Holder, logs: ReadonlyArray<Log>): ReadonlyArray<Log> => {
  const own = addressTopic(holder.address)
  const last = logs.findLastIndex((log) => (endsOperation(log) ? log.topics[2] === own : isOwnCall(holder, log)))
  // A bundle also holds the operations of strangers.
  const first = logs.findLastIndex((log, i) => i < last && endsOperation(log) && log.topics[2] !== own)
  return logs.slice(first + 1, last + 1)
}

export interface ReceiptLogs {
  readonly all: ReadonlyArray<Log>
  /** The logs that the holder has caused by executing the transaction. */
  readonly own: ReadonlyArray<Log>
}

/** Reads the logs of a transaction. Gives null if the node has no receipt: it may be behind, or a fork may have undone it. */
export const readReceiptLogs = (nodes: Nodes, holder: Holder, hash: string) =>
  nodes.use(({ client }) =>
    Effect.flatMap(client.call(transactionReceipt(hash)), (answer) =>
      client.read((): ReceiptLogs | null => {
        if (answer === null) return null
        const { logs, from, to } = readObject(answer, "a receipt")
        const all = readLogs(logs, 0, Infinity).logs
        const isDirect = [from, hasTrait(holder, "actsWhenCalled") && to].map(optionalAddress).includes(holder.address)
        return { all, own: isDirect ? all : relayedLogs(holder, all) }
      }),
    ),
  )
