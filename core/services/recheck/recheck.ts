import { Effect, Option, Schedule, Stream } from "effect"
import type { MonitorEntry } from "../../definitions/catalog.ts"
import { Conflict, Refused } from "../../definitions/error.ts"
import { nextOf } from "../../model/cursor.ts"
import type { Problem } from "../../model/problem.ts"
import type { RunningSource } from "../../network/network-condition.ts"
import type { Supervisor } from "../../network/supervisor.ts"
import { withReadOnlyAnswers } from "../../pipeline/answers.ts"
import { skippedOfMonitor } from "../../pipeline/skipped.ts"
import type { Answers } from "../../plugin/answers.ts"
import type { LateBatch, RecheckedPiece } from "../../plugin/source.ts"
import type { FeedState } from "../../storage/feed-item.ts"
import { Storage } from "../../storage/storage.ts"
import { Engine } from "../engine.ts"
import { RecheckProgress } from "./report.ts"

/** Either the `last` primaries (blocks) that were read, or `from` to `to`, both included. `to` defaults to the last one read. */
export interface RecheckRange {
  readonly last?: number
  readonly from?: number
  readonly to?: number
}

const below = (path: string, value: number | undefined, minimum: number): ReadonlyArray<Problem> =>
  value === undefined || (Number.isSafeInteger(value) && value >= minimum)
    ? []
    : [{ path, message: `is ${value}; expected a whole number of at least ${minimum}` }]

const rangeProblems = ({ last, from, to }: RecheckRange): ReadonlyArray<Problem> => {
  const isOneForm = last === undefined ? from !== undefined : from === undefined && to === undefined
  return [
    ...(isOneForm ? [] : [{ path: "", message: "give either last, or from with an optional to" }]),
    ...below("last", last, 1),
    ...below("from", from, 0),
    ...below("to", to, from ?? 0),
  ]
}

/** How long to wait for a source that is starting, for example after a reorganisation. */
const SOURCE_WAIT = "10 seconds"

/** The first primary that may be checked, by monitor. */
type Bounds = ReadonlyMap<string, number>

const refuse = (id: string, why: string) => new Conflict({ reason: `network "${id}" cannot be rechecked: ${why}` })

const lastRead = ({ pipeline }: RunningSource): number => nextOf(pipeline.minted()!) - 1

/** The current run of the source, or null if none is about to start. */
const awaitSource = (supervisor: Supervisor): Effect.Effect<RunningSource | null> => {
  const isStopped = () => {
    const { state, idle } = supervisor.activity()
    return idle || state === "PAUSED" || state === "FAILED" || state === "STANDBY"
  }
  return Effect.sync(() => (isStopped() ? null : supervisor.source())).pipe(
    Effect.repeat({ schedule: Schedule.spaced("50 millis"), until: (running) => running !== null || isStopped() }),
    Effect.timeoutOption(SOURCE_WAIT),
    Effect.map(Option.getOrNull),
  )
}

const whyStopped = (supervisor: Supervisor): string => {
  const { state, error } = supervisor.activity()
  if (state === "PAUSED") return "it is paused; call resumeNetwork first"
  return `it is ${state}${error === null ? "" : ` (${error})`}; try again when it runs`
}

const within = (bounds: Bounds, batch: LateBatch): LateBatch => ({
  ...batch,
  events: batch.events.map((event) => ({
    cursor: event.cursor,
    index: event.index,
    time: event.time,
    interests: event.interests.filter((id) => event.cursor.primary >= (bounds.get(id) ?? Infinity)),
    fields: () => event.fields(),
  })),
})

/** Passes the rest of the range to the pipeline as late events. Storage leaves out the matches that it already has. */
const readWith = Effect.fnUntraced(function* (
  running: RunningSource,
  answers: Answers,
  bounds: Bounds,
  progress: RecheckProgress,
) {
  const { source, pipeline } = running
  const take = Effect.fnUntraced(function* ({ to, batch, problem }: RecheckedPiece) {
    const hasRecords = (batch?.records?.length ?? 0) > 0
    progress.hasNewRecords ||= hasRecords
    if (batch !== null && (batch.events.length > 0 || hasRecords)) {
      yield* pipeline.late(within(bounds, batch), (matches) => {
        progress.found += matches
      })
      yield* pipeline.allMinted
    }
    progress.advance(to, problem)
  })
  const to = Math.min(progress.to, lastRead(running))
  if (progress.next <= to) {
    const request = { from: progress.next, to, answers, interests: running.interests(), ...(yield* running.recorded) }
    yield* Stream.runForEach(source.recheck!(request), take)
  }
  progress.advance(progress.to, "retracted during the recheck; the network reads these blocks again by itself")
})

/** Continues with the next run of the source when one ends, so that a reorganisation does not end a long recheck. */
const readAll = Effect.fnUntraced(function* (
  supervisor: Supervisor,
  answers: Answers,
  bounds: Bounds,
  progress: RecheckProgress,
) {
  while (progress.next <= progress.to) {
    const running = yield* awaitSource(supervisor)
    if (running === null) return progress.advance(progress.to, `the network stopped: ${whyStopped(supervisor)}`)
    yield* Effect.raceFirst(readWith(running, answers, bounds, progress), running.ended).pipe(
      Effect.catch(({ message }) => Effect.sync(() => progress.advance(progress.to, `not read: ${message}`))),
    )
  }
})

/** A source reads its records when its run starts, so it is restarted. */
const applyNewRecords = Effect.fnUntraced(function* (supervisor: Supervisor, progress: RecheckProgress) {
  if (!progress.hasNewRecords) return
  yield* supervisor.source()?.restart ?? Effect.void
  const running = yield* awaitSource(supervisor)
  if (running === null) return
  const reason = "these blocks were read without contracts that this recheck discovered; recheck them too"
  progress.addUnchecked({ from: progress.to + 1, to: lastRead(running), monitor: null, reason })
})

