/* What a program can rely on if the event store uses its own MikroORM on PostgreSQL. */
import { assert, it } from "@effect/vitest"
import { EntityManager, IsolationLevel, MikroORM, raw, TransactionPropagation } from "@mikro-orm/postgresql"
import { Clock, Duration, Effect } from "effect"
import { TestClock } from "effect/testing"
import { Action, Blockwatcher, EventStore, fromKysely, fromMikroOrm, layerSqlite } from "../../../core/index.ts"
import { currentTroubles } from "../../../core/plugin/trouble.ts"
import { ownPostgresServer } from "../../support/postgres-server.ts"
import { nameIn } from "../../support/postgres.ts"
import { wait, waitFor, waitUntil } from "../../support/wait.ts"
import { AT_ONCE, Noted } from "./contract/fixtures.ts"
import { Account, Credit, type Databases, entities, prepare, start } from "./program.ts"

const postgres = ownPostgresServer()

const open = Effect.fnUntraced(function* (options: { readonly entityManager?: typeof EntityManager<any> } = {}) {
  const clientUrl = yield* postgres.database
  const orm = yield* Effect.acquireRelease(
    wait(() => MikroORM.init({ entities, clientUrl, ...options })),
    (opened) => wait(() => opened.close(true)),
  )
  yield* wait(() => prepare(orm))
  const storage = layerSqlite({ path: ":memory:" })
  const databases: Databases = { name: "program", storage, store: EventStore.layer(orm) }
  return { orm, databases, sql: (text: string) => wait(() => postgres.server.execute(nameIn(clientUrl), text)) }
})

const credit = Action.async({
  name: "credit",
  on: Noted,
  run: async ({ em, event }) => em.create(Credit, { id: event.id, amount: "1" }),
})

it.live("a succeeded delivery outlasts a crash, although synchronous_commit was turned off after the start", () =>
  Effect.gen(function* () {
    const { sql } = yield* Effect.scoped(
      Effect.gen(function* () {
        const program = yield* open()
        const { actions, until, sql: inPool } = yield* start(program.databases, [credit])
        yield* Effect.andThen(actions.emit(Noted, { text: "" }), until("succeeded", "credit"))
        for (const setting of ["synchronous_commit = off", "wal_writer_delay = '10s'"])
          yield* program.sql(`alter system set ${setting}`)
        yield* program.sql("select pg_reload_conf()")
        yield* waitFor("it is off", inPool("show synchronous_commit"), ([row]) => row.synchronous_commit === "off")
        for (const text of "12345") yield* actions.emit(Noted, { text })
        yield* until("succeeded", "credit", 6)
        assert.deepStrictEqual(yield* inPool("show synchronous_commit"), [{ synchronous_commit: "off" }])
        return program
      }),
    )
    yield* wait(() => postgres.server.stop().then(() => postgres.server.resume()))
    assert.lengthOf(yield* sql("select id from credits"), 6)
  }),
)

it.live("joinRuns: false wraps no method, and holds for each kind of store", () =>
  Effect.gen(function* () {
    class Manager extends EntityManager<any> {}
    const { orm, databases } = yield* open({ entityManager: Manager })
    const parts = () => [Reflect.ownKeys(Manager.prototype), Reflect.ownKeys(orm.em), orm.config.get("context")]
    const before = parts()
    const options = { joinRuns: false }
    for (const [name, store] of [
      ["program", EventStore.layer(orm, options)],
      ["program", EventStore.postgres(yield* postgres.database, entities, options)],
      ["runtime", EventStore.layerRuntime({ entities, prepare, ...options })],
    ] as const) {
      const run = (): Promise<unknown> => started.orm.em.insert(Credit, { id: "a", amount: "1" })
      const action = Action.async({ name: "insert", on: Noted, retry: { maxAttempts: 1 }, run })
      const started = yield* start({ ...databases, name, store }, [action])
      assert.deepStrictEqual(parts(), before)
      yield* Effect.andThen(started.actions.emit(Noted, { text: "" }), started.until("succeeded", "insert"))
    }
    assert.throws(() => EventStore.layer(orm, { joinRuns: "false" as never }), /joinRuns.*true or false/s)
  }),
)

type Service = (injected: EntityManager) => Promise<unknown>

/** Calls each service from an action of its name, for two events. All deliveries must succeed. */
const callServices = Effect.fnUntraced(function* (services: Record<string, Service>) {
  const { orm } = yield* open()
  const actions = Object.entries(services).map(([name, service]) =>
    Action.async({ name, on: Noted, retry: { maxAttempts: 1 }, run: () => service(orm.em) }),
  )
  const storage = layerSqlite({ path: ":memory:" })
  const runtime = yield* Effect.acquireRelease(
    wait(() => Blockwatcher.start({ storage, eventStore: EventStore.layer(orm), actions })),
    (started) => wait(() => started.stop()),
  )
  for (const text of "ab") yield* wait(() => runtime.emit(Noted, { text }))
  const list = wait(async () => (await runtime.actions.list({})).deliveries)
  const deliveries = yield* waitFor("all have ended", list, (all) =>
    all.every(({ state }) => /succeeded|failed/.test(state)),
  )
  assert.deepStrictEqual(
    deliveries.flatMap(({ reason }) => reason ?? []),
    [],
  )
  const faults = (yield* wait(() => runtime.faults())).filter(({ cause }) => cause.startsWith("action_"))
  for (const { remedy } of faults) assert.match(remedy, /fromMikroOrm.*joinRuns: false/)
  return { deliveries, faults }
})

