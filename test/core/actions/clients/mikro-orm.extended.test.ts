import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { defineEntity, IsolationLevel, p, TransactionPropagation } from "@mikro-orm/core"
import { MikroORM } from "@mikro-orm/postgresql"
import { MikroORM as OnSqlite } from "@mikro-orm/sqlite"
import { Effect } from "effect"
import { Action, Blockwatcher, EventStore, fromMikroOrm, layerSqlite } from "../../../../core/index.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { nameIn } from "../../../support/postgres.ts"
import { launchNode, temporaryFolder } from "../../../support/process.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { AT_ONCE, Deposited, Noted } from "../contract/fixtures.ts"
import { start } from "../program.ts"
import { reasonOf, storeAt } from "./contract.ts"
import { TABLES } from "./libraries.ts"

const postgres = postgresServer()

const Note = defineEntity({
  name: "Note",
  properties: { id: p.integer().primary(), text: p.text(), version: p.integer().version() },
})

const open = Effect.gen(function* () {
  const url = yield* postgres.database
  const orm = yield* Effect.acquireRelease(
    wait(() => MikroORM.init({ clientUrl: url, entities: [Note], logger: () => {} })),
    (opened) => wait(() => opened.close()),
  )
  yield* wait(() => orm.schema.create())
  const sql = (statement: string) => postgres.server.execute(nameIn(url), statement)
  const texts = wait(async () => (await sql("select text from note order by id")).map((row) => row["text"]))
  return { url, orm, em: orm.em, client: fromMikroOrm(orm, { isolation: "read committed" }), sql, texts }
})

type Opened = Effect.Success<typeof open>

describe.each([
  { name: "the same ORM", storeOf: ({ orm }: Opened) => EventStore.layer(orm) },
  { name: "another ORM", storeOf: ({ url }: Opened) => EventStore.postgres(`${url}?schema=blockwatcher`) },
])("with an event store on $name", ({ storeOf }) => {
  it.live("a service's native writes, generated keys, savepoints and events take effect once", () =>
    Effect.gen(function* () {
      const opened = yield* open
      const { em, client, texts } = opened
      const ODD = "it's ? or $1 \\"
      let runs = 0
      const service = Action.async({
        name: "service",
        on: Deposited,
        client,
        retry: AT_ONCE,
        run: async ({ matches }): Promise<void> => {
          await em.getRepository(Note).insert({ text: "native" })
          const note = em.create(Note, { text: "flushed" })
          await em.flush()
          assert.isNumber(note.id)
          assert.lengthOf(await em.getKysely({ convertValues: true }).selectFrom("note").selectAll().execute(), 2)
          const undone = em.transactional(async () => {
            await em.insert(Note, { text: "undone" })
            await runtime.actions.emit(Noted, { text: "undone" }, { em })
            await em.execute("select 1 / 0")
          })
          assert.include(await undone.catch(String), "division by zero")
          await em.transactional(() => runtime.actions.emit(Noted, { text: ODD }, { em, tenant: "other" }))
          em.create(Note, { text: "left to the run" })
          // The runtime's own ORMs must not take the action's manager for theirs.
          assert.isNull(await matches.state("none"))
          assert.strictEqual(await runtime.actions.count({ action: "hear" }), 0)
          if (++runs === 1) throw new Error("the first run fails")
        },
      })
      const hear = Action.make({
        name: "hear",
        on: Noted,
        client,
        run: async ({ tx, tenant, event }) => tx.create(Note, { text: `${tenant}: ${event.payload.text}` }),
      })
      const options = { storage: layerSqlite({ path: ":memory:" }), eventStore: storeOf(opened), plugins: [] }
      const runtime = yield* Effect.acquireRelease(
        wait(() => Blockwatcher.start({ ...options, actions: [service, hear] })),
        (started) => wait(() => started.stop()),
      )
      yield* wait(() => runtime.actions.emit(Deposited, { id: "", amount: 1n }, { tenant: "acme" }))
      const { deliveries } = yield* waitFor(
        "all have ended",
        wait(() => runtime.actions.list({})),
        (page) => page.deliveries.every(({ state }) => state === "succeeded" || state === "failed"),
      )
      assert.lengthOf(deliveries, 2, deliveries[0]!.reason ?? "")
      assert.deepStrictEqual(yield* texts, ["native", "flushed", "left to the run", `acme: ${ODD}`])
    }),
  )
})

it.live("a service that emits its own event again stops at the limit of a chain", () =>
  Effect.gen(function* () {
    const { url, em, client } = yield* open
    const run = (): Effect.Effect<unknown, unknown> => started.actions.emit(Noted, { text: "" }, { client, tx: em })
    const started = yield* start(storeAt(url), [Action.make({ name: "echo", on: Noted, client, run })])
    yield* started.actions.emit(Noted, { text: "" })
    assert.strictEqual((yield* started.until("failed", "echo")).code, "event_chain_limit")
  }),
)

