/*
 * The commands that start, show and cancel a recheck, which reads past blocks again to deliver missed matches. A
 * recheck is a stored job that outlives the request, and each network runs one at a time.
 *
 * 1. Check the range, turn dates or a duration into blocks, and cut it to what the network has read.
 * 2. Store the job, or join the running one if it came from the same request. Another running recheck is a conflict,
 *    unless it is a spare one: an automatic recheck that gives way to any other.
 * 3. Poll the stored job until it ends or its network stops, and return its report.
 *
 * For example, a network has read blocks 1,000 to 1,200. `last: 500` rechecks 1,000 to 1,200. While that runs, a second
 * `last: 500` waits for the same report, even if the network has advanced, and `last: 100` is refused.
 */
import { Effect, Latch, Scope } from "effect"
import { backoff } from "../../base/backoff.ts"
import { Conflict, NotFound, Refused } from "../../definitions/error.ts"
import { checkRange, countOf } from "../../history/backtest/range.ts"
import { endOf, nextOf } from "../../model/cursor.ts"
import type { Problem } from "../../model/problem.ts"
import { watchedFromOf } from "../../runtime/network/rereads/recheck/reach.ts"
import { RecheckProgress, type RecheckReport } from "../../runtime/network/rereads/recheck/report.ts"
import { awaitSource, lastRead, whyStopped } from "../../runtime/network/rereads/recheck/source.ts"
import type { NotOwner, StorageError } from "../../storage/error.ts"
import type { SpareRecheck } from "../../storage/operations/rereads.ts"
import { type Recheck, Storage } from "../../storage/storage.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { blocksOfPeriod } from "./periods.ts"
import { recheckGaps } from "./recheck-gaps.ts"
import { type RereadView, viewOfReread } from "./reread-view.ts"

/** Either the `last` primaries (blocks) that were read, or `from` to `to`, both included. `to` defaults to the last one read. */
export interface RecheckRange {
  /** A number of primaries, or a duration such as `"7d"`. */
  readonly last?: number | string
  readonly from?: number
  readonly to?: number
  /** In place of `from`: the first primary of this time or later, in ms since 1970. */
  readonly since?: number
  /** In place of `to`: the last primary of this time or earlier. */
  readonly until?: number
}

/** A range that is given in primaries. */
interface BlockRange {
  readonly last?: number | undefined
  readonly from?: number | undefined
  readonly to?: number | undefined
}

/** Returns a range in primaries, or null if it has a date or a duration. */
const inBlocks = ({ last, from, to, since, until }: RecheckRange): BlockRange | null => {
  const count = typeof last === "string" ? countOf(last) : last
  const isDuration = typeof last === "string" && Number.isNaN(count)
  return isDuration || (since ?? until) !== undefined ? null : { last: count, from, to }
}

/** Identifies a request as it was given, so that the same dates or duration join its job, whatever their blocks are now. */
const requestOf = (range: RecheckRange, isSpare = false): string => {
  const { last, from, to } = inBlocks(range) ?? range
  const times = (range.since ?? range.until) === undefined ? [] : [range.since, range.until]
  return JSON.stringify([last, from, to, ...times, ...(isSpare ? ["spare"] : [])])
}

const below = (path: string, value: number | undefined, minimum: number): ReadonlyArray<Problem> =>
  value === undefined || (Number.isSafeInteger(value) && value >= minimum)
    ? []
    : [{ path, message: `is ${value}; expected a whole number of at least ${minimum}` }]

const rangeProblems = ({ last, from, to }: BlockRange): ReadonlyArray<Problem> => {
  const isOneForm = last === undefined ? from !== undefined : from === undefined && to === undefined
  return [
    ...(isOneForm ? [] : [{ path: "", message: "give either last, or from with an optional to" }]),
    ...below("last", last, 1),
    ...below("from", from, 0),
    ...below("to", to, from ?? 0),
  ]
}

