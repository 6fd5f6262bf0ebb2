/*
 * Saves what a backtest sees as a monitor test, which can then run without a node.
 *
 * For example, a backtest selects 300 transfers, of which 2 pass the predicate. The test gets those 2, and the first 50
 * of the others (`MAX_MISSES`), each with its time. The recorder then plays the test, and writes each result into it as
 * the expectation. If that gives another number of matches than the chain did, no test is saved, because it would
 * describe something that did not happen.
 *
 * A test that would exceed a limit ends early, and the result says in which block and why.
 */
import { Effect, Predicate, Record, Result } from "effect"
import { counted } from "../../base/format.ts"
import { readSelector } from "../../definitions/compile/monitor.ts"
import { someValue } from "../../flow/lists/view.ts"
import { messageProblemOf } from "../../flow/message/messages.ts"
import { compareCursors, type Cursor, endOf } from "../../model/cursor.ts"
import { eventRenderer } from "../../model/event-json.ts"
import { type Fields, hasDeparted, type JsonObject } from "../../model/fields.ts"
import { normalValue } from "../../model/lists.ts"
import { EntryKeys, type MonitorTest, type TestEntry } from "../../model/monitor-test.ts"
import { problemsText } from "../../model/problem.ts"
import type { Match } from "../../model/sink-event.ts"
import type { SourceBatch, SourceEvent } from "../../plugin/contract/source.ts"
import type { SavedTest } from "../backtest/items.ts"
import type { Recorder } from "../backtest/run.ts"
import { evaluate, isMiss } from "../explain/event.ts"
import { awaitSlice } from "../feed/time-slices.ts"
import { explainedOf } from "./judge.ts"
import { openPlayer } from "./play.ts"
import { timelineOf } from "./steps.ts"
import { type TestSubject, subjectOf } from "./subject.ts"

/** The most events of a saved test, and the most primaries in it in which time alone caused a match. */
const MAX_ENTRIES = 500
/** The most characters that the events of a saved test may have as JSON. */
const MAX_LENGTH = 4 * 2 ** 20
/** The most events that are saved although they change nothing, because the predicate is false for them. */
const MAX_MISSES = 50
/** The longest list that is saved whole. Of a longer one, only the values that occur in the events are saved. */
const SHORT_LIST = 100

const TOO_LONG = `a saved test has at most ${MAX_ENTRIES} events and ${MAX_LENGTH / 2 ** 20} MiB`

interface Seen {
  readonly cursor: Cursor
  readonly time: number | null
  /** The event, or null for the end of a primary in which time alone caused a match. */
  readonly event: JsonObject | null
}

const atOf = (ms: number): string => (ms % 1000 === 0 ? `${ms / 1000}s` : `${ms}ms`)

const textsIn = (json: unknown): ReadonlyArray<string> =>
  Predicate.isObjectKeyword(json) ? Object.values(json).flatMap(textsIn) : [normalValue(String(json))]

const listsOf = (
  { active, plugin }: Omit<TestSubject, "shape">,
  seen: ReadonlyArray<Seen>,
): Pick<MonitorTest, "lists"> => {
  const { lists } = active.compiled
  if (lists === undefined) return {}
  const texts = [...new Set(seen.flatMap(({ event }) => textsIn(event)))].flatMap((text) => [
    text,
    plugin.address.parse(text) ?? text,
  ])
  const saved = Array.from(
    Map.groupBy(lists.uses, ({ list }) => list),
    ([id, uses]) => {
      const list = lists.get(uses[0]!)
      if (list.count <= SHORT_LIST || uses.some(({ path }) => path === "gate.keys")) return [id, [...list.members()]]
      const values = new Set<string>()
      const keep = (index: number) => list.isMember(index) && Boolean(values.add(list.values.at(index)))
      for (const { encode } of uses) for (const text of texts) someValue(list, text, encode, keep)
      return [id, [...values]]
    },
  )
  return { lists: Object.fromEntries(saved) }
}

/** Plays a test, and makes it expect what happens. */
const withExpectations = Effect.fnUntraced(function* (monitor: Omit<TestSubject, "shape">, test: MonitorTest) {
  const subject = yield* subjectOf({ ...monitor, locate: (problems) => problems }, test.lists)
  const timeline = yield* timelineOf(subject, test)
  const { play } = yield* openPlayer(subject, timeline)
  const events: Array<TestEntry> = []
  let matches = 0
  for (const step of timeline.steps) {
    yield* awaitSlice
    const outcomes = yield* play(step)
    for (const outcome of outcomes) matches += outcome.matches.length
    const message = outcomes[0]?.message
    // Only a test that is cut inside a block can end with an entry that both resolves and fires.
    if (outcomes.some((other) => other.message.status !== message!.status)) {
      events.push(step.entry)
      break
    }
    events.push({
      at: step.entry.at!,
      expect: message?.status ?? "none",
      ...(message && { message: message.text }),
      ...step.entry,
    })
  }
  const failure = messageProblemOf(subject.definition)
  if (failure !== null) return yield* Effect.fail([{ path: "", message: failure }])
  return { test: { ...test, events }, matches }
}, Effect.scoped)

