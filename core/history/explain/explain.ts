import { Effect, Predicate } from "effect"
import { counted } from "../../base/format.ts"
import { scanPrimary } from "../backtest/scan.ts"
import { defang } from "../../base/defang.ts"
import { Conflict, type Refused } from "../../definitions/error.ts"
import { awaitSlice } from "../feed/time-slices.ts"
import type { Messages } from "../../flow/message/messages.ts"
import type { JsonObject } from "../../model/fields.ts"
import { gateFieldsOf, type Match } from "../../model/sink-event.ts"
import { covers } from "../../model/ranges.ts"
import { type ActiveMonitor, interestOf } from "../../flow/pipeline/interest-versions.ts"
import { type SourceError, SourceUnavailable } from "../../plugin/contract/error.ts"
import type { Absent, CanonicalSubject, Subject } from "../../plugin/contract/locate.ts"
import type { Interest, Source, SourceBatch, SourceHead } from "../../plugin/contract/source.ts"
import type { StorageError } from "../../storage/error.ts"
import { Storage, type StoredMatch } from "../../storage/storage.ts"
import { type Evaluated, evaluate, explainEvent, isMiss } from "./event.ts"
import { type Explanation, type Finding, reasonText, refuse, sentences } from "./explanation.ts"
import { explainSilence } from "./gates.ts"
import { type Explained, type History, readHistory } from "./history.ts"
import { explainStored } from "./matched.ts"
import { explainPruned } from "./set-aside.ts"

export type ExplainError = Refused | Conflict | StorageError | SourceError

/** The most events that are explained for one block. Those whose predicate is false are left out first. */
const MAX_EVENTS = 200

/** How many of the last retractions are searched for an orphaned transaction. */
const MAX_RETRACTED = 1000

const eventOf = ({ payload }: StoredMatch): JsonObject => (JSON.parse(payload) as Match).event

type Place = Omit<CanonicalSubject, "hash"> & { readonly hash: string | null }

const locate = Effect.fnUntraced(function* (
  source: Source<unknown>,
  subject: Subject,
  interest: Interest<unknown>,
  head: SourceHead | null,
): Effect.fn.Return<Place | Absent, Refused | SourceError> {
  if ("block" in subject && head !== null && subject.block > head.latest)
    return yield* refuse("block", `block ${subject.block} is not on the chain yet; the newest is ${head.latest}`)
  if (source.locate === undefined) {
    if ("transaction" in subject)
      return yield* refuse("transaction", "the network's source cannot find transactions; give a block instead")
    return { _tag: "Found", primary: subject.block, hash: null, includes: () => true, contents: Effect.succeed([]) }
  }
  const located = yield* source.locate(subject, interest)
  if (located._tag !== "Malformed") return located
  const written = "transaction" in subject ? subject.transaction : ""
  return yield* refuse("transaction", `is ${JSON.stringify(defang(written, 80))}; expected ${located.expected}`)
})

/** Explains a block or transaction in which the monitor's selector selects nothing. */
const explainNothing = Effect.fnUntraced(function* (
  place: Place,
  subject: Subject,
  batches: ReadonlyArray<SourceBatch>,
  undecodable: ReadonlyArray<string>,
) {
  const contents = yield* place.contents.pipe(
    Effect.catch(({ reason }) => Effect.succeed([`What it holds cannot be read: ${reasonText(reason)}.`])),
  )
  const problems = batches.flatMap(({ decoding = [] }) => decoding.flatMap(({ problem }) => problem ?? []))
  // These concern the whole block, and a source that locates says more about them.
  const [problem] = place.hash === null ? [...undecodable, ...problems] : []
  const what = "block" in subject ? `block ${place.primary}` : `this transaction, which is in block ${place.primary}`
  const text = sentences(
    `The selector selects nothing in ${what}.`,
    problem !== undefined && `An event does not decode: ${reasonText(problem)}.`,
    ...contents,
  )
  return { verdict: "NOT_SELECTED", text } satisfies Finding
})

const explainEvents = Effect.fnUntraced(function* (
  monitor: Explained,
  history: History,
  events: ReadonlyArray<Evaluated>,
) {
  const stored = new Set(history.matches.map(({ id }) => id))
  const isDull = (one: Evaluated) => Number(isMiss(one) && !stored.has(one.id))
  const ranked = events.toSorted((a, b) => isDull(a) - isDull(b))
  const shown = new Set(ranked.slice(0, MAX_EVENTS))
  const findings: Array<Finding> = []
  for (const one of events.filter((each) => shown.has(each))) {
    yield* awaitSlice
    findings.push({ ...(yield* explainEvent(monitor, history, one)), event: one.event })
  }
  const rest = ranked.slice(MAX_EVENTS)
  if (rest.length === 0) return findings
  const { verdict } = yield* explainEvent(monitor, history, rest[0]!)
  const misses = rest.filter(isMiss).length
  const text = `${counted(rest.length, "more event is", "more events are")} not shown; the predicate is false for ${misses} of them. Ask about one transaction.`
  return [...findings, { verdict, text }]
})

