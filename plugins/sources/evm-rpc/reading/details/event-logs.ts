import { Effect } from "effect"
import { type Fields, type FieldValue, formatCount, UNREAD } from "../../../../../core/plugin/index.ts"
import { ENCODED } from "../../routing/log-events.ts"
import type { LogFilter } from "../../routing/log-filter.ts"
import type { LogListMatcher, Selection } from "../../routing/log-lists.ts"
import type { Unread } from "../../selectors/reads/request.ts"
import { encodedOf, type Log } from "../../wire/logs.ts"
import type { Chain } from "../chain.ts"
import { byBlock, contractOf, type Draft, fieldAt, placeholderOf } from "./draft.ts"
import { contentOf, transactionLogs, type WantedLogs } from "./transaction-logs.ts"

const BLOCKS_AT_ONCE = 8

/** Of one list. Each event of a transaction repeats them in its match. */
const MAX_LOGS = 1000

/** A list of one event. `addresses` is null for all. */
interface BoundList {
  readonly matcher: LogListMatcher
  readonly addresses: ReadonlySet<string> | null
  /** Equal for lists that select the same logs. */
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

/** Leaves out the lists that stay null: the event has no transaction, or lacks the field that names the address. */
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

/** The list without the event's own log, or why there is none. */
const listOf = (selection: Selection, own: Log | undefined): ReadonlyArray<Fields> | string => {
  if ("problem" in selection) return selection.problem
  const size = selection.size - Number(own !== undefined && selection.has(own))
  if (size > MAX_LOGS)
    return `the transaction has ${formatCount(size)} such logs, but ${formatCount(MAX_LOGS)} is the limit; name fewer addresses or events`
  return [...selection].flatMap(([log, fields]) => (log === own ? [] : [fields]))
}

/** Sets the lists of the events of one transaction, which are in order. */
const fill = (bound: ReadonlyArray<Bound>, logs: ReadonlyArray<Log>): void => {
  const selections = new Map<string, Selection>()
  const byContent = Map.groupBy(logs, (log) => contentOf(log.address, encodedOf(log)))
  for (const { draft, own, lists, values } of bound) {
    const equal = own === null ? [] : byContent.get(own)!
    const index = fieldAt(draft, "log.index")
    const ownLog = equal.find((log) => log.index === index) ?? equal[0]
    for (const { matcher, addresses, key } of lists) {
      if (!selections.has(key)) selections.set(key, matcher.select(logs, addresses))
      const list = listOf(selections.get(key)!, ownLog)
      if (typeof list === "string") draft.fields[UNREAD] = `logs.${matcher.list.name}: ${list}`
      else values[matcher.list.name] = list
    }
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
  return Effect.forEach(byBlock(drafts), (ofBlock) => chain.retrying("logs", ofBlock, readBlock), {
    concurrency: BLOCKS_AT_ONCE,
    discard: true,
  })
}