export const makeRecorder = (monitor: Omit<TestSubject, "shape">): Recorder => {
  const { definition, plugin, active } = monitor
  const { shape } = Result.getOrThrow(readSelector(plugin, definition.selector))
  const seen: Array<Seen> = []
  /** The keys of the gate whose next miss may resolve an alert. */
  const firing = new Set<string>()
  const counts = { misses: 0, length: 0, matches: 0, timers: 0 }
  let end: { readonly cursor: Cursor; readonly reason: string } | null = null

  const endAt = (cursor: Cursor, reason: string) => {
    if (end === null || compareCursors(cursor, end.cursor) < 0) end = { cursor, reason }
  }

  /** Renders the fields that an event has as JSON. An event that was ruled out lacks its details. */
  const jsonOf = (fields: Fields): JsonObject => {
    const types = Record.filter(shape.fields.fields, (_, name) => fields[name] !== undefined)
    return eventRenderer({ ...shape, fields: { kind: "record", fields: types } })(
      Record.map(types, (_, name) => fields[name]!),
    )
  }

  const keep = (source: SourceEvent) => {
    const { cursor, time } = source
    const event = Result.getOrNull(Result.try(() => jsonOf(source.fields())))
    if (event === null) return
    counts.length += JSON.stringify(event).length
    if (seen.length - counts.timers < MAX_ENTRIES && counts.length <= MAX_LENGTH) seen.push({ cursor, time, event })
    else endAt(cursor, TOO_LONG)
  }

  const onEvent = (source: SourceEvent) => {
    const evaluated = evaluate(explainedOf(monitor), source)
    if (evaluated === null || typeof evaluated === "string") return
    const [observation] = evaluated.report.observations
    const [failure] = evaluated.report.failures
    if (failure !== undefined) return endAt(source.cursor, "the monitor fails on an event there")
    if (hasDeparted(evaluated.fields))
      return observation && endAt(source.cursor, "a member leaves there, which a test cannot express")
    if (observation?.signal === "fire") firing.add(observation.key)
    if (!isMiss(evaluated) || (observation && firing.delete(observation.key)) || counts.misses++ < MAX_MISSES)
      keep(source)
  }

  const isOwn = ({ interests }: SourceEvent): boolean => interests.includes(definition.id)

  const isTimed = ({ alert }: Match): boolean =>
    alert?.status === "firing" &&
    (active.compiled.gate!.gate.type === "absence" || (alert.reminder !== undefined && !alert.update))

  return {
    onBatch: Effect.fnUntraced(function* ({ events, ruledOut = [] }: SourceBatch) {
      for (const event of events.filter(isOwn)) {
        if (end !== null) return
        onEvent(event)
        yield* awaitSlice
      }
      for (const event of ruledOut.filter(isOwn)) if (counts.misses++ < MAX_MISSES) keep(event)
    }),

    onMatch: (match) => {
      counts.matches++
      const cursor = endOf(match.cursor.primary)
      const last = seen.at(-1)
      if (!isTimed(match) || (last?.event === null && last.cursor.primary === cursor.primary)) return
      if (counts.timers === MAX_ENTRIES) return endAt(cursor, TOO_LONG)
      counts.timers++
      seen.push({ cursor, time: match.time, event: null })
    },

    finish: Effect.fnUntraced(function* ({ from, to, toTime }, startTime): Effect.fn.Return<SavedTest> {
      const isAbsence = definition.gate?.type === "absence"
      const kept = [...seen, ...(isAbsence ? [{ cursor: endOf(to), time: toTime, event: null }] : [])]
        .filter(({ cursor }) => end === null || compareCursors(cursor, end.cursor) < 0)
        .toSorted((a, b) => compareCursors(a.cursor, b.cursor))
      const problem = end && `it ends in block ${end.cursor.primary}, because ${end.reason}`
      if (kept.length === 0) return { test: null, problem: problem ?? "the selector selected nothing in these blocks" }
      const start = startTime ?? kept[0]!.time ?? 0
      let offset = 0
      const events = kept.map(({ time, event }) => {
        offset = Math.max(offset, (time ?? start) - start)
        const keys = Object.keys(event ?? {})
        const isNested =
          event !== null && (keys.length === 0 || keys.some((key) => Object.hasOwn(EntryKeys.fields, key)))
        return { at: atOf(offset), ...(isNested ? { event } : event) }
      })
      const played = yield* Effect.result(
        withExpectations(monitor, {
          name: `${definition.id} in blocks ${from} to ${end?.cursor.primary ?? to}`,
          monitor: definition.id,
          start: new Date(start).toISOString(),
          ...(isAbsence && { sparse: true }),
          ...listsOf(monitor, kept),
          events,
        }),
      )
      if (Result.isFailure(played)) return { test: null, problem: `it would not pass: ${problemsText(played.failure)}` }
      const { test, matches } = played.success
      if (end !== null || matches === counts.matches) return { test, problem }
      return {
        test: null,
        problem: `its events give ${counted(matches, "match", "matches")} in a test, but gave ${counts.matches} on the chain`,
      }
    }),
  }
}
