import { MalformedAnswer, optionalQuantity, readObject } from "./values.ts"

type RawReceipt = Readonly<Record<string, unknown>>

/** The gas that the earlier transactions of the block have used, or null if the receipt does not tell. */
const gasBefore = (receipt: RawReceipt): number | null => {
  const total = optionalQuantity(receipt["cumulativeGasUsed"])
  const own = optionalQuantity(receipt["gasUsed"])
  return total === null || own === null ? null : total - own
}

const logIndexOf = (log: unknown): number | null => optionalQuantity(readObject(log, "a log")["logIndex"])

/**
 * Throws `MalformedAnswer` if a block's list of receipts skips a transaction together with its logs, as when transaction 0
 * with log 0 is followed by transaction 2 with log 2.
 *
 * One of the two gaps proves nothing: some chains list transactions that never ran, and some number logs with gaps. A
 * transaction that used no gas may be missing, because some chains hide their system transactions.
 */
export const checkNoneOmitted = (receipts: ReadonlyArray<RawReceipt>): void => {
  let nextTransaction = 0
  let nextLog = 0
  let gasSoFar: number | null = 0
  /** The first transaction that was skipped since the last log. */
  let skipped: number | null = null
  for (const receipt of receipts) {
    const transaction = optionalQuantity(receipt["transactionIndex"])
    if (transaction === null) return
    const skipsNoGas = gasSoFar !== null && gasBefore(receipt) === gasSoFar
    if (transaction > nextTransaction && !skipsNoGas) skipped ??= nextTransaction
    nextTransaction = transaction + 1
    gasSoFar = optionalQuantity(receipt["cumulativeGasUsed"])

    const { logs } = receipt
    if (!Array.isArray(logs) || logs.length === 0) continue
    const first = logIndexOf(logs[0])
    if (first === null) return
    if (skipped !== null && first > nextLog) {
      throw new MalformedAnswer(
        `the receipts of a block lack transaction ${skipped} and its logs; if this lasts, add another node to urls`,
      )
    }
    nextLog = (logIndexOf(logs.at(-1)) ?? Infinity) + 1
    skipped = null
  }
}
