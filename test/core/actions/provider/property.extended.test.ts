import { assert, describe, it } from "@effect/vitest"
import { Effect, References } from "effect"
import { EventStore } from "../../../../core/actions/event-store.ts"
import { layerPostgres } from "../../../../core/storage/postgres/layer.ts"
import { layerSqlite } from "../../../../core/storage/sqlite/layer.ts"
import { HOUR_MS } from "../../../support/constants.ts"
import { waitUntil } from "../../../support/wait.ts"
import { watch } from "../../../support/watched-orm.ts"
import { choices, isSoak, seed } from "../../../support/seed.ts"
import { runtimeDatabases } from "../../storage/postgres/databases.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { databaseFiles } from "../../storage/sqlite/files.ts"
import { type Databases, entities, prepare, start, type Started } from "../program.ts"
import { jumpingClock } from "./clock.ts"
import { Ledger } from "./ledger.ts"
import { actionsOf, eventFor, type Order, randomOrder, TAKEN } from "./orders.ts"

const file = databaseFiles()
const postgres = postgresServer()

/** The releases that run together: a rolling deploy, a rollback, and a second deploy. */
const PHASES = [[1], [1, 2], [1], [1, 2]]
const [ROUNDS, ORDERS_PER_PHASE] = isSoak ? [10, 250] : [1, 50]

/** How often the database fails a few statements of a process that will be killed. */
const STATEMENTS_PER_OUTAGE = 300

const FOREVER_MS = 100_000 * HOUR_MS
const SETTINGS = { concurrency: 64, drainTimeoutMs: 1, retentionMs: FOREVER_MS, unknownTimeoutMs: FOREVER_MS }

