/* What a transaction or block holds, if a selector selects nothing in it. */
import { Effect, Stream } from "effect"
import {
  formatDuration,
  type Interest,
  type JsonObject,
  type Source,
  type SourceError,
} from "../../../../../core/plugin/index.ts"
import { readSelector, type Selector, type Watched } from "../../selectors/selector.ts"
import type { Interval } from "../../selectors/state.ts"
import type { Header } from "../../wire/header.ts"
import type { Log } from "../../wire/logs.ts"
import type { Transaction } from "../../wire/transactions.ts"
import { logMiss, nameOfLog } from "./logs.ts"
import { actionOf, callMiss, paymentMiss } from "./transactions.ts"
import { address, counted, few, type Members, type Miss } from "./words.ts"

/** The transactions and logs that `explain` looks at: those of one transaction, or of a whole block. */
export interface Contents {
  readonly header: Header
  /** The hash of the one transaction; null for a block. */
  readonly only: string | null
  readonly isReverted: boolean
  readonly transactions: ReadonlyArray<Transaction>
  readonly logs: ReadonlyArray<Log>
}

/** The functions of the source with which `explain` reads blocks. */
export interface Reader extends Pick<Source<Selector>, "scan"> {
  readonly timestampOf: (block: number) => Effect.Effect<number | null, SourceError>
}

const MAX_MISSES = 3

const TRACE_TIMEOUT = "20 seconds"

const missesOf = (watched: Watched, { logs, transactions }: Contents, members: Members): ReadonlyArray<Miss | null> => {
  switch (watched.kind) {
    case "event":
      return logs.map((log) => logMiss(watched, log, members))
    case "call":
      return transactions.map((transaction) => callMiss(watched, transaction, members))
    case "transaction":
    case "native_transfer":
      return transactions.map((transaction) => paymentMiss(watched, transaction, members))
    default:
      return []
  }
}

/** Scans with a selector that also sees what contracts do, and says what that finds. */
const innerMiss = Effect.fnUntraced(function* (
  { scan }: Reader,
  { id, selector, lists }: Interest<Selector>,
  { header: { number }, only, isReverted, transactions }: Contents,
) {
  if (selector.kind !== "call" && selector.kind !== "transaction" && selector.kind !== "native_transfer") return null
  if (isReverted || transactions.length === 0) return null
  const finds = (wider: Selector) =>
    scan({
      from: number,
      to: number,
      interests: { version: 1, interests: [{ id, selector: wider, ...(lists && { lists }) }] },
    }).pipe(
      Stream.runCollect,
      Effect.timeout(TRACE_TIMEOUT),
      Effect.map((batches) => {
        const events = batches.flatMap((batch) => batch.events)
        const isOwn = (event: (typeof events)[number]) =>
          only === null || (event.fields()["transaction"] as JsonObject | null)?.["hash"] === only
        return events.some(isOwn) || (batches.some(({ skipped = [] }) => skipped.length > 0) ? null : false)
      }),
      Effect.catchCause(() => Effect.succeed(null)),
    )
  // Reads do not decide what a selector sees, and a function must not run for it.
  const { reads: _reads, ...plain } = selector
  const what = selector.kind === "native_transfer" ? "transfer" : "call"
  if (selector.depth !== "any") {
    const found = yield* finds({ ...plain, depth: "any" })
    const text = `A contract makes this ${what} inside the transaction, and the selector sees only transactions themselves. Set "depth": "any".`
    if (found === true) return { distance: 0, text }
    if (found === null && selector.kind !== "transaction")
      return {
        distance: 9,
        text: `No node served a trace, so an inner ${what} is not ruled out; that needs "depth": "any".`,
      }
  }
  if (plain.kind !== "call" || plain.delegate === true) return null
  const text = `The function is reached by a delegate call, as behind a proxy. Watch the proxy, or set "depth": "any" and "delegate": true.`
  return (yield* finds({ ...plain, depth: "any", delegate: true })) === true ? { distance: 0, text } : null
})

const betweenSamples = Effect.fnUntraced(function* (
  { timestampOf }: Reader,
  { unit, length }: Interval,
  header: Header,
) {
  const { number, timestamp } = header
  const noMembers = "A sample is due here, but `each` has no members."
  if (unit === "blocks") {
    const last = number - (number % length)
    if (last === number) return noMembers
    return `The block is between two samples: the monitor reads every ${length} blocks, here at ${last} and ${last + length}. A change that is undone in between is not seen; lower \`every\` for that.`
  }
  const before = number === 0 ? null : yield* timestampOf(number - 1)
  if (timestamp === null || before === null) return "The monitor takes samples by time, which the node does not tell."
  if (Math.floor(before / length) < Math.floor(timestamp / length)) return noMembers
  const [every, next] = [length, length - (timestamp % length)].map((seconds) => formatDuration(seconds * 1000))
  return `The block is between two samples: the monitor reads every ${every}, next in the first block that is at least ${next} later. A change that is undone in between is not seen; lower \`every\` for that.`
})

const overview = ({ only, transactions, logs }: Contents): string => {
  const kinds = [...new Set(logs.map((log) => `${nameOfLog(log)} from ${address(log.address)}`))]
  const emitted = `${counted(logs.length, "log")}${logs.length === 0 ? "" : `: ${few(kinds, "and")}`}`
  return only === null
    ? `The block has ${counted(new Set(transactions.map(({ hash }) => hash)).size, "transaction")} and ${emitted}.`
    : `The transaction ${few(transactions.map(actionOf), "and")}, and has ${emitted}.`
}

/** Describes for `explain` what came nearest to matching the selector, and then gives an overview of the contents. */
export const describeContents = Effect.fnUntraced(function* (
  reader: Reader,
  interest: Interest<Selector>,
  contents: Contents,
) {
  const watched = readSelector(interest.selector) as Watched
  if (watched.kind === "state") return [yield* betweenSamples(reader, watched.every, contents.header)]
  const lists = "lists" in watched ? (watched.lists ?? []) : []
  const members = { lists, views: interest.lists, block: contents.header.number }
  const misses = [yield* innerMiss(reader, interest, contents), ...missesOf(watched, contents, members)]
  const nearest = misses.filter((miss) => miss !== null).toSorted((a, b) => a.distance - b.distance)
  const reverted =
    watched.kind === "event"
      ? "The transaction reverted, so it emitted nothing. A `call` selector also sees calls that fail."
      : "The transaction reverted, so no transfer or inner call of it took effect."
  return [
    ...(contents.isReverted && (watched.kind !== "transaction" || watched.depth === "any") ? [reverted] : []),
    ...[...new Set(nearest.map(({ text }) => text))].slice(0, MAX_MISSES),
    overview(contents),
  ]
})
