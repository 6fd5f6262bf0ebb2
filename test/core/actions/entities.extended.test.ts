/* Actions on entities with relations, custom types and subscribers, which those of the contract lack. */
import { assert, it } from "@effect/vitest"
import { defineEntity, type EntityManager, p, Type } from "@mikro-orm/core"
import { Effect, Latch } from "effect"
import { Action, EventStore, layerSqlite } from "../../../core/index.ts"
import { Deposited, Noted } from "./contract/fixtures.ts"
import { Account, start } from "./program.ts"

const Wallet = defineEntity({
  name: "Wallet",
  properties: {
    id: p.text().primary(),
    tenant: p.text().columnType("text collate nocase").nullable(),
    owner: () => p.oneToOne(Account).owner().nullable(),
    payees: () => p.manyToMany(Account),
  },
})

class Amount extends Type<string, string> {
  override convertToDatabaseValue(value: string) {
    return BigInt(value).toString()
  }
  override getColumnType() {
    return "text"
  }
}

const Fee = defineEntity({ name: "Fee", properties: { id: p.text().primary(), amount: p.type(Amount) } })

const databases = {
  name: "runtime",
  storage: layerSqlite({ path: ":memory:" }),
  store: EventStore.layerRuntime({ entities: [Account, Wallet, Fee], prepare: (orm) => orm.schema.update() }),
}

interface Mistake {
  readonly name: string
  readonly tenant?: string
  readonly run: (em: EntityManager) => Promise<unknown>
  readonly reason: string
}

const MISTAKES: ReadonlyArray<Mistake> = [
  {
    name: "a change of a collection in a fork",
    run: async (em) => {
      const fork = em.fork()
      const wallet = await fork.findOneOrFail(Wallet, "old", { populate: ["payees"] })
      wallet.payees.add(await fork.findOneOrFail(Account, "theirs"))
    },
    reason: "Wallet was changed outside the action's EntityManager",
  },
  {
    name: "a one-to-one link to another tenant",
    tenant: "a",
    run: async (em) => em.create(Wallet, { id: "new", owner: "theirs" }),
    reason: "an entity of another tenant",
  },
  {
    name: "a read of a tenant in another case",
    tenant: "B",
    run: (em) => em.findAll(Wallet),
    reason: "an entity of another tenant was read",
  },
  {
    name: "a value that its type cannot convert",
    run: async (em) => (em.create(Fee, { id: "new", amount: "1" }).amount = "1.5"),
    reason: "1.5",
  },
]

it.live.each(MISTAKES)("$name fails the delivery", ({ tenant, run, reason }) =>
  Effect.gen(function* () {
    const action = Action.async({ name: "acts", on: Noted, retry: { maxAttempts: 1 }, run: ({ em }) => run(em) })
    const { actions, sql, until } = yield* start(databases, [action])
    yield* sql("insert into accounts (id, tenant, balance) values ('theirs', 'b', '0')")
    yield* sql("insert into wallet (id, tenant) values ('old', 'b')")
    yield* actions.emit(Noted, { text: "" }, tenant === undefined ? {} : { tenant })
    assert.include((yield* until("failed", "acts")).reason, reason)
  }),
)

it.live("a subscriber sees each entity of runs that commit together, and its events commit with them", () =>
  Effect.gen(function* () {
    const ids = [..."abcd"]
    const allRun = yield* Latch.make()
    let runs = 0
    const open = Action.make({
      name: "open",
      on: Noted,
      run: ({ em, event }) => {
        em.create(Fee, { id: event.payload.text, amount: "0" })
        return ++runs === ids.length ? allRun.open : allRun.await
      },
    })
    const { actions, orm, sql, until } = yield* start(databases, [open])
    orm.em.getEventManager().registerSubscriber({
      afterCreate: async ({ em, entity }) => {
        await Effect.runPromise(actions.emit(Deposited, { id: entity.id, amount: 0n }, { em }))
      },
    })
    for (const text of ids) yield* actions.emit(Noted, { text })
    yield* until("succeeded", "open", ids.length)
    const events = yield* sql("select payload from blockwatcher_events where type = 'deposited'")
    assert.sameMembers(
      events.map(({ payload }) => JSON.parse(payload).id),
      ids,
    )
  }),
)
