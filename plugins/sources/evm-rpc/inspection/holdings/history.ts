/*
 * Reads what has happened to the tokens of an address, and which of that it has done itself. The difference matters
 * because any contract can log a transfer from or to any address, so a log alone proves nothing.
 *
 * `readHistory` searches the logs for the address's transfers and approvals, which are called movements. It also
 * follows clues, each of which names a transaction or some blocks to look at. Then `findOwnUse` reads receipts, which
 * show whether the address executed a movement. Whatever could not be read is noted in the result, and nothing fails.
 *
 * For example, a token has 1,000 movements, most of them spam. At most six receipts are read for it: those of the
 * largest outflow, approval and inflow, and of the three newest movements. For all tokens together, `findOwnUse` reads
 * at most 60 receipts after a search of the whole past, and 30 after a search of recent blocks.
 */
import { BigInt as BigInts, Effect, Predicate } from "effect"
import { toEventSelector } from "viem/utils"
import type { Clue } from "../../../../../core/plugin/index.ts"
import { logsInPieces } from "../../reading/logs/log-reads.ts"
import type { LogFilter } from "../../routing/log-filter.ts"
import type { Nodes } from "../../rpc/nodes.ts"
import { logsCoin } from "../../wire/coin-logs.ts"
import { type Log, transactionOf } from "../../wire/logs.ts"
import { addressTopic, TRANSFER_TOPIC, transferIn } from "../../wire/token-transfer.ts"
import { withRetries } from "../../reading/retry.ts"
import { executesTransactions, type Holder, isOwnCall, logsOwnCalls, OWN_CALLS, readReceiptLogs } from "./executed.ts"
import { searchPast, searchRecent } from "../../reading/logs/search-back.ts"
import { type Cohort, searchPastTogether } from "./shared-search.ts"

const APPROVAL_TOPIC = toEventSelector("Approval(address,address,uint256)")

/** The most blocks of a clue that are read: a minute of the fastest chains. */
const MAX_CLUE_BLOCKS = 300

/** The time that the clues may take, and the time that the other receipts may take. */
const READING_TIMEOUT = "20 seconds"

/** The most receipts that one inspection reads besides those of clues. */
const MAX_RECEIPTS = { past: 60, recent: 30 }

/** A transfer or an approval of an ERC-20 token, as its holder sees it. Any contract can log one. */
export interface Movement {
  readonly token: string
  readonly kind: "came" | "left" | "approved"
  readonly value: bigint
  /** The sender, the receiver or the spender. */
  readonly other: string
  readonly block: number
  readonly index: number
  readonly transaction: string | null
  /** Whether a receipt shows that the holder has executed it. */
  readonly isOwn: boolean
}

/** What a movement adds to the balance. */
export const gainOf = ({ kind, value }: Movement): bigint => (kind === "came" ? value : kind === "left" ? -value : 0n)

const movementIn = (log: Log, holder: string, isOwn: boolean): Movement | null => {
  if (logsCoin(log.address)) return null
  const [topic] = log.topics
  // An approval has the form of a transfer.
  const read = log.topics.length === 3 && (topic === TRANSFER_TOPIC || topic === APPROVAL_TOPIC) && transferIn(log)
  if (!read || read.value === 0n || (read.from === holder) === (read.to === holder)) return null
  if (topic === APPROVAL_TOPIC && read.from !== holder) return null
  const kind = topic === APPROVAL_TOPIC ? "approved" : read.to === holder ? "came" : "left"
  const { address: token, block, index } = log
  const other = kind === "came" ? read.from : read.to
  const transaction = transactionOf(log)?.hash ?? null
  return { token, kind, value: read.value, other, block, index, transaction, isOwn }
}

/**
 * The filters for a holder's transfers and approvals. With `wantsPayouts`, they cover outgoing transfers even if those
 * cannot be the holder's own.
 */
const filtersFor = (holder: Holder, wantsPayouts: boolean): ReadonlyArray<LogFilter> => {
  const own = [addressTopic(holder.address)]
  const executes = executesTransactions(holder)
  const outgoing = executes ? [TRANSFER_TOPIC, APPROVAL_TOPIC] : [TRANSFER_TOPIC]
  return [
    { address: null, topics: [[TRANSFER_TOPIC], null, own] },
    ...(executes || wantsPayouts ? [{ address: null, topics: [outgoing, own] }] : []),
  ]
}

/** The filters that cover the past of these addresses, whatever kinds of holder they are. */
const filtersForAll = (addresses: ReadonlyArray<string>): ReadonlyArray<LogFilter> =>
  addresses.length === 0
    ? []
    : [
        { address: null, topics: [[TRANSFER_TOPIC], null, addresses.map(addressTopic)] },
        { address: null, topics: [[TRANSFER_TOPIC, APPROVAL_TOPIC], addresses.map(addressTopic)] },
        { address: addresses, topics: [OWN_CALLS] },
      ]

const hashIn = ({ event }: Clue): string | null => {
  const transaction = event?.["transaction"]
  return Predicate.hasProperty(transaction, "hash") && typeof transaction.hash === "string" ? transaction.hash : null
}

/** The transactions of a token that are most likely the holder's own: the largest of each kind, which dust cannot bury, and the newest. */
const likeliestOwn = (movements: ReadonlyArray<Movement>): ReadonlyArray<string> => {
  const largestFirst = movements.toSorted((a, b) => BigInts.Order(b.value, a.value))
  const largest = ["left", "approved", "came"].flatMap((kind) => largestFirst.find((one) => one.kind === kind) ?? [])
  return [...new Set([...largest, ...movements.slice(0, 3)].flatMap(({ transaction }) => transaction ?? []))]
}

