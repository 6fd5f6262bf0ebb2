/* The faults that a batch meets in the transaction of a client. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Isolation } from "../../../../core/actions/define/database-client.ts"
import { Action, EventStore, layerPostgres } from "../../../../core/index.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { Noted, Transfers, writeMatch } from "../contract/fixtures.ts"
import { type Databases, start } from "../program.ts"
import { CUT_WRITERS, ledgers } from "./fixture.ts"

const { open, postgres } = ledgers()

const ADD = "update accounts set balance = balance + $1 where id = 'a'"

/** Where the events of a batch come from. Each has its own statements at the commit. */
const SOURCES = ["emitted events", "payments in the same database", "payments in another database"] as const

type Afterwards = (tx: any, run: number) => Promise<unknown>

/** Stores four events for an action that adds their number to the account a, and then does `afterwards`. */
const setUp = Effect.fnUntraced(function* (source: (typeof SOURCES)[number], isolation: Isolation = "read committed") {
  const { ledger, url, sql, balances } = yield* open("pg", 10, isolation)
  const databases: Databases =
    source === "payments in another database"
      ? { name: "program", storage: layerPostgres({ url: yield* postgres.database }), store: EventStore.postgres(url) }
      : {
          name: "runtime",
          storage: layerPostgres({ url }),
          store: EventStore.layerRuntime({ entities: [], discovery: { warnWhenNoEntities: false } }),
        }
  const sizes: Array<number> = []
  let transactions = 0
  const client: typeof ledger.client = {
    ...ledger.client,
    transaction: (work) => {
      transactions++
      return ledger.client.transaction(work)
    },
  }
  const actionWith = (afterwards: Afterwards, naming = {}) => {
    const run = async ({ tx, events }: any) => {
      const number = sizes.push(events.length)
      await tx.query(ADD, [events.length])
      await afterwards(tx, number)
    }
    const shared = { name: "credit", client, batch: 4, ...naming }
    return source === "emitted events"
      ? Action.make({ ...shared, on: Noted, run })
      : Action.whileStanding({ ...shared, on: Transfers, apply: run, revert: run })
  }
  const states = new Map([..."stuvwxyz"].map((id) => [id, { canonical: true, life: 1 }]))
  const settings = { retentionMs: Date.now() }
  const host = yield* start(databases, [actionWith(async () => {})], { settings: { ...settings, concurrency: 0 } })
  const store = (ids: string) =>
    Effect.forEach(ids, (id) =>
      source === "emitted events"
        ? Effect.asVoid(host.actions.emit(Noted, { text: id }))
        : writeMatch(host, ["credit"], { id, payment: id }),
    )
  yield* store("stuv")
  const attempts = Effect.map(host.actions.list({}), ({ deliveries }) => deliveries.map((one) => one.attempts).join(""))
  return {
    host,
    store,
    transactions: () => transactions,
    sql: (statement: string) => Effect.runPromise(sql(statement)),
    work: (afterwards: Afterwards, naming = {}) =>
      start(databases, [actionWith(afterwards, naming)], { states, settings }),
    /** The size of each run, the balance, and the attempts that each delivery has used. */
    outcome: Effect.map(Effect.all([balances, attempts]), ([[balance], used]) => [sizes, balance, used]),
  }
})

describe.each(SOURCES)("a batch of %s", (source) => {
  it.live("fails whole and never runs again if it has committed by itself", () =>
    Effect.gen(function* () {
      const { host, work, outcome } = yield* setUp(source)
      yield* work((tx) => tx.query("select 1; commit"))
      assert.include((yield* host.until("failed", "credit", 4)).reason, "ended its transaction itself")
      assert.deepStrictEqual(yield* outcome, [[4], 4, "1111"])
    }),
  )

  it.live("commits nothing if it has lost one lease, and the other events run again", () =>
    Effect.gen(function* () {
      const { host, work, outcome } = yield* setUp(source)
      const cancel = host.runtimeSql(`update blockwatcher_action_deliveries set state = 'cancelled', holder = null
        where pk = (select max(pk) from blockwatcher_action_deliveries)`)
      yield* work(async (_, run) => run === 1 && Effect.runPromise(cancel))
      yield* host.until("succeeded", "credit", 3)
      assert.deepStrictEqual(yield* outcome, [[4, 3], 3, "0000"])
    }),
  )
})