it.live("a critical fault names each delivery in which a service has caught a refusal", () =>
  Effect.gen(function* () {
    const { deliveries, faults } = yield* callServices({
      audit: (em) => Promise.try(() => em.insert(Credit, { id: "a", amount: "1" })).catch(() => {}),
    })
    assert.lengthOf(faults, 1)
    assert.include(faults[0], { cause: "action_refusal_caught", severity: "critical" })
    for (const part of ["audit", "em.insert", ...deliveries.map(({ id }) => id)]) assert.include(faults[0]!.text, part)
  }),
)

const LOCK = "select id from accounts for update"
const atLevel =
  (isolationLevel: IsolationLevel, more = {}): Service =>
  (injected) =>
    injected.transactional((em) => em.count(Account), { isolationLevel, ...more })
const inTransaction =
  (work: Service): Service =>
  (injected) =>
    injected.transactional(work)
const withSql = (text: string) => inTransaction((em) => em.execute(text))

const IGNORED: Record<string, Service> = {
  serializable: atLevel(IsolationLevel.SERIALIZABLE),
  "repeatable-read": atLevel(IsolationLevel.REPEATABLE_READ),
  "level-in-sql": withSql("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE"),
  "for-update": withSql(LOCK),
  "for-share": withSql("select id from accounts FOR /* ! */\n KEY SHARE"),
  "skip-locked": withSql("with a as (select id from accounts for no key update skip locked) table a"),
  table: withSql("lock table accounts; select 1"),
  advisory: withSql("select pg_advisory_xact_lock(1)"),
  builder: inTransaction((em) => em.qb(Account).select(raw("pg_try_advisory_xact_lock(1)")).execute()),
  kysely: inTransaction((em) => em.getKysely<any>().selectFrom("accounts").selectAll().forUpdate().execute()),
  connection: inTransaction((em) => em.getConnection().execute(LOCK, [], "all", em.getTransactionContext())),
  "without-transactional": (injected) => injected.execute(LOCK),
}

const HONOURED: Record<string, Service> = {
  "read-committed": atLevel(IsolationLevel.READ_COMMITTED),
  "new-transaction": atLevel(IsolationLevel.SERIALIZABLE, { propagation: TransactionPropagation.REQUIRES_NEW }),
  fork: (injected) => withSql(LOCK)(injected.fork()),
  "connections-transaction": (em) =>
    em.getConnection().transactional((on) => em.getConnection().execute(LOCK, [], "all", on)),
  words: withSql("select count(lock), 'for update' from (select 1 as lock) a -- for share"),
}

it.live("an isolation level or a lock that protects nothing is a critical fault", () =>
  Effect.gen(function* () {
    const { faults } = yield* callServices({ ...IGNORED, ...HONOURED })
    assert.sameMembers(
      faults.map(({ cause, severity, subject }) => `${severity} ${cause} ${subject}`),
      Object.keys(IGNORED).map((name) => `critical action_protection_ignored ${name}`),
    )
  }),
)

it.live.each([true, false])("fromMikroOrm ends these faults, and writes once, if joinRuns is %s", (joinRuns) =>
  Effect.gen(function* () {
    const { orm, databases, sql } = yield* open()
    let runs = 0
    const run = async () => {
      for (const name of ["serializable", "for-update", "kysely", "builder"]) await IGNORED[name]!(orm.em)
      await orm.em.insert(Credit, { id: `${++runs}`, amount: "1" })
      if (runs === 1) throw new Error("the first run fails")
    }
    const client = fromMikroOrm(orm, { isolation: "serializable" })
    const action = Action.async({ name: "real", on: Noted, retry: AT_ONCE, client, run })
    const { actions, until } = yield* start({ ...databases, store: EventStore.layer(orm, { joinRuns }) }, [action])
    yield* Effect.andThen(actions.emit(Noted, { text: "" }), until("succeeded", "real"))
    assert.deepStrictEqual(yield* sql("select id from credits"), [{ id: `${runs}` }])
    assert.isEmpty((yield* currentTroubles).filter(({ labels }) => labels["action"] === "real"))
  }),
)

for (const through of ["em", "client"]) {
  it.live(`an emit in a transaction of the program's ${through} is looked for at doubling intervals`, () =>
    Effect.gen(function* () {
      const { orm, databases } = yield* open()
      const clock = yield* TestClock.make()
      // The runner's other timers are of a second or more.
      const pauses: Array<number> = []
      const sleep = (time: Duration.Duration) => {
        if (Duration.toMillis(time) < 1_000) pauses.push(Duration.toMillis(time))
        return clock.sleep(time)
      }
      const untilPauses = (count: number) => waitUntil("the runner pauses", () => pauses.length >= count)
      const { actions, until } = yield* Effect.provideService(start(databases, [credit]), Clock.Clock, {
        ...clock,
        sleep,
      })
      yield* untilPauses(1)
      yield* Effect.gen(function* () {
        const em = orm.em.fork()
        yield* Effect.acquireRelease(
          wait(() => em.begin()),
          () => wait(() => em.commit()),
        )
        const client = fromKysely(orm.em.fork().getKysely(), { isolation: "repeatable read" })
        const options = through === "em" ? { em } : { client, tx: em.getTransactionContext() }
        pauses.length = 0
        yield* Effect.provideService(actions.emit(Noted, { text: "" }, options), Clock.Clock, clock)
        yield* untilPauses(1)
        for (let poll = 1; poll < 6; poll++) yield* Effect.andThen(clock.adjust(pauses.at(-1)!), untilPauses(poll + 1))
      }).pipe(Effect.scoped)

      assert.deepStrictEqual(pauses, [5, 10, 20, 40, 80, 160])
      yield* Effect.andThen(clock.adjust(160), until("succeeded", "credit"))
    }),
  )
}