export interface RecheckCommands {
  /** The newest recheck of each network, or the last one that was asked for if that is incomplete. */
  readonly rechecks: Effect.Effect<ReadonlyArray<RereadView>, StorageError>
  /**
   * Starts a durable job that reads a range of a running network again and delivers the missed matches, or joins the running
   * one with the same range. Returns when it has ended, or its network has stopped. Interrupting this does not stop the job.
   */
  readonly recheckNetwork: (
    id: string,
    range: RecheckRange,
  ) => Effect.Effect<RecheckReport, Refused | Conflict | NotFound | NotOwner | StorageError>
  /** Stops a running recheck. The matches that it has stored are still delivered. */
  readonly cancelRecheck: (id: string) => Effect.Effect<RereadView, Conflict | NotFound | StorageError>
}

const refuse = (id: string, why: string) => new Conflict({ reason: `network "${id}" cannot be rechecked: ${why}` })

/** The report of a recheck. What the job has not read counts as unchecked. */
const reportOf = (job: Recheck): RecheckReport => {
  const progress = new RecheckProgress(job)
  const { state, reason, findings } = job
  if (state === "running") progress.advance(progress.to, `${findings.waitingFor}; the recheck goes on when it runs`)
  else if (state !== "done") progress.advance(progress.to, reason ?? "the recheck was cancelled")
  return progress.report
}

/** The last recheck that an operator asked for. */
const askedOf = (job: Recheck | undefined): Recheck | null =>
  job?.recheck.lastAsked === undefined ? (job ?? null) : job.recheck.lastAsked

/**
 * The recheck to show for a network: the newest, unless the operator's last one is incomplete. That is a fault, which
 * an automatic recheck must not hide.
 */
const shownOf = (job: Recheck): RereadView => {
  const asked = viewOfReread(askedOf(job) ?? job)
  return asked.error !== null && asked.state !== "CANCELLED" ? asked : viewOfReread(job)
}

