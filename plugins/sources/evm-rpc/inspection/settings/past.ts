/* Reads from a contract's recent logs which of its events are ordinary traffic, and who changes its settings. */
import { Effect, Predicate, Result } from "effect"
import { keccak256, toHex } from "viem/utils"
import type { Nodes } from "../../rpc/nodes.ts"
import { type Log, transactionOf } from "../../wire/logs.ts"
import { optionalAddress } from "../../wire/values.ts"
import type { Contract } from "../contract.ts"
import { searchRecent } from "../../reading/logs/search-back.ts"
import { withRetries } from "../../reading/retry.ts"
import { likenessOf } from "./rule.ts"

/** What the past has shown. A watch remembers each item for a time, so that a quiet day does not change its monitors. */
export interface SettingsPast {
  /** The names of the events that look like settings but are ordinary traffic, each with when that was last seen, in ms. */
  readonly traffic: Readonly<Record<string, number>>
  /** The accounts that alone have caused a rare event of a setting, in lower case, in the order in which they were found. */
  readonly administrators: ReadonlyArray<string>
}

const KEEPS_TRAFFIC_MS = 7 * 86_400_000
const MAX_ADMINISTRATORS = 6

/** How many transactions are asked for their senders: the newest of each event, and of all events together. */
const SAMPLED = { ofBusyEvent: 6, ofRareEvent: 2, inAll: 48 }

/** An event is traffic if this many strangers have sent its sampled transactions. */
const CROWD = 4

/**
 * The numbers of transactions from which an event is traffic. One that clearly names a setting needs more evidence,
 * because a deployment sets many things at once: 40 caps within an hour are no traffic, but 40 within a day are.
 */
const TRANSACTIONS = { ofCrowd: 12, ofHabit: 30, ofAny: 100 }

/** An event is a habit if several strangers cause it, or if it comes in this many stretches of this many blocks. */
const HABIT = { stretches: 6, blocks: 300 }

interface Sent {
  readonly from: string | null
  readonly to: string | null
}

/**
 * Asks who sent some transactions. Those that the nodes do not tell are left out. That hides no setting, but ordinary
 * traffic may be reported as one until the next inspection.
 */
const readSenders = (nodes: Nodes, hashes: ReadonlyArray<string>): Effect.Effect<ReadonlyMap<string, Sent>> =>
  withRetries(nodes)
    .use(({ client }) => client.batch(hashes.map((hash) => ({ method: "eth_getTransactionByHash", params: [hash] }))))
    .pipe(
      Effect.timeout("10 seconds"),
      Effect.tapError(({ message }) =>
        Effect.logWarning(
          `the senders of recent transactions were not read, so traffic may be taken for settings: ${message}`,
        ),
      ),
      Effect.orElseSucceed(() => []),
      Effect.map(
        (answers) =>
          new Map(
            answers.flatMap((answer, i) => {
              const sent = Result.getOrNull(answer)
              if (!Predicate.isObject(sent)) return []
              return [[hashes[i]!, { from: optionalAddress(sent["from"]), to: optionalAddress(sent["to"]) }] as const]
            }),
          ),
      ),
    )

/** The hashes of the transactions of some logs, the newest first. */
const transactionsOf = (logs: ReadonlyArray<Log>): ReadonlyArray<string> => [
  ...new Set(logs.toSorted((a, b) => b.block - a.block).flatMap((log) => transactionOf(log)?.hash ?? [])),
]

/**
 * Searches one range of a contract's newest logs. If the nodes do not serve it, the result is what was known before.
 *
 * @param controllers the addresses with power over it, in lower case. What they send or execute is no stranger's act
 */
export const readSettingsPast = Effect.fnUntraced(function* (
  nodes: Nodes,
  { address, facts }: Contract,
  controllers: ReadonlySet<string>,
  { head, now, before }: { readonly head: number; readonly now: number; readonly before: SettingsPast },
): Effect.fn.Return<SettingsPast> {
  const events = new Map(
    facts.abi.flatMap(({ item, signature }) =>
      item.type === "event" && likenessOf(item) !== "traffic" ? [[keccak256(toHex(signature)) as string, item]] : [],
    ),
  )
  if (events.size === 0) return before
  const filter = { address: [address.toLowerCase()], topics: [[...events.keys()]] }
  const { logs } = yield* searchRecent(nodes, [filter], [0, head], 1)
  const seen = [...Map.groupBy(logs, ({ topics }) => events.get(topics[0]?.toLowerCase() ?? ""))]
    .flatMap(([event, own]) => (event === undefined ? [] : [{ event, own, hashes: transactionsOf(own) }]))
    .map((one) => {
      const isClear = likenessOf(one.event) === "clear"
      const count = one.hashes.length >= CROWD ? SAMPLED.ofBusyEvent : isClear ? SAMPLED.ofRareEvent : 0
      return { ...one, isClear, sampled: one.hashes.slice(0, count) }
    })
    .toSorted((a, b) => b.hashes.length - a.hashes.length)
  const asked = [...new Set(seen.flatMap(({ sampled }) => sampled))].slice(0, SAMPLED.inAll)
  const senders = asked.length === 0 ? new Map<string, Sent>() : yield* readSenders(nodes, asked)

  const traffic = Object.entries(before.traffic).filter(([, seenAt]) => now - seenAt < KEEPS_TRAFFIC_MS)
  const active = new Set<string>()
  for (const { event, own, hashes, isClear, sampled } of seen) {
    const strangers = new Set(
      sampled
        .flatMap((hash) => senders.get(hash) ?? [])
        .flatMap(({ from, to }) => (from === null || controllers.has(from) || controllers.has(to ?? "") ? [] : [from])),
    )
    const isCrowd = strangers.size >= CROWD
    const stretches = new Set(own.map(({ block }) => Math.floor(block / HABIT.blocks)))
    const isHabit = strangers.size > 1 || stretches.size >= HABIT.stretches
    const isTraffic = isClear
      ? hashes.length >= (isCrowd ? TRANSACTIONS.ofCrowd : isHabit ? TRANSACTIONS.ofHabit : TRANSACTIONS.ofAny)
      : isCrowd || hashes.length >= TRANSACTIONS.ofHabit
    if (isTraffic) traffic.push([event.name, now])
    else if (isClear && strangers.size === 1 && hashes.length < TRANSACTIONS.ofCrowd) active.add([...strangers][0]!)
  }
  const all = [...new Set([...before.administrators, ...active])]
  const displaced = new Set(
    all.filter((one) => !active.has(one)).slice(0, Math.max(0, all.length - MAX_ADMINISTRATORS)),
  )
  const administrators = all.filter((one) => !displaced.has(one)).slice(0, MAX_ADMINISTRATORS)
  return { traffic: Object.fromEntries(traffic), administrators }
})
