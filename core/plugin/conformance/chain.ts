/* What chains do, and a plain stream does not: primaries without a block, clocks that go back, and forks. */
import { Effect, Stream } from "effect"
import type { BlockTime } from "../../model/block-time.ts"
import { type Cursor, endOf, formatCursor, isAfter, startOf } from "../../model/cursor.ts"
import { broken, check, type ConformanceCheck, type ConformanceEnvironment, must } from "./check.ts"
import { checkTimeUnit, sameEvents } from "./feed.ts"
import {
  fresh,
  type Prepare,
  type Prepared,
  type Range,
  ranEvents,
  record,
  type Recorded,
  scanned,
  storedUpTo,
} from "./run.ts"

/** At least two primaries with events that were just added to the chain. A run ends its batch at the last. */
export interface Growth extends Range {
  /** Replaces all of them but the first with a longer branch. */
  readonly fork: Effect.Effect<void>
}

/** How many primaries without events are tried as the end of a scan. */
const GAPS = 4

/** How many primaries are asked for their time. */
const TIMES = 200

const primariesOf = ({ from, to }: Range, most: number): ReadonlyArray<number> =>
  Array.from({ length: Math.min(to - from + 1, most) }, (_, i) => from + i)

export const gapCheck = (environment: ConformanceEnvironment, prepare: Prepare, range: Range): ConformanceCheck =>
  check(
    "can stop and begin at primaries without a block",
    environment,
    Effect.gen(function* () {
      const prepared = yield* prepare
      const whole = yield* scanned(prepared, range)
      const batches = yield* Stream.runCollect(prepared.source.scan({ ...range, interests: prepared.set }))
      const known = new Set([
        ...whole.map(({ cursor }) => cursor.primary),
        ...batches.flatMap(({ resume }) => resume.map(({ primary }) => primary)),
      ])
      const inner = primariesOf({ from: range.from + 1, to: range.to - 1 }, known.size + GAPS)
      for (const gap of inner.filter((primary) => !known.has(primary)).slice(0, GAPS)) {
        const pieces = yield* Effect.forEach(
          [
            { from: range.from, to: gap - 1 },
            { from: gap, to: gap },
            { from: gap + 1, to: range.to },
          ],
          (piece) => scanned(prepared, piece),
        )
        yield* sameEvents(`a scan of the whole and scans that are cut at ${gap} differ`, whole, pieces.flat())
        const after = endOf(gap)
        const end = endOf(range.to)
        const ran = yield* record(prepared.source, prepared.set, { ...fresh(after), until: end })
        const events = yield* ranEvents(ran, after, end, prepared.shapes)
        yield* sameEvents(`a scan and a run that begin after ${gap} differ`, pieces[2]!, events)
      }
    }),
  )

export const timeCheck = (environment: ConformanceEnvironment, prepare: Prepare, range: Range): ConformanceCheck =>
  check(
    "tells the time of every primary, and times never go back",
    environment,
    Effect.gen(function* () {
      const { source, set } = yield* prepare
      if (source.blockAt === undefined)
        return yield* broken("the plugin sets blockTimes, but its source has no blockAt")
      const blocks = new Map<number, BlockTime>()
      let latest = -Infinity
      for (const primary of primariesOf(range, TIMES)) {
        const block = yield* source.blockAt(primary)
        yield* must(block.primary === primary, `blockAt(${primary}) answers with the primary ${block.primary}`)
        yield* must((block.time ?? latest) >= latest, `the time of ${primary} is before that of an earlier primary`)
        latest = block.time ?? latest
        blocks.set(primary, block)
      }
      yield* checkTimeUnit([...blocks.values()])
      const batches = yield* Stream.runCollect(source.scan({ ...range, interests: set }))
      for (const { primary, hash, time } of batches.flatMap(({ times }) => times ?? [])) {
        const block = blocks.get(primary) ?? { hash, time }
        yield* must(block.hash === hash && block.time === time, `a batch's times and blockAt differ at ${primary}`)
      }
      const timed = batches.flatMap(({ events }) => events).filter(({ time }) => time !== null)
      const early = timed.find(({ time }, i) => i > 0 && time! < timed[i - 1]!.time!)
      if (early !== undefined)
        return yield* broken(`the time of the event at ${formatCursor(early.cursor)} is before that of an earlier one`)
    }),
  )

/** Checks where a run reported the fork, and that the next run emits the new branch. */
const followsFork = Effect.fnUntraced(function* (
  prepared: Prepared,
  { from, to }: Range,
  before: Recorded,
  reported: Cursor | null,
) {
  if (reported === null) return yield* broken("run completed, and reported no fork")
  yield* must(
    !isAfter(reported, endOf(from)),
    `the fork is after ${from}, but is reported at ${formatCursor(reported)}`,
  )
  const { source, set, shapes } = prepared
  const after = isAfter(reported, startOf(from)) ? reported : startOf(from)
  const ran = yield* record(source, set, { ...storedUpTo(before, startOf(from), after), until: endOf(to) })
  const expected = (yield* scanned(prepared, { from, to })).filter(({ cursor }) => isAfter(cursor, after))
  const events = yield* ranEvents(ran, after, endOf(to), shapes)
  yield* sameEvents("a scan of the new branch and a run after the fork differ", expected, events)
})

export const forkChecks = (
  environment: ConformanceEnvironment,
  prepare: Prepare,
  grow: Effect.Effect<Growth>,
): ReadonlyArray<ConformanceCheck> => [
  check(
    "reports a fork while it runs, and then follows the new branch",
    environment,
    Effect.gen(function* () {
      const grown = yield* grow
      const { source, set } = yield* prepare
      const ran = yield* record(source, set, { ...fresh(startOf(grown.from)), until: endOf(grown.to) }, grown.fork)
      yield* followsFork(yield* prepare, grown, ran, ran.invalidatedFrom)
    }),
  ),
  check(
    "reports a fork that happened while it was stopped, before it emits anything",
    environment,
    Effect.gen(function* () {
      const grown = yield* grow
      const start = startOf(grown.from)
      const end = endOf(grown.to)
      const { source, set } = yield* prepare
      const ran = yield* record(source, set, { ...fresh(start), until: end })
      yield* grown.fork
      const resumed = { ...storedUpTo(ran, start, end), until: end }
      const { invalidatedFrom } = yield* record((yield* prepare).source, set, resumed, Effect.void)
      yield* followsFork(yield* prepare, grown, ran, invalidatedFrom)
    }),
  ),
]
