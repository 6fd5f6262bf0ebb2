/* Withdrawals through a service of NestJS. Node runs no decorators, so they are applied as the compiler would. */
import { createRequire } from "node:module"
import { join } from "node:path"
import { type EntityRepository, LockMode, MikroORM } from "@mikro-orm/core"
import { EntityManager, PostgreSqlDriver } from "@mikro-orm/postgresql"
import {
  Action,
  Blockwatcher,
  EventStore,
  EventType,
  fromMikroOrm,
  layerSqlite,
  Schema,
  type Started,
} from "../../../../core/index.ts"
import { programPath } from "../../../support/programs.ts"
import { Balance } from "./libraries.ts"

const load = createRequire(join(programPath("nestjs"), "package.json"))
const { Inject, Injectable, Module } = load("@nestjs/common")
const { InjectRepository, MikroOrmModule } = load("@mikro-orm/nestjs")

const Requested = EventType.make({ name: "requested", version: 1, schema: Schema.Int })
const Debited = EventType.make({ name: "debited", version: 1, schema: Schema.Int })

class Withdrawals {
  readonly #em: EntityManager
  readonly #accounts: EntityRepository<any>

  constructor(em: EntityManager, accounts: EntityRepository<any>) {
    this.#em = em
    this.#accounts = accounts
  }

  withdraw(amount: number): Promise<void> {
    return this.#em.transactional(async () => {
      await this.#accounts.findOneOrFail("a", { lockMode: LockMode.PESSIMISTIC_WRITE })
      const [entries] = await this.#em.execute("select sum(amount) from entries")
      if (Number(entries!["sum"]) < amount) return
      await this.#em.execute("insert into entries values (?)", [-amount])
      await runtime.actions.emit(Debited, amount, { em: this.#em })
    })
  }
}
Inject(EntityManager)(Withdrawals, undefined, 0)
InjectRepository(Balance)(Withdrawals, undefined, 1)
Injectable()(Withdrawals)

// oxlint-disable-next-line typescript/no-extraneous-class -- a module of NestJS is an empty class
class App {}
const database = { driver: PostgreSqlDriver, entities: [Balance], clientUrl: process.argv[2], pool: { max: 16 } }
Module({ imports: [MikroOrmModule.forRoot(database), MikroOrmModule.forFeature([Balance])], providers: [Withdrawals] })(
  App,
)

const app = await load("@nestjs/core").NestFactory.createApplicationContext(App)
const orm: MikroORM = app.get(MikroORM)
const allHaveBegun = Promise.withResolvers<void>()
let runs = 0
const debit = Action.make({
  name: "debit",
  on: Requested,
  client: fromMikroOrm(orm, { isolation: "read committed" }),
  run: async ({ event }) => {
    if (++runs === 8) allHaveBegun.resolve()
    await allHaveBegun.promise
    await app.get(Withdrawals).withdraw(event.payload)
  },
})
const pay = Action.make({ name: "pay", on: Debited, run: async ({ event }) => console.log(`pays ${event.payload}`) })
const runtime: Started = await Blockwatcher.start({
  storage: layerSqlite({ path: "runtime.db" }),
  eventStore: EventStore.layer(orm),
  plugins: [],
  actions: [debit, pay],
})
process.once("SIGTERM", async () => {
  console.log(`${runs} runs, ${(await runtime.faults()).length} faults`)
  await runtime.stop()
  await app.close()
})
for (let i = 0; i < 8; i++) await runtime.actions.emit(Requested, 60)
console.log("emitted")