const simulate = Effect.fnUntraced(
  function* (storage: Databases["storage"], stream: number) {
    const random = choices(stream)
    const clock = yield* jumpingClock
    const ledger = new Ledger(clock.now)
    const orders = new Map<string, Order>()
    const byEvent = new Map<string, Order>()
    const about = (order: Order) => `seed ${seed}: ${JSON.stringify([order, ledger.requests(order.id)])}`

    /** Starts a process that is killed after so many statements. Nothing of it reaches the database after that. */
    const launch = Effect.fnUntraced(function* (release: number, statements: number, settings = SETTINGS) {
      // The count begins after the start, which an outage would only fail.
      let left = Infinity
      const isDead = () => left <= 0
      const statement = () => {
        if (--left <= 0) throw new Error("the process was killed")
        if (left % STATEMENTS_PER_OUTAGE < 4) throw new Error("Connection terminated unexpectedly")
      }
      const store = EventStore.layerRuntime({ entities, prepare: async (orm) => watch(orm, { statement }) })
      const actions = actionsOf(release, orders, ledger.operations(isDead))
      const started = yield* start({ name: "runtime", storage, store }, actions, { settings })
      left = statements
      return { ...started, isDead }
    }, clock.use)

    const host = yield* launch(2, Infinity, { ...SETTINGS, concurrency: 0 })
    yield* Effect.promise(() => prepare(host.orm))
    yield* host.sql(`insert into credits (id, amount) values ('${TAKEN}', '')`)
    const noDeliveries = (where: string) =>
      Effect.map(
        host.sql(`select pk from blockwatcher_action_deliveries where ${where} limit 1`),
        (rows) => rows.length === 0,
      )

    const unfinished = Effect.map(
      host.sql(`select state, count(*) as count from blockwatcher_action_deliveries
        where state in ('waiting', 'running', 'parked') group by state order by state`),
      (rows) => JSON.stringify(rows),
    )
    /** Waits for as long as deliveries change their states, however slow the machine is. */
    const workUntil = Effect.fnUntraced(function* (what: string, condition: Effect.Effect<boolean>) {
      while (!(yield* condition)) {
        const before = yield* unfinished
        yield* Effect.sleep(isSoak ? 200 : 20)
        yield* waitUntil(
          `${what} (seed ${seed}, ${before})`,
          Effect.flatMap(unfinished, (now) => (now === before ? condition : Effect.succeed(true))),
        )
      }
    })

    const emit = Effect.fnUntraced(function* (order: Order) {
      orders.set(order.id, order)
      ledger.plan(
        order.id,
        order.steps.map(({ fates }) => fates),
      )
      byEvent.set(yield* host.actions.emit(eventFor(order.action, order.release), order.id), order)
    })

    const runPhase = Effect.fnUntraced(function* (releases: ReadonlyArray<number>) {
      const added = Array.from({ length: ORDERS_PER_PHASE }, (_, i) =>
        randomOrder(`${orders.size + i}`, releases[i % releases.length]!, random),
      )
      yield* Effect.forEach(added, emit, { concurrency: "unbounded" })
      const processes = yield* Effect.forEach(releases, (release) =>
        launch(release, random.between(8 * ORDERS_PER_PHASE, 20 * ORDERS_PER_PHASE)),
      )
      const isIdle = noDeliveries("state in ('waiting', 'running') and action <> 'added'")
      // The first kill ends the phase. The other process is then stopped in the middle of its runs.
      yield* workUntil(
        "a process is killed",
        Effect.map(isIdle, (idle) => idle || processes.some(({ isDead }) => isDead())),
      )
    }, Effect.scoped)

    /** Checks why deliveries are parked, and resumes them as an operator who asks the provider would. */
    const operate = Effect.fnUntraced(function* ({ actions }: Started) {
      const { deliveries } = yield* actions.list({ state: "parked", limit: 1_000 })
      const calls = yield* actions.calls(deliveries)
      for (const { id, event, code, reason } of deliveries) {
        // Release 2 resumes these by itself.
        if (code === "payload_unreadable") continue
        const order = byEvent.get(event)!
        const { operation, state, key, sentAt } = calls.get(id)!.at(-1)!
        const context = `${reason}; ${about(order)}`
        assert.include(reason, `call ${operation}`, context)
        if (code === "call_refused") {
          assert.deepStrictEqual([state, order.handlesLastFailure], ["failed", false], context)
          yield* actions.retry(id)
          continue
        }
        assert.deepStrictEqual([code, state], ["outcome_unknown", "intent"], context)
        assert.isTrue(operation === "wire" || (operation === "card" && clock.now() - sentAt > 23 * HOUR_MS), context)
        const paid = ledger.payments(order.id).find((payment) => payment.key === key)
        yield* actions.resolve(id, paid === undefined ? { done: false } : { done: true, result: paid.receipt })
      }
    })

    const compareWithLedger = Effect.gen(function* () {
      assert.deepStrictEqual((yield* host.actions.list({ state: "failed" })).deliveries, [])
      const credits = new Map((yield* host.sql("select id, amount from credits")).map(({ id, amount }) => [id, amount]))
      for (const order of orders.values()) {
        const payments = ledger.payments(order.id)
        const paid = payments.map(({ step }) => order.steps[step]!.payment)
        assert.deepStrictEqual(paid, [...new Set(paid)], `paid twice; ${about(order)}`)
        const receipts = payments
          .map(({ receipt }) => receipt)
          .toSorted()
          .join()
        assert.strictEqual(credits.get(order.id), receipts, `the books differ from the ledger; ${about(order)}`)
        const steps = ledger.requests(order.id).map(({ step }) => step)
        assert.deepStrictEqual(steps, steps.toSorted(), `sent after a later call; ${about(order)}`)
        const skipped = order.steps.filter(({ payment }, step) => !paid.includes(payment) && !steps.includes(step))
        assert.isEmpty(skipped, `left undone; ${about(order)}`)
      }
    })

    for (let round = 0; round < ROUNDS; round++) {
      for (const releases of PHASES) {
        yield* clock.use(runPhase(releases))
        // Leases expire after one jump, and the keys of `card` after two.
        clock.jump(13 * HOUR_MS)
      }
      yield* Effect.flatMap(launch(2, Infinity), (process) =>
        workUntil(
          "every delivery has ended",
          Effect.andThen(Effect.orDie(operate(process)), noDeliveries("state not in ('succeeded', 'failed')")),
        ),
      ).pipe(Effect.scoped, clock.use)
      yield* compareWithLedger
      if (isSoak) console.info(`seed ${seed}: ${orders.size} orders agree with the ledger`)
    }
  },
  Effect.provideService(References.MinimumLogLevel, "None"),
)

for (const [name, stream, storage] of [
  ["SQLite", 1, Effect.sync(() => layerSqlite({ path: file("property.db") }))],
  [
    "PostgreSQL",
    2,
    Effect.map(
      runtimeDatabases(() => postgres.server),
      (url) => layerPostgres({ url }),
    ),
  ],
] as const) {
  describe(`random actions on ${name}`, { tags: [name] }, () => {
    it.live(
      "pay exactly once through refusals, timeouts, reruns, kills, deploys and rollbacks",
      () =>
        Effect.gen(function* () {
          yield* simulate(yield* storage, stream)
        }),
      ROUNDS * 240_000,
    )
  })
}
