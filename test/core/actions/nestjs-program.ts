/* A ledger on NestJS. Node runs no decorators, so they are applied as the compiler would. */
import { createRequire } from "node:module"
import { join } from "node:path"
import { EntityManager, type EntityRepository, MikroORM } from "@mikro-orm/core"
import { SqliteDriver } from "@mikro-orm/sqlite"
import { Action, Blockwatcher, EventStore, layerSqlite, type Started } from "../../../core/index.ts"
import evmRpc, { evmEvent } from "../../../plugins/sources/evm-rpc/index.ts"
import { programPath } from "../../support/programs.ts"
import { Account, entities, prepare } from "./program.ts"

const load = createRequire(join(programPath("nestjs"), "package.json"))
const { Controller, Get, Inject, Injectable, Module, Param, Post } = load("@nestjs/common")
const { InjectRepository, MikroOrmModule } = load("@mikro-orm/nestjs")

const deposits = evmEvent({
  id: "deposits",
  network: "local",
  event: "event Transfer(address indexed from, address indexed to, uint256 value)",
  args: { to: { list: "customers" } },
})

class Accounts {
  readonly em: EntityManager
  readonly repository: EntityRepository<any>

  constructor(em: EntityManager, repository: EntityRepository<any>) {
    this.em = em
    this.repository = repository
  }

  async add(address: string, amount: bigint): Promise<void> {
    const id = address.toLowerCase()
    const account = (await this.repository.findOne(id)) ?? this.repository.create({ id, balance: "0" })
    account.balance = `${BigInt(account.balance) + amount}`
    await this.em.flush()
  }
}

class Customers {
  readonly #orm: MikroORM
  readonly #accounts: Accounts
  #runtime!: Started

  constructor(orm: MikroORM, accounts: Accounts) {
    this.#orm = orm
    this.#accounts = accounts
  }

  async onModuleInit(): Promise<void> {
    await prepare(this.#orm)
    const hasFailed = new Set<string>()
    const credit = Action.whileStanding({
      on: deposits,
      retry: { initialBackoffMs: 1 },
      apply: async ({ event: { id, payload } }) => {
        await this.#accounts.add(payload.args.to, payload.args.value)
        if (hasFailed.has(id)) return
        hasFailed.add(id)
        throw new Error("each first run fails")
      },
      revert: ({ event: { payload } }) => this.#accounts.add(payload.args.to, -payload.args.value),
    })
    const config = { chain_id: 31337, urls: [process.argv[2]!], confirmations: 0, poll_interval_ms: 100 }
    this.#runtime = await Blockwatcher.start({
      storage: layerSqlite({ path: "runtime.db" }),
      eventStore: EventStore.layer(this.#orm),
      plugins: [evmRpc],
      actions: [credit],
      resources: { networks: [{ id: "local", module: "evm-rpc", config }], lists: [{ id: "customers", values: [] }] },
    })
  }

  async beforeApplicationShutdown(): Promise<void> {
    await this.#runtime.stop()
  }

  add(address: string): Promise<void> {
    return this.#accounts.em.transactional(async () => {
      await this.#accounts.add(address, 0n)
      await this.#runtime.resources.changeList("customers", { add: [address] })
    })
  }

  async show(address: string) {
    const handled = await this.#runtime.actions.count({ state: "succeeded" })
    return { handled, balance: (await this.#accounts.repository.findOneOrFail(address)).balance }
  }
}

Inject(EntityManager)(Accounts, undefined, 0)
InjectRepository(Account)(Accounts, undefined, 1)
Injectable()(Accounts)
for (const [place, token] of [MikroORM, Accounts].entries()) Inject(token)(Customers, undefined, place)
for (const [name, method] of Object.entries({ add: Post, show: Get })) {
  Param("address")(Customers.prototype, name, 0)
  method(":address")(Customers.prototype, name, Object.getOwnPropertyDescriptor(Customers.prototype, name))
}
Controller("customers")(Customers)

// oxlint-disable-next-line typescript/no-extraneous-class -- a module of NestJS is an empty class
class App {}
const database = { driver: SqliteDriver, entities, dbName: "ledger.db", driverOptions: { timeout: 0 } }
Module({
  imports: [MikroOrmModule.forRoot(database), MikroOrmModule.forFeature([Account])],
  providers: [Accounts],
  controllers: [Customers],
})(App)

const app = await load("@nestjs/core").NestFactory.create(App)
await app.listen(0, "127.0.0.1")
// Unlike NestJS's own hook, this ends the process only if nothing is left running.
process.once("SIGTERM", () => app.close())
console.log(`open ${await app.getUrl()}`)
