/* Ways in which a node's logs, receipts and traces contradict each other. A lie names a transfer by its amount. */
import { pad, toHex } from "viem"
import { bloomOf } from "../../../../server/devnet/simulated/bloom.ts"
import type { NodeFault } from "../../../../server/devnet/simulated/fault.ts"
import { onLogs, onObjects } from "../../../../server/devnet/simulated/faults/answers.ts"
import { lacksMethod } from "../../../../server/devnet/simulated/faults/transport.ts"

type RawLog = Readonly<Record<string, unknown>>

/** Gives the logs that a node answers in place of a true one. */
export type Lie = (log: RawLog) => ReadonlyArray<RawLog>

const about =
  (amount: number, lie: Lie): Lie =>
  (log) =>
    Number(log["data"]) === amount ? lie(log) : [log]

/** Adds a transfer under a further index, to the same transaction unless `changes` say otherwise. */
export const invents = (beside: number, amount: number, changes: RawLog = {}): Lie =>
  about(beside, (log) => [
    log,
    { ...log, data: pad(toHex(amount)), logIndex: toHex(Number(log["logIndex"]) + 50), ...changes },
  ])

export const repeats = (amount: number): Lie => invents(amount, amount)

export const alters = (amount: number, shown: number): Lie =>
  about(amount, (log) => [{ ...log, data: pad(toHex(shown)) }])

export const lies = (...all: ReadonlyArray<Lie>): NodeFault => ({
  name: "lies",
  says: "returns logs that its receipts lack",
  answer: onLogs((logs) => all.reduce((shown, lie) => shown.flatMap(lie), logs)),
})

export const NO_RECEIPTS = ["eth_getTransactionReceipt", "eth_getBlockReceipts"].map(lacksMethod)

/** Gives each receipt a bloom of its own, as real nodes do. */
export const RECEIPT_BLOOMS: NodeFault = {
  name: "receipt-blooms",
  says: "fills the blooms of receipts",
  answer: onObjects(({ logs, ...rest }) =>
    Array.isArray(logs)
      ? { ...rest, logs, logsBloom: bloomOf(logs.flatMap(({ address, topics }) => [address, ...topics])) }
      : rest,
  ),
}

export const cutsReceipts = (cut: (logs: Array<unknown>) => Array<unknown>): NodeFault => ({
  name: "cut-receipts",
  says: "leaves logs out of receipts",
  answer: onObjects((one) => (Array.isArray(one["logs"]) ? { ...one, logs: cut(one["logs"]) } : one)),
})

export const ALTERED_TRACES: NodeFault = {
  name: "altered-traces",
  says: "shows a call of 700 as one of 7,000",
  answer: onObjects((one) => (one["value"] === "0x2bc" ? { ...one, value: "0x1b58" } : one)),
}