it.live.each([
  { how: "committed", statements: ["commit; begin; select 1 / 0"] },
  {
    how: "rolled back",
    statements: ["select 1; rollback", "update accounts set balance = 4 where id = 'a'", "select 1 / 0"],
  },
])("a batch is not halved if it has $how by itself and then fails", ({ statements }) =>
  Effect.gen(function* () {
    const { host, work, outcome } = yield* setUp("emitted events")
    yield* work(async (tx) => {
      for (const statement of statements) await tx.query(statement)
    })
    assert.include((yield* host.until("failed", "credit", 4)).reason, "ended its transaction itself")
    assert.deepStrictEqual(yield* outcome, [[4], 4, "1111"])
  }),
)

it.live.each([
  {
    what: "one of its deliveries has a later run",
    left: 4,
    interference: "update blockwatcher_runs set number = number + 1 where subject = 't'",
  },
  {
    what: "one of its matches has been applied",
    left: 3,
    interference: `insert into blockwatcher_applied_matches (action, match_id, delivery_pk, life, encoding, payload)
      values ('credit', 't', 0, 1, 1, '{}')`,
  },
])("a batch commits nothing if $what meanwhile", ({ interference, left }) =>
  Effect.gen(function* () {
    const { host, sql, work, outcome } = yield* setUp("payments in another database")
    yield* work(async (_tx, run) => run === 1 && sql(interference))
    yield* host.until("succeeded", "credit", 4)
    assert.deepStrictEqual(yield* outcome, [[4, left], left, "0000"])
  }),
)

it.live(
  "a batch runs again whole after a conflict under repeatable read, and after losing its connection before the commit",
  () =>
    Effect.gen(function* () {
      const { host, sql, work, outcome } = yield* setUp("payments in the same database", "repeatable read")
      const touch = "update accounts set balance = 0 where id = 'b'"
      yield* work(async (tx, run) => {
        if (run === 1) await sql(touch).then(() => tx.query(touch))
        if (run === 2) await sql(CUT_WRITERS)
      })
      yield* host.until("succeeded", "credit", 4)
      assert.deepStrictEqual(yield* outcome, [[4, 4, 4], 4, "0000"])
    }),
)

it.live("the batches of two processes take turns under any name of their action, and the second sees the first", () =>
  Effect.gen(function* () {
    const { host, store, transactions, work, outcome } = yield* setUp("payments in another database", "repeatable read")
    const mayEnd = Promise.withResolvers<void>()
    yield* Effect.addFinalizer(() => Effect.sync(mayEnd.resolve))
    yield* store("wxyz")
    yield* work(() => mayEnd.promise)
    yield* waitFor("the first runs", outcome, ([sizes]) => String(sizes) === "4")
    yield* work(async () => {}, { name: "book", formerly: ["credit"] })
    const before = transactions()
    yield* waitUntil("the second has tried again", () => transactions() > before + 2)
    mayEnd.resolve()
    yield* host.until("succeeded", "credit", 8)
    const [sizes, ...rest] = yield* outcome
    // The second may still take its snapshot just before the first commits, and then runs once more.
    assert.match(String(sizes), /^4,4(,4)?$/)
    assert.deepStrictEqual(rest, [8, "00000000"])
  }),
)

it.live("many batches that wait for their turn all get it", () =>
  Effect.gen(function* () {
    const { host, store, work, outcome } = yield* setUp("emitted events")
    yield* store("abcdefghijklmnopqr".repeat(2))
    yield* Effect.replicateEffect(
      work(async () => {}, { batch: 2 }),
      6,
      { concurrency: "unbounded" },
    )
    yield* host.until("succeeded", "credit", 40)
    assert.deepStrictEqual((yield* outcome).slice(1), [40, "0".repeat(40)])
    assert.isEmpty(yield* host.runtimeSql("select from blockwatcher_action_deliveries where reason is not null"))
  }),
)