/** Which blocks to search: the whole past, or those from `first` on in at most `maxRanges` ranges. */
export type Extent = "past" | { readonly first: number; readonly maxRanges: number }

/** Searches the transfers and approvals of an address up to `head`, and follows the clues. It does not fail, but says what it lacks. */
export const readHistory = Effect.fnUntraced(function* (
  nodes: Nodes,
  holder: Holder,
  head: number,
  extent: Extent,
  clues: ReadonlyArray<Clue>,
  cohort?: Cohort,
) {
  const filters = filtersFor(holder, extent === "past")
  const searchedFor = logsOwnCalls(holder) ? [...filters, { address: [holder.address], topics: [OWN_CALLS] }] : filters
  const searched = yield* extent !== "past"
    ? searchRecent(nodes, searchedFor, [extent.first, head], extent.maxRanges)
    : cohort === undefined
      ? searchPast(nodes, searchedFor, head)
      : searchPastTogether(nodes, holder.address, searchedFor, cohort, filtersForAll)
  const ownCalls = new Set(searched.logs.filter((log) => isOwnCall(holder, log)).map((log) => transactionOf(log)?.hash))
  const lacks = { clues: false, receipts: false }
  const movements = new Map<string, Movement>()
  const add = (logs: ReadonlyArray<Log>, isOwn = false) => {
    for (const log of logs) {
      const key = `${log.block} ${log.index}`
      const movement = movementIn(log, holder.address, isOwn)
      if (movement !== null && !movements.get(key)?.isOwn) movements.set(key, movement)
    }
  }
  add(searched.logs)

  const asked = new Set<string>()
  const proven = new Set<string>()
  /** Reads a transaction's receipt, and returns whether the node had it. */
  const readReceipt = Effect.fnUntraced(function* (hash: string) {
    if (asked.has(hash)) return true
    asked.add(hash)
    const logs = yield* readReceiptLogs(withRetries(nodes), holder, hash)
    if (logs === null) return false
    // Nodes may number the logs of a receipt otherwise than those of a search.
    for (const [key, { transaction }] of movements) if (transaction === hash) movements.delete(key)
    add(logs.own, true)
    add(logs.all)
    for (const log of logs.own) if (movementIn(log, holder.address, true) !== null) proven.add(log.address)
    return true
  })

  /** Follows one clue, and returns whether it could be read. */
  const readClue = Effect.fnUntraced(function* (clue: Clue) {
    const hash = hashIn(clue)
    const { to } = clue
    if (hash !== null) return yield* readReceipt(hash)
    if (to > head) return false
    if (clue.from >= searched.from) return true
    const from = Math.max(clue.from, to - MAX_CLUE_BLOCKS + 1)
    const pieces = yield* nodes.use((node) => logsInPieces(node, from, to, filters, () => [], null), { from })
    for (const { logs } of pieces) add(logs)
    return true
  })
  const read = yield* Effect.forEach(
    clues.filter(({ holding }) => holding === undefined),
    (clue) => Effect.orElseSucceed(readClue(clue), () => false),
  ).pipe(Effect.timeoutOrElse({ duration: READING_TIMEOUT, orElse: () => Effect.succeed([false]) }))
  lacks.clues = read.includes(false)

  const byToken = () =>
    Map.groupBy(
      [...movements.values()].toSorted((a, b) => b.block - a.block || b.index - a.index),
      ({ token }) => token,
    )

  const failed = () => Effect.sync(() => void (lacks.receipts = true))

  /** Reads receipts to find out whether the holder has used these tokens itself. Earlier tokens are preferred. */
  const findOwnUse = Effect.fnUntraced(function* (tokens: ReadonlyArray<string>) {
    if (!executesTransactions(holder)) return
    const all = byToken()
    const candidates = tokens.flatMap((token) => {
      const own = all.get(token) ?? []
      const certain = own.filter(({ transaction }) => transaction !== null && ownCalls.has(transaction))
      const isCertain = certain.length > 0
      return likeliestOwn(isCertain ? certain : own).map((hash, i) => ({ token, hash, rank: isCertain ? i - 9 : i }))
    })
    const most = asked.size + MAX_RECEIPTS[extent === "past" ? "past" : "recent"]
    const check = Effect.fnUntraced(function* ({ token, hash }: (typeof candidates)[number]) {
      if (proven.has(token) || asked.size >= most) return
      // Many nodes have no receipts of old transactions, and asking again would not help.
      if (!(yield* readReceipt(hash)) && extent !== "past") yield* failed()
    }, Effect.catch(failed))
    yield* Effect.forEach(
      candidates.toSorted((a, b) => a.rank - b.rank),
      check,
      { concurrency: 4, discard: true },
    ).pipe(Effect.timeoutOrElse({ duration: READING_TIMEOUT, orElse: failed }))
  })

  return {
    /** The movements that are known so far, by token and newest first. */
    byToken,
    findOwnUse,
    /** How many of the newest blocks were searched; null if all that were wanted. */
    searchedBlocks:
      searched.from <= (extent === "past" ? 0 : extent.first) ? null : Math.max(0, head - searched.from + 1),
    /** Whether a failure has left a part of the blocks unsearched, so that the next inspection must search them again. */
    isUnsearched: () => searched.hasFailed || lacks.receipts,
    hasUnreadClues: () => lacks.clues || (lacks.receipts && extent !== "past"),
  }
})
