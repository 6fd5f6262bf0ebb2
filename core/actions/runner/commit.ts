import { OptimisticLockError } from "@mikro-orm/core"
import { Clock, Effect, Schedule } from "effect"
import { backoffSchedule } from "../../base/backoff.ts"
import type { Action } from "../action.ts"
import { insertRows, type NewRow } from "../staging/inserts.ts"
import { changedRows, findStale } from "../staging/stale.ts"
import { recordApplied } from "../store/applied.ts"
import { checkHeld, giveBack, holdDeliveries, Lost, succeed, succeedAll } from "../store/deliveries.ts"
import type { StoreFailed } from "../store/error.ts"
import { lockRows } from "../store/lock-rows.ts"
import { inOneTrip } from "../store/one-trip.ts"
import { writeEvents } from "../store/outbox.ts"
import { AlreadyHandled, endNumbers, holdNumbers, Overtaken, readHandled, recordHandled } from "../store/records.ts"
import type { Session } from "../store/session.ts"
import type { Store } from "../store/store.ts"
import type { Kind } from "../store/transactions.ts"
import { commitThroughClient } from "./commit-through-client.ts"
import type { Executed } from "./execute.ts"
import type { Job } from "./job.ts"

const untilStored = backoffSchedule(20, 1_000).pipe(Schedule.upTo({ duration: "50 seconds" }))

/** Updates a claimed delivery. While the database is unavailable, it retries for less than the lease margin. */
export const settleDelivery = (
  { store }: Job,
  operation: string,
  work: (session: Session) => Promise<void>,
): Effect.Effect<void, StoreFailed> =>
  store
    .write(operation, work)
    .pipe(Effect.retry({ while: ({ failure }) => failure !== "refused", schedule: untilStored }))

/** A successful run to commit. */
interface Ending extends Pick<Executed, "staging" | "emitted"> {
  readonly job: Job
  readonly written: Store
  /** The rows that the run inserts, if it changes nothing else. Null if its changes need a flush. */
  readonly inserts: ReadonlyArray<NewRow> | null
  /** Whether the delivery is in the store that actions write to. */
  readonly own: boolean
  readonly now: number
  readonly standing: boolean
  /** The rows to lock before the first write. */
  readonly rows: ReadonlyArray<string>
  /** Whether the run wrote or emitted anything. */
  wrote: boolean
}

const pksOf = (endings: ReadonlyArray<Ending>): ReadonlyArray<number> =>
  endings.filter(({ own }) => own).map(({ job }) => job.held.pk)

/**
 * A run's final transaction: stores the action's writes and events, and marks the delivery as handled and succeeded. It
 * writes nothing if a later run has begun, the lease is lost, or the delivery was already handled.
 */
const endings: Kind<Ending> = {
  operation: "commit a run",
  check: async (session, all) => {
    const subjects = all.map(({ job }) => job.run.subject)
    const pks = pksOf(all)
    const rows = all.flatMap((ending) => ending.rows)
    const [numbers, held] = await inOneTrip(session, (trip) =>
      Promise.all([
        holdNumbers(trip, subjects),
        pks.length === 0 ? new Set() : holdDeliveries(trip, all[0]!.job.held.holder, pks),
        lockRows(trip, rows),
      ]),
    )
    // In one store, a delivery that is still held cannot have been handled since its claim.
    const keys = all.filter(({ own }) => !own).map(({ job }) => job.run.key)
    const handled = keys.length === 0 ? new Set() : await readHandled(session, keys)
    const refused = new Map<Ending, Error>()
    for (const ending of all) {
      const { run, held: delivery } = ending.job
      if (numbers.get(run.subject) !== run.number) refused.set(ending, new Overtaken())
      else if (ending.own && !held.has(delivery.pk)) refused.set(ending, new Lost())
      else if (handled.has(run.key)) refused.set(ending, new AlreadyHandled())
    }
    // A flush that conflicts takes three round trips, while other processes wait for the locked rows.
    const left = all.filter((ending) => !refused.has(ending))
    if (session.database === "postgres" && left.some(({ job }) => job.isRerun)) {
      const ems = left.map(({ staging }) => staging.em)
      const stale = await findStale(left[0]!.written.orm.em, session, ems)
      for (const ending of left) {
        const name = stale.get(ending.staging.em)?.className
        if (name === undefined) continue
        refused.set(ending, new OptimisticLockError(`an entity ${name} was changed after it was read`))
      }
    }
    return refused
  },
  each: async (session, ending) => {
    const { job, staging, emitted, standing, now } = ending
    const changed = await staging.flush(session)
    await writeEvents(session, emitted, now)
    if (standing) await recordApplied(session, job.claimed)
    ending.wrote = changed || standing || emitted.length > 0
  },
  canCombine: ({ inserts }) => inserts !== null,
  combined: async (session, all) => {
    const { written, now } = all[0]!
    await insertRows(
      written.orm.em,
      session,
      all.flatMap(({ inserts }) => inserts!),
    )
    await writeEvents(
      session,
      all.flatMap(({ emitted }) => emitted),
      now,
    )
    for (const ending of all) {
      if (ending.standing) await recordApplied(session, ending.job.claimed)
      ending.wrote = ending.standing || ending.inserts!.length + ending.emitted.length > 0
    }
  },
  finish: async (session, all) => {
    const { now } = all[0]!
    // A finished delivery without a match has no later runs.
    const over = all.filter(({ own, job }) => own && job.claimed.matchId === null).map(({ job }) => job.run.subject)
    const pks = pksOf(all)
    const keys = all.filter(({ wrote }) => wrote).map(({ job }) => job.run.key)
    if (pks.length + keys.length === 0) return
    await inOneTrip(session, (trip) =>
      Promise.all([
        over.length > 0 && endNumbers(trip, over),
        pks.length > 0 && succeedAll(trip, pks, now),
        keys.length > 0 && recordHandled(trip, keys, now),
      ]),
    )
  },
}

/** Commits a run, in its client's transaction or in a group with other finished runs. */
export const commitRun = Effect.fnUntraced(function* (
  job: Job,
  action: Action,
  written: Store,
  { staging, emitted, open }: Executed,
): Effect.fn.Return<void, StoreFailed> {
  const { store, held } = job
  const now = yield* Clock.currentTimeMillis
  const own = store === written
  if (!own) yield* store.read("check a lease", (session) => checkHeld(session, held, now))
  if (open !== undefined) yield* commitThroughClient(job, action, written, { staging, emitted }, open, now)
  else {
    const { standing = false } = action
    const inserts = staging.newRows()
    const rows = written.database === "postgres" ? changedRows(staging.em) : []
    yield* written.writeOf(endings, { job, written, inserts, own, staging, emitted, standing, rows, now, wrote: false })
  }
  staging.noteCommitted()
  if (!own) yield* settleDelivery(job, "end a delivery", (session) => succeed(session, held, now))
})

/** Releases a delivery as if it had never been claimed. */
export const release = Effect.fnUntraced(function* (job: Job): Effect.fn.Return<void, StoreFailed> {
  const now = yield* Clock.currentTimeMillis
  yield* settleDelivery(job, "release a delivery", (session) => giveBack(session, job.held, now))
})
