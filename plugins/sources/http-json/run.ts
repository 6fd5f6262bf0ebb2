import { Array as Arrays, Clock, Effect } from "effect"
import { type BlockTime, type Cursor, endOf, type SourceBatch, type SourceRun } from "../../../core/plugin/index.ts"
import { makeTryDecode } from "../../shared/unreadable.ts"
import { type Answer, readAnswer } from "./answer.ts"
import type { Settings } from "./config.ts"
import { makeEventReader } from "./events.ts"
import { Memory } from "./memory.ts"
import type { Selector } from "./selector.ts"
import type { AnswerTimes } from "./time.ts"

/** The comparisons or deleted records per batch, which keeps each to a few ms. */
const BATCH = 200

/** A failed poll is repeated after this time, if `every` is longer. */
const AFTER_FAILURE_MS = 60_000

const ignoredLink = ({ items, next }: Settings): string => {
  const first = items === undefined ? "set items and " : next === undefined ? "" : "remove next and "
  return `the service names a further page in a Link header, which is not read; in the network's config, ${first}set next_link to true to read it, or set next_link to false to ignore it`
}

/** Emits an answer as one primary. The secondary counts its comparisons. */
const emitAnswer = Effect.fnUntraced(function* (
  settings: Settings,
  run: SourceRun<Selector>,
  memory: Memory,
  answer: Answer,
  block: BlockTime,
) {
  const time = block.primary
  const { interests, version } = yield* run.interests
  const readers = interests.map((interest) => makeEventReader(interest, memory))
  let secondary = 0
  const nextCursor = (): Cursor => ({ primary: time, secondary: secondary++ })
  const emit = (upTo: Cursor, content: Partial<SourceBatch>) =>
    run.emit({ events: [], upTo, resume: [], interests: version, times: [block], ...content })
  const emitEvents = Effect.fnUntraced(function* (events: SourceBatch["events"]) {
    const records = memory.takeUnsaved()
    if (events.length + records.length > 0) yield* emit(nextCursor(), { events, records })
    yield* Effect.yieldNow
  })

  yield* run.head(endOf(time))
  for (const reader of readers) {
    if (answer.sample !== null) yield* emitEvents([reader.sample(answer.sample.json, nextCursor())])
    for (const elements of Arrays.chunksOf(answer.elements.byId.values(), BATCH))
      yield* emitEvents(elements.flatMap((element) => reader.element(element, nextCursor()) ?? []))
  }
  memory.expire(answer.failure === null ? time : null)
  for (const forget of Arrays.chunksOf(memory.takeObsolete(), BATCH)) yield* emit(nextCursor(), { forget })
  yield* emit(endOf(time), { decoding: readers.flatMap((reader) => reader.decoding()) })
  const warnings = Object.entries({
    id: answer.elements.warning,
    pages: answer.ignoresLink ? ignoredLink(settings) : null,
  })
  for (const interest of interests) {
    for (const [subject, problem] of warnings)
      yield* run.report?.({ interest, subject, level: "warning", problem }) ?? Effect.void
  }
})

/** Polls the service until interrupted. */
export const runPolls = Effect.fnUntraced(function* (settings: Settings, times: AnswerTimes, run: SourceRun<Selector>) {
  const memory = new Memory(run.resume.records, yield* makeTryDecode)
  let time = run.resume.cursor.primary
  times.add(time)
  let cache: Answer["pages"] = new Map()
  let reported: string | null = null

  const report = Effect.fnUntraced(function* (reason: string | null) {
    if (reason !== reported)
      yield* reason === null ? Effect.logInfo("the service answers again") : Effect.logWarning(`${reason}; retrying`)
    reported = reason
    yield* run.trouble(reason)
  })

  while (true) {
    const started = yield* Clock.currentTimeMillis
    const answer = yield* readAnswer(settings, cache, report)
    const { failure } = answer
    if (failure === null || answer.elements.byId.size > 0) {
      cache = answer.pages
      // The cursor must advance even if the clock was set back.
      time = Math.max(time + 1, yield* Clock.currentTimeMillis)
      times.add(time)
      yield* run.polled?.({ latest: time, confirmed: time, time, intervalMs: settings.everyMs }) ?? Effect.void
      yield* emitAnswer(settings, run, memory, answer, times.at(time))
    }
    yield* report(failure?.reason ?? null)
    const elapsed = Math.max(0, (yield* Clock.currentTimeMillis) - started)
    yield* Effect.sleep(
      failure?.waitMs === undefined
        ? settings.everyMs - elapsed
        : Math.max(failure.waitMs, Math.min(settings.everyMs, AFTER_FAILURE_MS)),
    )
  }
})