it.live("a stale version is a conflict, which uses up no attempt", () =>
  Effect.gen(function* () {
    const { url, em, client, sql, texts } = yield* open
    yield* wait(() => sql("insert into note (text) values ('a')"))
    const run = async () => {
      const note = await em.findOneOrFail(Note, 1)
      if (note.version === 1) await sql("update note set text = 'ab', version = 2")
      note.text += "c"
    }
    const action = Action.make({ name: "append", on: Noted, client, retry: { maxAttempts: 1 }, run })
    const { actions, until } = yield* start(storeAt(url), [action])
    yield* Effect.andThen(actions.emit(Noted, { text: "" }), until("succeeded", "append"))
    assert.deepStrictEqual(yield* texts, ["abc"])
  }),
)

it.live("a service that asks for a stricter level than its run has fails, and names the option", () =>
  Effect.gen(function* () {
    const { url, orm, em, client, texts } = yield* open
    const asking = (name: string, given: typeof client, propagation: TransactionPropagation) =>
      Action.make({
        name,
        on: Noted,
        client: given,
        retry: { maxAttempts: 1 },
        run: () =>
          em.transactional(() => em.insert(Note, { text: name }), {
            isolationLevel: IsolationLevel.SERIALIZABLE,
            propagation,
          }),
      })
    const { actions, until } = yield* start({ ...storeAt(url), store: EventStore.layer(orm) }, [
      asking("nested", client, TransactionPropagation.NESTED),
      asking("required", client, TransactionPropagation.REQUIRED),
      asking("strict", fromMikroOrm(orm, { isolation: "serializable" }), TransactionPropagation.NESTED),
    ])
    yield* actions.emit(Noted, { text: "" })
    for (const name of ["nested", "required"])
      assert.include((yield* until("failed", name)).reason, 'isolation: "serializable"')
    yield* until("succeeded", "strict")
    assert.deepStrictEqual(yield* texts, ["strict"])
  }),
)

it.live("a service that catches the refusal of its transaction fails the run, instead of losing its write", () =>
  Effect.gen(function* () {
    const { url, orm, em, client, texts } = yield* open
    const write = () => em.insert(Note, { text: "credit" })
    const services: Readonly<Record<string, () => Promise<unknown>>> = {
      level: () => em.transactional(write, { isolationLevel: IsolationLevel.SERIALIZABLE }),
      begin: () => em.begin().then(write),
      rollback: () => write().then(() => em.rollback()),
    }
    const catching = Object.entries(services).map(([name, service]) =>
      Action.make({ name, on: Noted, client, retry: { maxAttempts: 1 }, run: () => service().catch(() => {}) }),
    )
    const { actions } = yield* start({ ...storeAt(url), store: EventStore.layer(orm) }, catching)
    yield* actions.emit(Noted, { text: "" })
    const { deliveries } = yield* waitFor("all have ended", actions.list({}), (page) =>
      page.deliveries.every(({ state }) => state === "succeeded" || state === "failed"),
    )
    assert.deepStrictEqual(
      deliveries.map(({ state }) => state),
      ["failed", "failed", "failed"],
    )
    assert.isEmpty(yield* texts)
  }),
)

it.live("the pool gets back a connection that breaks in a transaction", () =>
  Effect.gen(function* () {
    const { em, client } = yield* open
    yield* reasonOf(
      wait(() =>
        client.transaction(async (tx) => void (await tx.execute("select pg_terminate_backend(pg_backend_pid())"))),
      ),
    )
    const pool = yield* wait(() => em.getConnection().getNativeClient())
    yield* waitFor(
      "none is in use",
      Effect.sync(() => pool.totalCount - pool.idleCount),
      (count) => count === 0,
    )
  }),
)

it("a manager, and an ORM on SQLite, are refused", () => {
  const orm = new OnSqlite({ dbName: ":memory:", entities: [Note] })
  assert.throws(() => fromMikroOrm(orm.em as never, { isolation: "repeatable read" }), /must be a MikroORM/)
  assert.throws(() => fromMikroOrm(orm, { isolation: "repeatable read" }), /must be on PostgreSQL/)
})

it.live("a service of NestJS with a pessimistic lock pays one of eight withdrawals, each in one run", () =>
  Effect.gen(function* () {
    const url = yield* postgres.database
    const sql = (statement: string) => wait(() => postgres.server.execute(nameIn(url), statement))
    yield* sql(`${TABLES}; create table entries as select 100 as amount`)
    const cwd = yield* temporaryFolder
    const program = yield* launchNode([join(import.meta.dirname, "nestjs-program.ts"), url], { cwd, env: {} })
    yield* program.waitUntil("it has emitted", () => program.output.stdout.includes("emitted"))
    const unfinished = sql("select state from blockwatcher_action_deliveries where state <> 'succeeded'")
    yield* waitFor("all have succeeded", unfinished, (rows) => rows.length === 0)
    assert.deepStrictEqual(yield* sql("select sum(amount)::integer from entries"), [{ sum: 40 }])
    assert.strictEqual(yield* program.stop, 0)
    assert.lengthOf(program.output.stdout.match(/^pays 60$/gm)!, 1)
    assert.include(program.output.stdout, "8 runs, 0 faults")
  }),
)
