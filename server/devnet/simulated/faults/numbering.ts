import type { NodeFault } from "../fault.ts"
import { hex } from "../methods.ts"
import { logsByTransaction } from "../transactions.ts"
import { onObjects } from "./answers.ts"

const renumbered = (indexOf: (index: number, log: Readonly<Record<string, unknown>>) => number) =>
  onObjects((object) =>
    "logIndex" in object ? { ...object, logIndex: hex(indexOf(Number(object["logIndex"]), object)) } : object,
  )

/**
 * A node that starts `logIndex` at 0 in each transaction.
 * Response: The logs are renumbered across the block.
 */
export const indexPerTransaction = (): NodeFault => ({
  name: "index-per-transaction",
  says: "starts logIndex at 0 in each transaction",
  answer: (call, view, answer) =>
    renumbered((index, { blockHash, transactionIndex }) => {
      const block = view.chain.byHash(String(blockHash))
      const own = block && logsByTransaction(block).get(Number(transactionIndex))
      return Math.max(0, own?.indexOf(index) ?? 0)
    })(call, view, answer),
})

/**
 * The default shift of `logIndex` for the logs of system transactions. It is more than a simulated block has logs, so
 * that the shift can be undone.
 */
const SYSTEM_LOGS = 1000

/** The index in the block, whether or not `countsSystemLogs()` shifted it. */
export const indexInBlock = (index: number): number => index % SYSTEM_LOGS

/**
 * A node whose `logIndex` also counts `count` logs of system transactions.
 * Response: Logs are identified by transaction and content.
 */
export const countsSystemLogs = (count = SYSTEM_LOGS): NodeFault => ({
  name: "counts-system-logs",
  says: `counts ${count} logs of system transactions in logIndex`,
  answer: renumbered((index) => index + count),
})
