/* Programs that were right on 0.8.0, whose actions use `orm.em`. As its upgrade step says, the event store has another instance. */
import { defineEntity, LockMode, MikroORM, p } from "@mikro-orm/postgresql"
import { Action, type ActionContext, Blockwatcher, EventStore, EventType, layerSqlite } from "blockwatcher"
import { Effect, Schema } from "effect"
import { expect, it, onTestFinished } from "vitest"
import { postgresServer } from "../support/postgres-server.ts"
import { PATIENCE_MS } from "../support/wait.ts"

const postgres = postgresServer()

const Wallet = defineEntity({ name: "Wallet", properties: { id: p.text().primary(), balance: p.integer() } })
const Note = defineEntity({ name: "Note", properties: { id: p.integer().primary(), text: p.text().unique() } })
const Asked = EventType.make({ name: "asked", version: 1, schema: Schema.String })

type Run = (given: { readonly id: string; readonly attempt: number; readonly em: ActionContext["em"] }) => Promise<void>

const openOrm = async () => {
  const clientUrl = await Effect.runPromise(postgres.database)
  const orm = await MikroORM.init({ entities: [Wallet, Note], clientUrl, allowGlobalContext: true })
  onTestFinished(() => orm.close(true))
  await orm.schema.create()
  const notes = async () => (await orm.em.fork().findAll(Note)).map(({ text }) => text).toSorted()
  return { orm, notes, wallets: () => orm.em.fork().execute("select id, balance from wallet order by id") }
}

/** Runs an action for each id, and expects that all succeed without a fault. */
const handle = async (orm: MikroORM<any, any>, ids: ReadonlyArray<string>, run: Run) => {
  const attempts = new Map<string, number>()
  const action = Action.async({
    name: "handle",
    on: Asked,
    retry: { maxAttempts: 2, initialBackoffMs: 1, maxBackoffMs: 1 },
    run: ({ em, event: { payload: id } }) => {
      attempts.set(id, (attempts.get(id) ?? 0) + 1)
      return run({ id, attempt: attempts.get(id)!, em })
    },
  })
  const ofStore = await MikroORM.init({ entities: [Wallet, Note], clientUrl: orm.config.get("clientUrl")! })
  onTestFinished(() => ofStore.close(true))
  const runtime = await Blockwatcher.start({
    storage: layerSqlite({ path: ":memory:" }),
    eventStore: EventStore.layer(ofStore),
    actions: [action],
  })
  onTestFinished(() => runtime.stop())
  for (const id of ids) await runtime.emit(Asked, id)
  const ended = async () =>
    (await runtime.actions.list({})).deliveries.filter(({ state }) => state === "succeeded" || state === "failed")
  await expect.poll(ended, { timeout: PATIENCE_MS }).toHaveLength(ids.length)
  expect((await ended()).map(({ state, reason }) => reason ?? state)).toEqual(ids.map(() => "succeeded"))
  expect((await runtime.faults()).filter(({ cause }) => cause.startsWith("action_"))).toEqual([])
}

const failOnce = (attempt: number): void => {
  if (attempt === 1) throw new Error("the first run fails")
}

it("an upsert writes its row once", async () => {
  const { orm, wallets } = await openOrm()
  await handle(orm, ["a"], async ({ id, attempt }) => {
    await orm.em.upsert(Wallet, { id, balance: 5 })
    failOnce(attempt)
  })
  expect(await wallets()).toEqual([{ id: "a", balance: 5 }])
})

it("idempotent SQL writes its rows once", async () => {
  const { orm, notes } = await openOrm()
  const insert = "insert into note (text) values (?) on conflict do nothing"
  await handle(orm, ["a"], async ({ attempt }) => {
    await orm.em.execute(insert, ["manager"])
    await orm.em.getConnection().execute(insert, ["connection"])
    failOnce(attempt)
  })
  expect(await notes()).toEqual(["connection", "manager"])
})

it("a lock lets one of eight withdrawals through", async () => {
  const { orm, notes, wallets } = await openOrm()
  await orm.em.fork().insert(Wallet, { id: "a", balance: 100 })
  await handle(orm, [..."12345678"], ({ id }) =>
    orm.em.transactional(
      async (em) => {
        const wallet = await em.findOneOrFail(Wallet, "a", { lockMode: LockMode.PESSIMISTIC_WRITE })
        if (wallet.balance < 60 || (await em.count(Note, { text: id })) > 0) return
        wallet.balance -= 60
        em.create(Note, { text: id })
      },
      { clear: true },
    ),
  )
  expect(await wallets()).toEqual([{ id: "a", balance: 40 }])
  expect(await notes()).toHaveLength(1)
})

it("a generated key is known after the flush", async () => {
  const { orm, wallets } = await openOrm()
  await handle(orm, ["a"], async ({ id: text, attempt, em }) => {
    const note = (await orm.em.findOne(Note, { text })) ?? orm.em.create(Note, { text })
    await orm.em.flush()
    em.create(Wallet, { id: `of note ${note.id}`, balance: 0 })
    failOnce(attempt)
  })
  expect(await wallets()).toEqual([{ id: "of note 1", balance: 0 }])
})

it("a marker that commits before a send keeps a rerun from sending again", async () => {
  const { orm } = await openOrm()
  const sent: Array<string> = []
  await handle(orm, ["a"], async ({ id: text, attempt }) => {
    if ((await orm.em.count(Note, { text })) > 0) return
    await orm.em.transactional(async (em) => void em.create(Note, { text }))
    sent.push(text)
    failOnce(attempt)
  })
  expect(sent).toEqual(["a"])
})

it("a shared queue keeps every write, although the run that drains it fails", async () => {
  const { orm, notes } = await openOrm()
  const queue: Array<{ readonly text: string; readonly resolve: () => void }> = []
  const drain = async () => {
    for (const { text, resolve } of queue) await orm.em.persist(orm.em.create(Note, { text })).flush().then(resolve)
  }
  await handle(orm, ["a", "b"], async ({ id: text, attempt }) => {
    if (attempt > 1) return
    const { promise: written, resolve } = Promise.withResolvers<void>()
    if (queue.push({ text, resolve }) < 2) return written
    await drain()
    failOnce(attempt)
  })
  expect(await notes()).toEqual(["a", "b"])
})

it("a timer that a failed run has started goes on writing", async () => {
  const { orm, notes } = await openOrm()
  const buffer: Array<string> = []
  const written = Promise.withResolvers<unknown>()
  const write = async (text: string) => orm.em.persist(orm.em.create(Note, { text })).flush()
  const writeBuffer = () => buffer.splice(0).forEach((text) => write(text).then(written.resolve, written.resolve))
  let timer: NodeJS.Timeout | undefined
  onTestFinished(() => clearInterval(timer))
  await handle(orm, ["a"], async ({ id, attempt }) => {
    timer ??= setInterval(writeBuffer, 5)
    failOnce(attempt)
    buffer.push(id)
  })
  expect(await written.promise).toBeUndefined()
  expect(await notes()).toEqual(["a"])
})
