/* Clears what tests leave in an event store that outlives them, and refuses a store in which a program has work. */
import { randomUUID } from "node:crypto"
import { Effect } from "effect"
import { TEST_EVENT_IDS } from "../actions/emit/event-identity.ts"
import { EventStore } from "../actions/event-store.ts"
import { shownId } from "../actions/runner/job.ts"
import { readThrough } from "../actions/store/announcements.ts"
import { IN_LIST, type Session, sessionsOf } from "../actions/store/session.ts"
import { makeTransactions, type Transactions } from "../actions/store/transactions.ts"
import { makeReader } from "../actions/subscribers/announce.ts"
import { counted } from "../base/format.ts"
import { describeHolder, isGone } from "../storage/holder.ts"
import { testFailed } from "./failure.ts"
import type { Turn } from "./turns.ts"
import { warn } from "./warnings.ts"

const IS_UNFINISHED = "state not in ('succeeded', 'cancelled')"
const IS_OF_TEST = `exists (select 1 from blockwatcher_events e where e.seq = event_seq and e.id like '${TEST_EVENT_IDS}')`
const CANCEL = `update blockwatcher_action_deliveries set state = 'cancelled', settled_at = created_at where ${IS_UNFINISHED}`

/** Removes the sign that a program has run. Each test then clears all records at its start. */
const FORGET_PROGRAMS = "delete from blockwatcher_known_actions"

const RECORDS_STAY = `the test's database has records of a program or a killed test, with which a payment may count as applied already; if only tests use it, run once: ${FORGET_PROGRAMS}`

/** The records that would decide a later test's runs, or raise a fault in a program: applied matches and refused repeats. */
const RECORDS = [
  { rows: "blockwatcher_applied_matches where true", key: "action || ' ' || match_id" },
  { rows: "blockwatcher_provider_calls where delivery like 'refused repeats:%'", key: "delivery || ' ' || place" },
]

/** The keys of the records, and a number that changes whenever a program runs actions. It is null if none ever has. */
interface Snapshot {
  readonly announced: unknown
  readonly keys: ReadonlyArray<ReadonlySet<string>>
}

const UNUSED: Snapshot = { announced: null, keys: RECORDS.map(() => new Set()) }

const takeSnapshot = async (session: Session): Promise<Snapshot> => {
  const keys: Array<Set<string>> = []
  for (const { rows, key } of RECORDS)
    keys.push(new Set((await session.all<{ id: string }>(`select ${key} as id from ${rows}`)).map(({ id }) => id)))
  const [row] = await session.all<{ total: unknown }>(
    "select sum(known_until) as total from blockwatcher_known_actions",
  )
  return { announced: row!.total, keys }
}

/** Deletes the records that are new since a snapshot, unless a program has run since then. */
const returnTo = async (session: Session, before: Snapshot): Promise<void> => {
  const now = await takeSnapshot(session)
  if (now.announced !== before.announced) return
  for (const [i, { rows, key }] of RECORDS.entries()) {
    const added = [...now.keys[i]!.difference(before.keys[i]!)]
    await session.run(`delete from ${rows} and (${key}) ${IN_LIST[session.database]}`, [added])
  }
}

const refuseIfInUse = Effect.fnUntraced(function* ({ read }: Transactions) {
  const directory = yield* makeReader
  const announced = yield* read("read announcements", (session) => readThrough(session, directory.announcements()))
  const running = announced.find(({ state, holder }) => state === "running" && !isGone(holder))
  const [row] = yield* read("count deliveries", (session) =>
    session.all<{ total: unknown }>(
      `select count(*) as total from blockwatcher_action_deliveries where ${IS_UNFINISHED} and not ${IS_OF_TEST}`,
    ),
  )
  const count = Number(row!.total)
  const reasons: Array<string> = []
  if (running !== undefined)
    reasons.push(
      `a program is running on the test's database, as ${describeHolder(running.holder)}, and each would run the other's deliveries; name a database that only tests use`,
    )
  if (count > 0)
    reasons.push(
      `the test's database has ${counted(count, "unfinished delivery", "unfinished deliveries")} that a program may be waiting for; name a database that only tests use. ` +
        `If these are leftovers of tests, clear them once with:\n${FORGET_PROGRAMS};\n${CANCEL}`,
    )
  if (reasons.length > 0) return yield* testFailed(...reasons)
})

/**
 * Prepares the opened store for a test that has its turn. It is cleared at the end, and at the start too, because the last
 * test may have been killed.
 */
export const withoutLeftovers = Effect.fnUntraced(function* ({ isAlone, noteCancelled }: Turn) {
  const store = yield* EventStore
  const transactions = yield* makeTransactions(store.name, store.database, sessionsOf(store.orm, store.database))
  yield* refuseIfInUse(transactions)
  const clear = (snapshot: Snapshot) =>
    transactions.write("clear what tests have left", async (session) => {
      const cancelled = await session.all<{ pk: unknown; action: string }>(
        `${CANCEL} and ${IS_OF_TEST} returning pk, action`,
      )
      for (const { pk, action } of cancelled) noteCancelled(shownId(store.name, Number(pk)), action)
      if (isAlone()) await returnTo(session, snapshot)
    })
  yield* clear(UNUSED)
  const before = yield* transactions.read("read the records", takeSnapshot)
  if (isAlone() && before.keys.some(({ size }) => size > 0)) warn(RECORDS_STAY)
  // A test may close its ORM or drop its tables before it stops its app.
  const canClear = Effect.promise(async () => isAlone() && (await store.orm.isConnected()))
  yield* Effect.addFinalizer(() =>
    clear(before).pipe(Effect.when(canClear), Effect.interruptible, Effect.timeout("10 seconds"), Effect.ignore),
  )
  return { ...store, testId: randomUUID() }
})
