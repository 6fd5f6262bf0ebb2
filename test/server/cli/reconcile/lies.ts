/* Ways in which a node's `eth_getLogs` contradicts its receipts. Each names a transfer by its amount. */
import { pad, toHex } from "viem"
import type { NodeFault } from "../../../../server/devnet/simulated/fault.ts"
import { onLogs } from "../../../../server/devnet/simulated/faults/answers.ts"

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
