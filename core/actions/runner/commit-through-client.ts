import { Effect } from "effect"
import type { Action } from "../define/action.ts"
import { CONNECTION_WAIT_MS } from "../client/check.ts"
import type { RunTransaction } from "../client/connections.ts"
import { ABORTED, databaseErrorIn } from "../client/database-error.ts"
import { clientFailed } from "../client/failure.ts"
import { LeftTransaction } from "../define/awaiting-queries.ts"
import { IN_RUN } from "../client/transaction.ts"
import { codeOf } from "../../storage/error.ts"
import type { EventWriter } from "../emit/event-writer.ts"
import { statementOf } from "../store/applied.ts"
import { SUCCEED_HELD } from "../store/deliveries.ts"
import { StoreFailed } from "../store/error.ts"
import { Overtaken, readHandled } from "../store/records.ts"
import type { Session, Value } from "../store/session.ts"
import type { Store } from "../store/store.ts"
import type { Job } from "./job.ts"
import type { RunRecords } from "./writes.ts"

const IS_OPEN = `current_setting('${IN_RUN}', true) = 'on'`

/**
 * Records a delivery as handled, and as succeeded if it is in this store, and writes its changes of applied matches. It is
 * one statement, because a round trip costs more than all of its parts. It throws `Overtaken` if a later run has begun, the
 * lease is lost, the delivery was handled, or its payment has changed. Whoever claims the delivery next finds out which.
 */
const recordRun = async (
  session: Session,
  { run, held, claimed }: Job,
  isOwn: boolean,
  { changes, now }: RunRecords,
): Promise<void> => {
  const current = `blockwatcher_runs where subject = ? and number = ? and ${IS_OPEN}`
  // A finished delivery without a match has no later runs.
  const latest =
    isOwn && claimed.matchId === null ? `delete from ${current} returning 1` : `select from ${current} for update`
  const parts: Array<string> = [latest]
  const values: Array<Value> = [run.subject, run.number]
  /** The condition that the newest part has found its row. Each part depends on it, which also fixes their order. */
  const hasPassed = () => `exists (table part_${parts.length - 1})`
  if (isOwn) {
    parts.push(`${SUCCEED_HELD} and ${hasPassed()} returning 1`)
    values.push(now, held.pk, held.holder)
  }
  for (const change of changes) {
    const statement = statementOf(change, hasPassed())
    parts.push(`${statement.sql} returning 1`)
    values.push(...statement.values)
  }
  const recorded = await session.run(
    `with ${parts.map((sql, i) => `part_${i} as (${sql})`).join(", ")}
      insert into blockwatcher_handled_deliveries (delivery, handled_at) select ?, ? where ${hasPassed()}
      on conflict do nothing`,
    [...values, run.key, now],
  )
  if (recorded > 0) return
  throw (await session.all(`select 1 as open where ${IS_OPEN}`)).length > 0
    ? new Overtaken()
    : new LeftTransaction("ended its transaction itself", "remove its commit or rollback")
}

const OPERATION = "commit a run"

const SWALLOWED =
  "a statement of the action failed, which aborts its transaction, but the action went on; " +
  "await each statement, and catch its error only around a nested transaction or a savepoint"

/** Commits a run in the transaction of its client, together with its events and records. */
export const commitThroughClient = Effect.fnUntraced(function* (
  job: Job,
  { timeoutMs }: Action,
  written: Store,
  writeEvents: EventWriter,
  { transaction, session }: RunTransaction,
  records: RunRecords,
): Effect.fn.Return<void, StoreFailed> {
  const isOwn = job.store === written
  const lastStatements = async () => {
    await recordRun(session, job, isOwn, records)
    await writeEvents(session, records.emitted, records.now)
  }
  const failed = (cause: unknown) =>
    clientFailed(written.name, OPERATION, codeOf(databaseErrorIn(cause)) === ABORTED ? new Error(SWALLOWED) : cause)
  const unanswered = () => {
    const reason = "the database did not answer the client"
    return new StoreFailed({ store: written.name, operation: OPERATION, failure: "away", reason, cause: reason })
  }
  const isConfirmed = yield* Effect.tryPromise({ try: () => transaction.commit(lastStatements), catch: failed }).pipe(
    // The program's connections may wait for a silent server for ever. The handled record tells a rerun what happened.
    Effect.timeoutOrElse({ duration: timeoutMs + CONNECTION_WAIT_MS, orElse: unanswered }),
  )
  if (isOwn || isConfirmed) return
  // After a failed statement, PostgreSQL answers a commit by rolling back, which some clients report as a success.
  const handled = yield* written.read("read delivery records", (own) => readHandled(own, [job.run.key]))
  if (handled.size === 0) return yield* failed(new Error(SWALLOWED))
})
