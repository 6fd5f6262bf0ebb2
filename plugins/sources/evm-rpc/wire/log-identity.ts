import { hash } from "node:crypto"
import { Predicate } from "effect"
import type { JsonObject } from "../../../../core/plugin/index.ts"
import { compareLogs, type Log, transactionOf } from "./logs.ts"

/** Identifies a log across nodes. Its index cannot, because only some nodes count system transactions. */
export interface LogIdentity {
  /** A digest of the block hash, address, topics and data. */
  readonly content: string
  readonly transaction: string | null
  readonly index: number
}

export const identityOf = (log: Log): LogIdentity => ({
  content: hash("sha256", `${log.blockHash}${log.address}${log.topics.join()} ${log.data}`.toLowerCase(), "base64"),
  transaction: transactionOf(log)?.hash ?? null,
  index: log.index,
})

const mayShareTransaction = (a: LogIdentity, b: LogIdentity): boolean =>
  a.transaction === b.transaction || a.transaction === null || b.transaction === null

/** Finds each log among the `known` ones. Equal logs are paired one to one, those with the same index first. */
export const pairLogs = (
  known: ReadonlyArray<LogIdentity>,
  logs: ReadonlyArray<Log>,
): ReadonlyMap<Log, LogIdentity> => {
  const unpaired = Map.groupBy(known, ({ content }) => content)
  const identities = logs.map(identityOf)
  const pairs = new Map<Log, LogIdentity>()
  for (const anyIndex of [false, true])
    for (const [i, log] of logs.entries()) {
      if (pairs.has(log)) continue
      const own = identities[i]!
      const equal = unpaired.get(own.content) ?? []
      const at = equal.findIndex((other) => (anyIndex || other.index === own.index) && mayShareTransaction(own, other))
      if (at !== -1) pairs.set(log, equal.splice(at, 1)[0]!)
    }
  return pairs
}

/** The logs that are not among the `known` ones. */
export const newLogs = (known: ReadonlyArray<LogIdentity>, logs: ReadonlyArray<Log>): ReadonlyArray<Log> => {
  if (known.length === 0) return logs
  const pairs = pairLogs(known, logs)
  return logs.filter((log) => !pairs.has(log))
}

/** Joins two answers about the same blocks, each log once. A block keeps the numbering of one answer if that has all its logs. */
export const joinLogs = (logs: ReadonlyArray<Log>, others: ReadonlyArray<Log>): ReadonlyArray<Log> => {
  if (others.length === 0) return logs
  const byBlock = Map.groupBy(logs, ({ block }) => block)
  for (const [block, other] of Map.groupBy(others, ({ block }) => block)) {
    const own = byBlock.get(block) ?? []
    const added = newLogs(own.map(identityOf), other)
    if (added.length > 0) byBlock.set(block, own.length + added.length === other.length ? other : [...own, ...added])
  }
  return [...byBlock.values()].flat().toSorted(compareLogs)
}

const hashIn = (value: unknown): unknown => (Predicate.hasProperty(value, "hash") ? value.hash : null)

/** The JSON of an event without what depends on the node that answered it. */
export const fingerprint = ({
  kind,
  block,
  transaction,
  address,
  signature,
  args,
  from,
  to,
  value,
  key,
}: JsonObject): string =>
  JSON.stringify([kind, hashIn(block), hashIn(transaction), address, signature, args, from, to, value, key])