const explainPlace = Effect.fnUntraced(function* (
  monitor: Explained,
  place: Place,
  { source, subject, interest, head }: Reading,
): Effect.fn.Return<ReadonlyArray<Finding>, ExplainError, Storage> {
  const { network } = monitor.definition
  const { primary } = place
  const start = (yield* (yield* Storage).pipeline(network))?.start ?? null
  const batches = yield* scanPrimary(source, network, primary, interest, start === null ? {} : { start })
  const anchor = batches.flatMap(({ resume }) => resume).find((one) => one.primary === primary)
  if (place.hash !== null && anchor !== undefined && anchor.hash !== place.hash)
    return yield* new Conflict({ reason: `a reorg replaced block ${primary} while it was read; ask again` })
  const history = yield* readHistory(monitor, primary, head)

  const all: Array<Evaluated | string | null> = []
  for (const event of batches.flatMap(({ events }) => events)) {
    yield* awaitSlice
    all.push(evaluate(monitor, event))
  }
  const selected = all.filter((one) => one !== null && typeof one !== "string")
  const events = selected.filter(({ event }) => place.includes(event))
  const ids = new Set(events.map(({ id }) => id))
  const others = history.matches.filter((match) => !ids.has(match.id) && place.includes(eventOf(match)))
  const findings: Array<Finding> = [
    ...(yield* explainEvents(monitor, history, events)),
    ...(yield* Effect.forEach(others.slice(0, MAX_EVENTS), (match) =>
      explainStored(monitor, match, history.mayLack.deliveries),
    )),
    ...(yield* explainPruned(
      monitor,
      history,
      primary,
      selected.map(({ id }) => id),
    )).slice(0, MAX_EVENTS),
  ]

  const [unreadable] = batches.flatMap(({ skipped = [] }) => skipped)
  if (unreadable !== undefined) {
    const { skipped } = history
    const problem = `block ${primary} cannot be read now: ${reasonText(unreadable.reason)}`
    if (findings.length === 0 && skipped === null) return yield* new SourceUnavailable({ reason: problem })
    const text =
      skipped === null
        ? `Events may be missing here, because ${problem}.`
        : sentences(`Nothing was selected, because ${skipped.reason}.`, "It cannot be read now either.", skipped.advice)
    return [...findings, { verdict: "NOT_SELECTED", text }]
  }
  const undecodable = all.filter(Predicate.isString)
  if (events.length > 0 || others.some(({ isRetracted }) => !isRetracted)) {
    const count = batches.reduce((total, batch) => total + (batch.undecodable ?? 0), undecodable.length)
    if (count === 0 || "transaction" in subject) return findings
    const text = `${count} more ${count === 1 ? "event does" : "events do"} not decode as the selector describes.`
    return [...findings, { verdict: "NOT_SELECTED", text }]
  }
  const silence = "block" in subject ? yield* explainSilence(monitor, history, primary) : null
  if (silence !== null) return [silence, ...findings]
  return [yield* explainNothing(place, subject, batches, undecodable), ...findings]
})

interface Reading {
  readonly source: Source<unknown>
  readonly subject: Subject
  readonly interest: Interest<unknown>
  readonly head: SourceHead | null
}

/** Explains the retracted matches that a transaction had in other blocks. */
const explainOrphans = Effect.fnUntraced(function* (monitor: Explained, place: Place | Absent) {
  const { id, network } = monitor.definition
  const storage = yield* Storage
  const { earlierDeliveries } = yield* storage.prunedHistory(network, id)
  // A reminder that is no update only repeats the event of its alert.
  const retracted = (yield* storage.lastRetracted(network, id, MAX_RETRACTED)).filter(({ payload }) => {
    const { alert } = gateFieldsOf(payload)
    return alert?.reminder === undefined || alert.update === true
  })
  const orphans = retracted.filter(
    (match) => (place._tag === "Absent" || match.cursor.primary !== place.primary) && place.includes(eventOf(match)),
  )
  return yield* Effect.forEach(orphans.slice(0, MAX_EVENTS).toReversed(), (match) =>
    explainStored(monitor, match, covers(earlierDeliveries, match.cursor.primary)),
  )
})

/** Reads a transaction or block as the monitor's network would, and compares the result with what is stored. */
export const explain = Effect.fnUntraced(function* (
  monitor: Explained & Pick<ActiveMonitor, "selector">,
  subject: Subject,
  source: Source<unknown>,
  messages: Messages,
): Effect.fn.Return<ReadonlyArray<Explanation>, ExplainError, Storage> {
  // Without `mayMatch`, the source also emits the events for which the predicate is false.
  const interest = interestOf({ compiled: monitor.compiled, selector: monitor.selector })
  const head = source.head === undefined ? null : yield* source.head
  const place = yield* locate(source, subject, interest, head)
  const orphans = "transaction" in subject ? yield* explainOrphans(monitor, place) : []
  const wasSeen = orphans.length > 0 && "The network did see it, in a block that was taken back."
  const findings: ReadonlyArray<Finding> =
    place._tag === "Absent"
      ? [{ verdict: "NOT_SELECTED", text: sentences(place.reason, wasSeen) }, ...orphans]
      : [...(yield* explainPlace(monitor, place, { source, subject, interest, head })), ...orphans]
  // The monitor's own sentence is written for its matches.
  const { message: _, ...plain } = monitor.definition
  return yield* Effect.forEach(
    findings,
    Effect.fnUntraced(function* ({ verdict, text, event = null, matchId = null, deliveries = [] }) {
      const match = event && { id: matchId ?? "", monitor: plain.id, network: plain.network, event }
      const summary = match && (yield* messages.of([match], { monitor: plain })).text
      return { verdict, text, event, summary, matchId, deliveries }
    }),
  )
})