export const makeRecheckCommands = Effect.gen(function* () {
  const engine = yield* Engine
  const storage = yield* Storage
  const { catalog } = engine
  const stopped = Latch.makeUnsafe()
  yield* Scope.addFinalizer(engine.scope, stopped.open)

  const known = (id: string) =>
    Effect.suspend(() =>
      catalog.networks.has(id)
        ? Effect.void
        : Effect.fail(new NotFound({ resource: `network "${id}"`, known: [...catalog.networks.keys()] })),
    )

  const jobsOf = (networks: ReadonlyArray<string>) =>
    Effect.map(storage.rereads(networks), (jobs) => jobs.filter((job) => job.recheck !== null))

  const jobOf = Effect.fnUntraced(function* (id: string) {
    const [job] = yield* jobsOf([id])
    return job ?? (yield* new Conflict({ reason: `network "${id}" has no recheck` }))
  })

  /**
   * Stores a new recheck, or returns the running one with the same range. `last` is the last primary that the network
   * has read.
   */
  const startOrJoin = Effect.fnUntraced(function* (
    id: string,
    request: string,
    range: BlockRange,
    last: number,
    automatic?: { readonly spare: SpareRecheck | undefined },
  ) {
    const spare = automatic?.spare
    const [other] = yield* jobsOf([id])
    // A spare recheck gives way to any other, and starts again afterwards.
    if (other?.state === "running" && (spare !== undefined || other.recheck.spare === undefined)) {
      // An automatic recheck never joins. The running one may end before the requested range does, because a range is cut
      // at the last block that was stored when it began.
      if (automatic === undefined && other.recheck.request === request) return other
      const blocks = `at block ${other.next} of ${other.from} to ${other.to.primary}`
      return yield* refuse(id, `another recheck is running, ${blocks}; wait until it ends, or cancel it`)
    }
    const start = (yield* storage.pipeline(id))?.start ?? null
    // The monitors of a watch may be in effect from before the network's start.
    const first = catalog
      .enabledMonitorsOf(id)
      .reduce((least, entry) => Math.min(least, watchedFromOf(entry)), start === null ? 0 : nextOf(start))
    if (last < first) return yield* refuse(id, "it has read nothing yet")
    const from = Math.max(first, range.from ?? last - range.last! + 1)
    const to = Math.min(last, range.to ?? last)
    if (from > to) return yield* refuse(id, `it has read only ${first} to ${last}; choose a range within that`)
    if (catalog.enabledMonitorsOf(id).length === 0) return yield* refuse(id, "it has no enabled monitor")
    const recheck = {
      request,
      plan: null,
      hasNewRecords: false,
      spare,
      ...(automatic && { lastAsked: askedOf(other) }),
    }
    const job = { network: id, monitor: "", revision: "", sinks: [], from, to: endOf(to), recheck }
    yield* engine.changeRereads(id, { startRereads: [job] })
    return yield* jobOf(id)
  })

  /**
   * Waits for the report of a recheck. It polls the stored job, because the network may move to another server
   * meanwhile.
   */
  const awaitReport = Effect.fnUntraced(function* ({ network: id, recheck: { request } }: Recheck) {
    for (let polls = 1; ; polls++) {
      yield* Effect.sleep(backoff(5, 250, polls, 1.3))
      const [newest] = yield* jobsOf([id])
      if (newest === undefined) return yield* refuse(id, "it was deleted")
      const job = [newest, askedOf(newest)].find((one) => one?.recheck.request === request)
      if (job == null) return yield* refuse(id, "a later recheck has replaced this one")
      if (job.state !== "running") return reportOf(job)
      const supervisor = yield* engine.supervisor(id)
      if (job.findings.waitingFor !== null && supervisor.source() === null) return reportOf(job)
    }
  })

  yield* Effect.forkIn(
    recheckGaps(engine, (id, range, last, spare) =>
      engine.exclusively(startOrJoin(id, requestOf(range, spare !== undefined), range, last, { spare })),
    ),
    engine.scope,
  )

  const cancel = Effect.fnUntraced(function* (id: string) {
    yield* known(id)
    const job = yield* jobOf(id)
    if (job.state !== "running") return viewOfReread(job)
    yield* engine.changeRereads(id, { cancelRereads: [job] })
    yield* Effect.logInfo(`the recheck of network ${id} is cancelled on request`)
    return viewOfReread(yield* jobOf(id))
  })

  return {
    rechecks: Effect.suspend(() => Effect.map(jobsOf([...catalog.networks.keys()]), (jobs) => jobs.map(shownOf))),
    recheckNetwork: Effect.fn("Resources.recheckNetwork")(function* (id: string, range: RecheckRange) {
      yield* known(id)
      const given = inBlocks(range)
      if (given === null) yield* checkRange(range)
      const problems = given === null ? [] : rangeProblems(given)
      if (problems.length > 0) return yield* new Refused({ resource: "the range", problems })
      const supervisor = yield* engine.claimed(id)
      const running = yield* awaitSource(supervisor)
      yield* supervisor.ownership
      if (running === null) return yield* refuse(id, whyStopped(supervisor))
      if (
        running.source.recheck === undefined &&
        engine.plugins.source(catalog.networks.get(id)!.definition.module)?.resumable !== true
      )
        return yield* refuse(id, "its source plugin does not support that")
      const blocks = given ?? (yield* blocksOfPeriod(engine, id, range, lastRead(running)))
      const job = yield* engine.exclusively(startOrJoin(id, requestOf(range), blocks, lastRead(running)))
      const closed = new Conflict({ reason: `this process stops; the recheck of network "${id}" goes on after that` })
      return yield* Effect.raceFirst(awaitReport(job), Effect.andThen(stopped.await, closed))
    }),
    cancelRecheck: Effect.fn("Resources.cancelRecheck")((id: string) => engine.exclusively(cancel(id))),
  } satisfies RecheckCommands
})
