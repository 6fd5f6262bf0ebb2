import { Effect } from "effect"
import { type Fields, type FieldValue, formatCount, SHOWN, UNREAD } from "../../../../../core/plugin/index.ts"
import { ENCODED } from "../../routing/log-events.ts"
import type { LogFilter } from "../../routing/log-filter.ts"
import type { LogListMatcher, Selection } from "../../routing/log-lists.ts"
import type { Unread } from "../../selectors/reads/request.ts"
import { encodedOf, type Log } from "../../wire/logs.ts"
import type { Chain } from "../chain.ts"
import { byBlock, contractOf, type Draft, fieldAt, placeholderOf } from "./draft.ts"
import { contentOf, transactionLogs, type WantedLogs } from "./transaction-logs.ts"

/** The most logs that one list of an event can have. */
const MAX_LOGS = 1000

/**
 * The most logs that all lists of one monitor's events in a transaction show together. An airdrop to 200 receivers
 * fits.
 */
const MAX_REPEATED = 50_000

/** A long log counts once more for this much data. */
const BYTES_PER_LOG = 256

/** A list of one event. `addresses` is null for all. */
interface BoundList {
  readonly matcher: LogListMatcher
  readonly addresses: ReadonlySet<string> | null
  /** A key that is equal for lists that select the same logs. */
  readonly key: string
}

interface Bound {
  readonly draft: Draft
  readonly hash: string
  /** The content of the event's own log; null for a call. */
  readonly own: string | null
  readonly lists: ReadonlyArray<BoundList>
  /** The field `logs`. */
  readonly values: Record<string, FieldValue>
}

/**
 * Fills in the addresses of an event's lists of logs. It leaves out the lists that stay null: the event has no
 * transaction, or lacks the field that names the address.
 */
const bind = (draft: Draft): ReadonlyArray<Bound> => {
  const hash = fieldAt(draft, "transaction.hash") as string | null
  const values: Bound["values"] = Object.create(null)
  draft.fields["logs"] = values
  const lists = draft.interest.logs!.flatMap((matcher) => {
    const { name, addresses: resolve } = matcher.list
    const addresses = resolve?.((path) => placeholderOf(draft, path)) ?? null
    if (hash !== null && (resolve === null || addresses !== null))
      return [{ matcher, addresses, key: [draft.interest.id, name, ...(addresses ?? [])].join(" ") }]
    values[name] = null
    return []
  })
  const encoded = fieldAt(draft, ENCODED) as string | null
  const own = encoded === null ? null : contentOf(contractOf(draft)!, encoded)
  return hash === null || lists.length === 0 ? [] : [{ draft, hash, own, lists, values }]
}

const filterOf = ({ matcher, addresses }: BoundList): LogFilter => {
  const topics = matcher.list.events.map(({ topic0 }) => topic0)
  return { address: addresses && [...addresses], topics: topics.every((one) => one !== null) ? [topics] : [] }
}

const wantedOf = ([hash, bound]: readonly [string, ReadonlyArray<Bound>]): WantedLogs => ({
  hash,
  known: bound.flatMap(({ own }) => own ?? []),
  filters: Array.from(new Map(bound.flatMap(({ lists }) => lists).map((list) => [list.key, list])).values(), filterOf),
})

/** The logs of a list without the event's own, in order, or why there is none. */
const listOf = (parts: ReadonlyArray<Selection>, own: Log | undefined): ReadonlyArray<[Log, Fields]> | string => {
  const selections: Array<ReadonlyMap<Log, Fields>> = []
  for (const part of parts) {
    if ("problem" in part) return part.problem
    selections.push(part)
  }
  const size = selections.reduce((sum, one) => sum + one.size - Number(own !== undefined && one.has(own)), 0)
  if (size > MAX_LOGS)
    return `the transaction has ${formatCount(size)} such logs, but the limit is ${formatCount(MAX_LOGS)}; name fewer addresses or events`
  const entries = selections.flatMap((one) => [...one]).filter(([log]) => log !== own)
  return entries.toSorted(([a], [b]) => a.index - b.index)
}

const weightOf = ({ data }: Log): number => 1 + Math.floor((data.length - 2) / 2 / BYTES_PER_LOG)

/** Sets the lists of the events of one transaction. The indexes of its logs have no gap. */
const fill = (bound: ReadonlyArray<Bound>, logs: ReadonlyArray<Log>): void => {
  const byAddress = Map.groupBy(logs, ({ address }) => address)
  const contents = logs.map((log) => contentOf(log.address, encodedOf(log)))
  const byContent = Map.groupBy(logs, (_, i) => contents[i]!)
  // By contract, because each event may name another set of them.
  const selections = new Map<string, Selection>()
  for (const { draft, own, lists, values } of bound) {
    const at = (fieldAt(draft, "log.index") as number) - (logs[0]?.index ?? 0)
    const ownLog = own === null ? undefined : contents[at] === own ? logs[at] : byContent.get(own)![0]
    for (const { matcher, addresses } of lists) {
      const { name, isOptional } = matcher.list
      const parts = Array.from(addresses ?? [null], (address) => {
        const key = `${draft.interest.id} ${name} ${address}`
        return selections.getOrInsertComputed(key, () =>
          matcher.select(address === null ? logs : (byAddress.get(address) ?? [])),
        )
      })
      const list = listOf(parts, ownLog)
      if (typeof list === "string" && isOptional) values[name] = null
      else if (typeof list === "string") draft.fields[UNREAD] = `logs.${name}: ${list}`
      else {
        values[name] = list.map(([, fields]) => fields)
        draft.logsWeight += list.reduce((sum, [log]) => sum + weightOf(log), 0)
      }
    }
  }
}

/**
 * Limits how many logs one monitor's matches show of a transaction. Each match repeats them, so their total grows with
 * the square of its size. Once the earlier events have reached the limit, the later ones show no lists. The count
 * depends on where a batch begins and on what `mayMatch` knows, so it must not decide a match. `drafts` are those that
 * can still match, in order.
 */
export const limitRepeatedLogs = (drafts: Iterable<Draft>): void => {
  const totals = new Map<string, number>()
  for (const draft of drafts) {
    if (draft.logsWeight === 0) continue
    const key = `${draft.interest.id} ${fieldAt(draft, "transaction.hash") as string}`
    const total = totals.get(key) ?? 0
    totals.set(key, total + draft.logsWeight)
    if (total >= MAX_REPEATED) draft.fields[SHOWN] = { logs: Object.create(null) }
  }
}

/** Sets `logs` in events, which are in order. A list that cannot be read stays undefined. */
export const addLogs = (chain: Chain, drafts: ReadonlyArray<Draft>) => {
  const readBlock = Effect.fnUntraced(function* (ofBlock: ReadonlyArray<Draft>) {
    const failed = new Map<Draft, Unread>()
    const byHash = Map.groupBy(ofBlock.flatMap(bind), ({ hash }) => hash)
    if (byHash.size === 0) return failed
    const { found, failure } = yield* transactionLogs(chain.nodes, ofBlock[0]!.block, Array.from(byHash, wantedOf))
    for (const [hash, bound] of byHash) {
      const logs = found.get(hash)
      if (logs !== undefined) fill(bound, logs)
      else
        for (const { draft } of bound)
          failed.set(draft, { isGone: false, isTemporary: true, exceedsLimits: false, reason: failure!.reason })
    }
    return failed
  })
  return Effect.asVoid(
    chain.window.forEach("logs", byBlock(drafts), (ofBlock) => chain.retrying("logs", ofBlock, readBlock)),
  )
}
