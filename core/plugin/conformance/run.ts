import { Deferred, Effect, Fiber, Latch, type Scope, Stream } from "effect"
import { compareCursors, type Cursor, endOf, formatCursor, isAfter, startOf } from "../../model/cursor.ts"
import { broken, describe, interruptPromptly, must } from "./check.ts"
import { eventsOf, see, type Shapes } from "./feed.ts"
import type { Egress } from "../egress.ts"
import type { Secrets } from "../secrets.ts"
import type { InterestSet, LateBatch, Resume, Source, SourceBatch } from "../contract/source.ts"

/** The `depth` that the checks give a run: how many primaries can be rolled back. */
const DEPTH = 1024

/** A range of primaries. Both ends are included. */
export interface Range {
  readonly from: number
  readonly to: number
}

/** A source, with the interests to run it for. */
export interface Prepared {
  readonly source: Source<unknown>
  readonly set: InterestSet<unknown>
  readonly shapes: Shapes
}

/** Builds a new source. */
export type Prepare = Effect.Effect<Prepared, unknown, Scope.Scope | Egress | Secrets>

/** Scans a range, and returns its events. */
export const scanned = Effect.fnUntraced(function* ({ source, set, shapes }: Prepared, { from, to }: Range) {
  const batches = yield* Stream.runCollect(source.scan({ from, to, interests: set }))
  const events = yield* eventsOf(batches, startOf(from), shapes)
  const reached = batches.at(-1)?.upTo ?? startOf(from)
  yield* must(compareCursors(reached, endOf(to)) === 0, `scan to ${to} ends at ${formatCursor(reached)}`)
  yield* must(
    batches.every(({ interests }) => interests === set.version),
    "scan names another version of the interests than it was given",
  )
  return events
})

/** What a run emitted. */
export interface Recorded {
  readonly batches: ReadonlyArray<SourceBatch>
  readonly late: ReadonlyArray<LateBatch>
  /** Where it reported a fork. */
  readonly invalidatedFrom: Cursor | null
}

/** The state that a run inherits from earlier runs. */
export interface Resumed extends Pick<Resume, "anchors" | "records" | "start"> {
  readonly after: Cursor
}

/** The state of a network that starts at a cursor. */
export const fresh = (after: Cursor): Resumed => ({ after, anchors: [], records: [], start: after })

/** What the runtime has stored of a run up to a cursor. */
export const storedUpTo = ({ batches }: Recorded, start: Cursor, after: Cursor): Resumed => ({
  after,
  start,
  anchors: batches
    .flatMap(({ resume }) => resume)
    .filter(({ primary }) => primary <= after.primary)
    .toSorted((a, b) => b.primary - a.primary),
  records: batches.flatMap(({ records }) => records ?? []).filter(({ cursor }) => !isAfter(cursor, after)),
})

/**
 * Runs a source from `after` until it has emitted everything up to `until`, or its first event, then interrupts it. The fake pipeline is
 * slow and rejects concurrent calls of `emit`. Each read of the interests returns a new version.
 *
 * @param fork runs at `until` instead, and the source must then report a fork
 */
