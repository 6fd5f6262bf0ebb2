/* What a program can rely on if the event store uses its own MikroORM on PostgreSQL. */
import { assert, it } from "@effect/vitest"
import { type EntityManager, IsolationLevel, MikroORM, raw } from "@mikro-orm/postgresql"
import { Clock, Duration, Effect } from "effect"
import { TestClock } from "effect/testing"
import { Action, EventStore, fromKysely, fromMikroOrm, layerSqlite } from "../../../core/index.ts"
import { currentTroubles } from "../../../core/plugin/trouble.ts"
import { ownPostgresServer } from "../../support/postgres-server.ts"
import { nameIn } from "../../support/postgres.ts"
import { wait, waitFor, waitUntil } from "../../support/wait.ts"
import { AT_ONCE, Noted } from "./contract/fixtures.ts"
import { Account, Credit, type Databases, entities, prepare, start } from "./program.ts"

const postgres = ownPostgresServer()

const open = Effect.fnUntraced(function* () {
  const clientUrl = yield* postgres.database
  const orm = yield* Effect.acquireRelease(
    wait(() => MikroORM.init({ entities, clientUrl })),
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

type Service = (injected: EntityManager) => Promise<unknown>

const LOCK = "select id from accounts for update"
const atLevel =
  (isolationLevel: IsolationLevel): Service =>
  (injected) =>
    injected.transactional((em) => em.count(Account), { isolationLevel })
const inTransaction =
  (work: Service): Service =>
  (injected) =>
    injected.transactional(work)
const withSql = (text: string) => inTransaction((em) => em.execute(text))

const PROTECTED: ReadonlyArray<Service> = [
  atLevel(IsolationLevel.SERIALIZABLE),
  withSql(LOCK),
  inTransaction((em) => em.qb(Account).select(raw("pg_try_advisory_xact_lock(1)")).execute()),
  inTransaction((em) => em.getKysely<any>().selectFrom("accounts").selectAll().forUpdate().execute()),
]

it.live("fromMikroOrm allows locks and levels, and writes once", () =>
  Effect.gen(function* () {
    const { orm, databases, sql } = yield* open()
    let runs = 0
    const run = async () => {
      for (const service of PROTECTED) await service(orm.em)
      await orm.em.insert(Credit, { id: `${++runs}`, amount: "1" })
      if (runs === 1) throw new Error("the first run fails")
    }
    const client = fromMikroOrm(orm, { isolation: "serializable" })
    const action = Action.async({ name: "real", on: Noted, retry: AT_ONCE, client, run })
    const { actions, until } = yield* start(databases, [action])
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