/** How far back a monitor can be rechecked without delivering anything twice. */
export interface Reach {
  readonly monitor: string
  /** The first primary that the monitor watched. */
  readonly watchedFrom: number
  /** The first primary that can be checked. */
  readonly from: number
  /** Why the primaries from `watchedFrom` up to `from` cannot be checked. */
  readonly reason: string
}

const PRUNED =
  "the stored matches of these blocks may have been pruned, so a missed match cannot be told from a delivered one; a larger journal depth keeps them longer"

const PRUNED_WINDOWS =
  "earlier windows of its max_once gate may have been pruned, so a missed match cannot be told from one that the gate discarded"

/**
 * A match's row stays while the journal or the feed holds it. What a gate held or discarded is known only within the journal.
 *
 * @param journalFrom nothing was pruned from this primary on
 */
const reachOf = ({ stored, effectiveFrom }: MonitorEntry, journalFrom: number, trims: FeedState["trims"]): Reach => {
  const { id: monitor, gate } = stored.definition
  const watchedFrom = effectiveFrom === null ? Infinity : nextOf(effectiveFrom)
  const isInFeed = gate == null && !trims.some((trim) => trim.monitor === monitor && trim.kind === "match")
  if (isInFeed || watchedFrom >= journalFrom) return { monitor, watchedFrom, from: watchedFrom, reason: PRUNED }
  return gate?.type !== "max_once"
    ? { monitor, watchedFrom, from: journalFrom, reason: PRUNED }
    : { monitor, watchedFrom, from: Infinity, reason: PRUNED_WINDOWS }
}

/** Makes the function that reads a range of a network again and delivers what was missed. */
export const makeRecheck = Effect.fnUntraced(function* () {
  const engine = yield* Engine
  const storage = yield* Storage
  const { catalog } = engine

  const suspendPruning = (id: string) =>
    Effect.acquireRelease(
      Effect.suspend(() =>
        catalog.rechecking.has(id)
          ? Effect.fail(refuse(id, "another recheck is running; wait until it ends"))
          : Effect.succeed(catalog.rechecking.add(id)),
      ),
      () => Effect.sync(() => catalog.rechecking.delete(id)),
    )

  const limitToRead = Effect.fnUntraced(function* (id: string, range: RecheckRange, last: number) {
    const start = (yield* storage.pipeline(id))?.start ?? null
    const first = start === null ? 0 : nextOf(start)
    if (last < first) return yield* refuse(id, "it has read nothing yet")
    const from = Math.max(first, range.from ?? last - range.last! + 1)
    const to = Math.min(last, range.to ?? last)
    if (from > to) return yield* refuse(id, `it has read only ${first} to ${last}; choose a range within that`)
    return new RecheckProgress(from, to)
  })

  return Effect.fnUntraced(function* (id: string, range: RecheckRange) {
    const problems = rangeProblems(range)
    if (problems.length > 0) return yield* new Refused({ resource: "the range", problems })
    const supervisor = yield* engine.supervisor(id)
    const running = yield* awaitSource(supervisor)
    const { owner } = yield* supervisor.tenure
    if (running === null) return yield* refuse(id, whyStopped(supervisor))
    if (running.source.recheck === undefined) return yield* refuse(id, "its source plugin does not support that")
    const progress = yield* limitToRead(id, range, lastRead(running))
    const monitors = catalog.enabledMonitorsOf(id)
    if (monitors.length === 0) return yield* refuse(id, "it has no enabled monitor")

    yield* suspendPruning(id)
    const { journalFrom } = yield* storage.history(owner, engine.journalDepth(id))
    const trims = (yield* storage.feedStates(id)).flatMap((state) => state.trims)
    const reaches = monitors.map((entry) => reachOf(entry, journalFrom, trims))
    for (const { monitor, watchedFrom, from, reason } of reaches) {
      const to = Math.min(progress.to, from - 1)
      progress.addUnchecked({ from: Math.max(progress.from, watchedFrom), to, monitor, reason })
    }
    const watchedFrom = Math.min(progress.to + 1, ...reaches.map((reach) => reach.watchedFrom))
    progress.advance(watchedFrom - 1, "these blocks are before the effectiveFrom of every enabled monitor")
    progress.next = Math.max(progress.from, Math.min(...reaches.map(({ from }) => from)))

    yield* Effect.logInfo(`network ${id}: rechecking ${progress.from} to ${progress.to} on request`)
    const bounds = new Map(reaches.map(({ monitor, from }) => [monitor, from]))
    yield* withReadOnlyAnswers(id, (answers) => readAll(supervisor, answers, bounds, progress)).pipe(
      Effect.provideService(Storage, storage),
      Effect.ensuring(applyNewRecords(supervisor, progress)),
    )
    const repaired = monitors
      .flatMap(({ active }) => (active._tag === "Success" ? [active.success.compiled] : []))
      .filter((monitor) => monitor.skipped.forget((blocks) => progress.hasChecked(monitor.id, blocks)))
    if (repaired.length > 0) yield* storage.putSkipped(owner, repaired.map(skippedOfMonitor))
    const { report } = progress
    yield* Effect.logInfo(
      `network ${id}: the recheck found ${report.found} missed matches; ${report.checked} of ${report.to - report.from + 1} blocks were checked completely`,
    )
    const checkedFrom = (from: number) => (from > report.to ? null : Math.max(from, report.from))
    return {
      ...report,
      monitors: reaches.map(({ monitor, from }) => ({ id: monitor, checkedFrom: checkedFrom(from) })),
    }
  }, Effect.scoped)
})