export const record = Effect.fnUntraced(function* <Selector>(
  source: Source<Selector>,
  set: InterestSet<Selector>,
  range: Resumed & { readonly until: Cursor | "an event" },
  fork?: Effect.Effect<void>,
) {
  const batches: Array<SourceBatch> = []
  const late: Array<LateBatch> = []
  const done = yield* Deferred.make<void, ReturnType<typeof broken>>()
  const { until } = range
  const goal = until === "an event" ? until : `all up to ${formatCursor(until)}`
  let version = 0
  let busy = false
  let invalidatedFrom: Cursor | null = null
  const wrong = (reason: string) => Deferred.fail(done, broken(reason))
  const isPastFork = ({ upTo }: SourceBatch) => fork !== undefined && until !== "an event" && isAfter(upTo, until)
  const versionFault = (batch: number): string | undefined => {
    if (batch > version) return `a batch names version ${batch} of the interests, which was never issued`
    const before = batches.at(-1)?.interests ?? 1
    return batch < before ? `a batch names version ${batch} of the interests after one of version ${before}` : undefined
  }
  const fiber = yield* Effect.forkChild(
    Effect.scoped(
      source.run({
        resume: {
          cursor: range.after,
          anchors: range.anchors,
          depth: DEPTH,
          records: range.records,
          start: range.start,
        },
        interests: Effect.sync(() => ({ ...set, version: ++version })),
        emit: Effect.fnUntraced(function* (batch) {
          const fault = busy ? "emit was called while an earlier call was still waiting" : versionFault(batch.interests)
          if (fault !== undefined) yield* wrong(fault)
          busy = true
          yield* Effect.sleep("2 millis")
          busy = false
          batches.push(batch)
          const isReached = until === "an event" ? batch.events.length > 0 : !isAfter(until, batch.upTo)
          if (isPastFork(batch)) yield* wrong("run continued on top of orphaned primaries")
          else if (isReached) yield* fork ?? Deferred.succeed(done, undefined)
        }),
        late: (batch) => Effect.sync(() => void late.push(batch)),
        head: (cursor) =>
          Number.isSafeInteger(cursor.primary)
            ? Effect.void
            : wrong(`head reported ${formatCursor(cursor)}, which is not a valid cursor`),
        trouble: () => Effect.void,
      }),
    ).pipe(
      Effect.matchEffect({
        onFailure: (error) => wrong(`run failed: ${describe(error)}`),
        onSuccess: (outcome) => {
          if (outcome._tag === "Invalidated") invalidatedFrom = outcome.from
          const isExpected =
            outcome._tag === "Invalidated"
              ? fork !== undefined
              : until !== "an event" && batches.at(-1)?.upTo.primary === until.primary
          return isExpected
            ? Deferred.succeed(done, undefined)
            : wrong(`run ended as ${outcome._tag} before it had emitted ${goal}`)
        },
      }),
    ),
  )
  yield* Deferred.await(done)
  yield* interruptPromptly(fiber)
  return { batches, late, invalidatedFrom } as Recorded
})

/** The events of a run from `after` up to `end`, with the late ones. */
export const ranEvents = Effect.fnUntraced(function* (
  { batches, late }: Recorded,
  after: Cursor,
  end: Cursor,
  shapes: Shapes,
) {
  const found = yield* Effect.forEach(
    late.flatMap(({ events }) => events),
    (event) => see(event, shapes),
  )
  const unique = new Map([...(yield* eventsOf(batches, after, shapes)), ...found].map((event) => [event.key, event]))
  return [...unique.values()].filter(({ cursor }) => !isAfter(cursor, end))
})

/** Checks that a source waits while the pipeline is full, and can be interrupted there. */
export const waitsWhileFull = Effect.fnUntraced(function* <Selector>(
  source: Source<Selector>,
  set: InterestSet<Selector>,
  after: Cursor,
) {
  const full = yield* Latch.make(false)
  let calls = 0
  const fiber = yield* Effect.forkChild(
    Effect.scoped(
      source.run({
        resume: { cursor: after, anchors: [], depth: DEPTH, records: [], start: after },
        interests: Effect.succeed(set),
        emit: () => {
          calls++
          return Effect.andThen(full.open, Effect.never)
        },
        late: () => Effect.never,
        head: () => Effect.void,
        trouble: () => Effect.void,
      }),
    ),
  )
  const first = yield* Effect.raceFirst(full.await, Fiber.await(fiber))
  if (first !== undefined) return yield* broken("run ended before it emitted anything")
  yield* Effect.sleep("200 millis")
  yield* must(calls === 1, `emit was called ${calls} times while the pipeline was full`)
  yield* must(fiber.pollUnsafe() === undefined, "run ended while the pipeline was full")
  yield* interruptPromptly(fiber)
})
