/* One ledger on each library of clients. The libraries are no dependencies, so they have no types here. */
import { execFileSync } from "node:child_process"
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { dirname, join } from "node:path"
import { defineEntity, LockMode, p } from "@mikro-orm/core"
import { MikroORM } from "@mikro-orm/postgresql"
import { Effect, ManagedRuntime } from "effect"
import {
  type DatabaseClient,
  fromDrizzle,
  fromEffectSql,
  fromKysely,
  fromMikroOrm,
  fromPg,
  fromPrisma,
  runEffect,
} from "../../../../core/index.ts"
import { effectOf } from "../../../../core/plugin/guard/call.ts"
import { programPath } from "../../../support/programs.ts"

/** The `node_modules` that holds all of the libraries. */
export const installed = (): string => dirname(programPath("database-clients"))

export const load = (name: string) => createRequire(join(installed(), "package.json"))(name)

const loadOther = (name: string) => createRequire(join(programPath("other-database-clients"), "../package.json"))(name)

export const Balance = defineEntity({
  name: "Balance",
  tableName: "accounts",
  properties: { id: p.text().primary(), balance: p.integer() },
})

export const TABLES = `create table accounts (id text primary key, balance integer not null);
  insert into accounts values ('a', 0), ('b', 0)`

const PRISMA_SCHEMA = `
generator client {
  provider = "prisma-client"
  output = "./prisma"
  moduleFormat = "esm"
  importFileExtension = "ts"
}
datasource db {
  provider = "postgresql"
}
model accounts {
  id String @id
  balance Int
}`

/** Makes a folder a project that has the libraries, but no copy of Effect. */
export const linkLibraries = (folder: string): void => {
  mkdirSync(join(folder, "node_modules"), { recursive: true })
  for (const name of ["pg", "postgres", "@types", "drizzle-orm", "kysely", "prisma", "@prisma"])
    symlinkSync(join(installed(), name), join(folder, "node_modules", name))
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }')
}

/** Generates Prisma's client as `prisma/client.ts` in a new folder, which finds the libraries. */
export const generatePrisma = (folder: string): void => {
  linkLibraries(folder)
  writeFileSync(join(folder, "schema.prisma"), PRISMA_SCHEMA)
  // Prisma would look for updates, and download the engine that only its migrations need.
  const env = { ...process.env, CHECKPOINT_DISABLE: "1", PRISMA_SCHEMA_ENGINE_BINARY: process.execPath }
  execFileSync(process.execPath, [join(installed(), "prisma/build/index.js"), "generate"], {
    cwd: folder,
    env,
    stdio: "pipe",
  })
}

export interface Ledger {
  readonly client: DatabaseClient
  /** The instance of MikroORM or Prisma. */
  readonly orm?: any
  readonly read: (tx: any, id: string) => Promise<number>
  readonly write: (tx: any, id: string, balance: number) => PromiseLike<unknown>
  /** Runs work in a transaction that the program opens itself. */
  readonly transaction: (work: (tx: unknown) => Effect.Effect<unknown, unknown>) => Promise<unknown>
  readonly close: () => Promise<unknown>
}

export interface Opening {
  readonly url: string
  readonly poolSize: number
  readonly isolation: DatabaseClient["isolation"]
  /** The folder of `generatePrisma`. */
  readonly folder: string
}

const ignore = () => {}

/** typeorm-transactional can be initialised only once in a process. */
let typeOrmContext: unknown

const poolOf = ({ url, poolSize }: Opening) =>
  new (load("pg").Pool)({ connectionString: url, max: poolSize }).on("error", ignore)

const through =
  (transaction: DatabaseClient["transaction"]): Ledger["transaction"] =>
  async (work) =>
    transaction((tx) => Effect.runPromise(Effect.asVoid(work(tx))))

const onPg = (pool: any, client: DatabaseClient): Ledger => ({
  client,
  read: async (tx, id) => {
    const lock = client.isolation === "read committed" ? "for update" : ""
    return (await tx.query(`select balance from accounts where id = $1 ${lock}`, [id])).rows[0].balance
  },
  write: (tx, id, balance) => tx.query("update accounts set balance = $2 where id = $1", [id, balance]),
  transaction: through(client.transaction),
  close: () => pool.end(),
})

const onDrizzle = (db: any, { isolation }: Opening, from = load): Ledger => {
  const { integer, pgTable, text } = from("drizzle-orm/pg-core")
  const accounts = pgTable("accounts", { id: text().primaryKey(), balance: integer() })
  const is = (id: string) => from("drizzle-orm").eq(accounts.id, id)
  return {
    client: fromDrizzle(db, { isolation }),
    read: async (tx, id) => (await tx.select().from(accounts).where(is(id)))[0].balance,
    write: (tx, id, balance) => tx.update(accounts).set({ balance }).where(is(id)),
    transaction: through((work) => db.transaction(work)),
    close: () => db.$client.end({ timeout: 0 }),
  }
}

const onPostgresJs =
  (from: typeof load, connect: (url: string, options: object) => unknown) => async (opening: Opening) => {
    const client = connect(opening.url, { max: opening.poolSize })
    return onDrizzle(from("drizzle-orm/postgres-js").drizzle({ client }), opening, from)
  }

const onKysely =
  (from: typeof load) =>
  async (opening: Opening): Promise<Ledger> => {
    const { CamelCasePlugin, Kysely, PostgresDialect } = from("kysely")
    const pool = poolOf(opening).on("connect", (connection: any) => connection.on("error", ignore))
    const db = new Kysely({ dialect: new PostgresDialect({ pool }), plugins: [new CamelCasePlugin()] })
    return {
      client: fromKysely(db, { poolSize: opening.poolSize, isolation: opening.isolation }),
      read: async (tx, id) => (await tx.selectFrom("accounts").selectAll().where("id", "=", id).execute())[0].balance,
      write: (tx, id, balance) => tx.updateTable("accounts").set({ balance }).where("id", "=", id).execute(),
      transaction: through((work) => db.transaction().execute(work)),
      close: () => db.destroy(),
    }
  }

export const LIBRARIES = {
  pg: async (opening) => {
    const pool = poolOf(opening)
    return onPg(pool, fromPg(pool, { isolation: opening.isolation }))
  },
  Drizzle: async (opening) => {
    const pool = poolOf(opening)
    return { ...onDrizzle(load("drizzle-orm/node-postgres").drizzle(pool), opening), close: () => pool.end() }
  },
  "Drizzle on postgres.js": onPostgresJs(load, (url, options) => load("postgres").default(url, options)),
  "Drizzle on postgres.js 3": onPostgresJs(load, (url, options) => loadOther("postgres")(url, options)),
  "Drizzle 1.0 on postgres.js 3": onPostgresJs(loadOther, (url, options) => loadOther("postgres")(url, options)),
  "Drizzle 1.0": async (opening) => {
    const client = poolOf(opening)
    const db = loadOther("drizzle-orm/node-postgres").drizzle({ client })
    return { ...onDrizzle(db, opening, loadOther), close: () => client.end() }
  },
  Kysely: onKysely(load),
  // Version 0.29 accepts statements after the end of their transaction.
  "an older Kysely": onKysely(loadOther),
  Prisma: async ({ url, poolSize, isolation, folder }) => {
    const { PrismaClient } = await import(join(folder, "prisma/client.ts"))
    const adapter = new (load("@prisma/adapter-pg").PrismaPg)({ connectionString: url, max: poolSize })
    // Any transaction with these limits fails.
    const prisma = new PrismaClient({ adapter, transactionOptions: { maxWait: 1, timeout: 1 } })
    return {
      client: fromPrisma(prisma, { poolSize, isolation }),
      orm: prisma,
      read: async (tx, id) => (await tx.accounts.findUniqueOrThrow({ where: { id } })).balance,
      write: (tx, id, balance) => tx.accounts.update({ where: { id }, data: { balance } }),
      transaction: through((work) => prisma.$transaction(work, { maxWait: 300_000, timeout: 300_000 })),
      close: () => prisma.$disconnect(),
    }
  },
  Effect: async ({ url, poolSize, isolation }) => {
    const { PgClient } = load("@effect/sql-pg")
    const runtime = ManagedRuntime.make(
      PgClient.layer({ url: load("effect/Redacted").make(url), maxConnections: poolSize }),
    )
    const sql: any = await runtime.runPromise(PgClient.PgClient)
    return {
      client: fromEffectSql(sql, { poolSize, isolation }),
      read: async (_, id) => (await runEffect<any>(sql`select balance from accounts where id = ${id}`))[0].balance,
      write: (_, id, balance) => runEffect(sql`update accounts set balance = ${balance} where id = ${id}`),
      transaction: (work) => Effect.runPromise(sql.withTransaction(Effect.suspend(() => work(undefined)))),
      close: () => runtime.dispose(),
    }
  },
  // These three ignore `tx`, as a program's services do, and find the transaction in the async context.
  MikroORM: async ({ url, poolSize, isolation }) => {
    const orm = await MikroORM.init({ clientUrl: url, entities: [Balance], pool: { max: poolSize }, logger: ignore })
    const lock = isolation === "read committed" ? { lockMode: LockMode.PESSIMISTIC_WRITE } : {}
    return {
      client: fromMikroOrm(orm, { isolation }),
      orm,
      read: async (_, id) => (await orm.em.findOneOrFail(Balance, id, { ...lock, refresh: true })).balance,
      write: (_, id, balance) => orm.em.nativeUpdate(Balance, id, { balance }),
      transaction: through((work) => orm.em.transactional(work)),
      close: () => orm.close(),
    }
  },
  Sequelize: async ({ url, poolSize, isolation }) => {
    const { INTEGER, Sequelize, TEXT } = loadOther("sequelize")
    const { createNamespace, getNamespace } = loadOther("cls-hooked")
    Sequelize.useCLS(getNamespace("ledger") ?? createNamespace("ledger"))
    const db = new Sequelize(url, { logging: false, pool: { max: poolSize } })
    const accounts = db.define(
      "accounts",
      { id: { type: TEXT, primaryKey: true }, balance: INTEGER },
      { timestamps: false },
    )
    const client: DatabaseClient = {
      isolation,
      poolSize,
      transaction: (work) => db.transaction(work),
      query: (transaction, sql, bind) => db.query(sql, { transaction, bind, type: "SELECT" }),
    }
    return {
      client,
      read: async (_, id) => (await accounts.findByPk(id)).balance,
      write: (_, id, balance) => accounts.update({ balance }, { where: { id } }),
      transaction: through(client.transaction),
      close: () => db.close(),
    }
  },
  TypeORM: async ({ url, poolSize, isolation }) => {
    const { DataSource, EntitySchema } = loadOther("typeorm")
    const transactional = loadOther("typeorm-transactional")
    typeOrmContext ??= transactional.initializeTransactionalContext()
    const columns = { id: { type: "text", primary: true }, balance: { type: "integer" } }
    const entities = [new EntitySchema({ name: "accounts", columns })]
    const dataSource = await new DataSource({ type: "postgres", url, poolSize, entities }).initialize()
    const name = crypto.randomUUID()
    transactional.addTransactionalDataSource({ name, dataSource })
    const accounts = dataSource.getRepository("accounts")
    const client: DatabaseClient = {
      isolation,
      poolSize,
      transaction: (work) => transactional.runInTransaction(() => work(dataSource.manager), { connectionName: name }),
      query: (manager, sql, values) => manager.query(sql, values),
    }
    return {
      client,
      read: async (_, id) => (await accounts.findOneByOrFail({ id })).balance,
      write: (_, id, balance) => accounts.update({ id }, { balance }),
      transaction: through(client.transaction),
      close: () => dataSource.destroy(),
    }
  },
  "two functions": async (opening) => {
    const pool = poolOf(opening).on("connect", (connection: any) => connection.on("error", ignore))
    const transaction: DatabaseClient["transaction"] = async (work) => {
      const connection = await pool.connect()
      try {
        await connection.query("begin")
        await work(connection)
        await connection.query("commit")
      } catch (error) {
        await connection.query("rollback")
        throw error
      } finally {
        connection.release()
      }
    }
    const query: DatabaseClient["query"] = async (tx, sql, values) => (await tx.query(sql, values)).rows
    return onPg(pool, { transaction, query, poolSize: opening.poolSize, isolation: opening.isolation })
  },
} satisfies Record<string, (opening: Opening) => Promise<Ledger>>

export type Library = keyof typeof LIBRARIES

/** An action's async function in the form that a ledger's client needs. That of Effect needs an Effect. */
export const handlerFor =
  ({ client }: Ledger, run: (context: any) => Promise<unknown>) =>
  (context: unknown): Effect.Effect<unknown, unknown> | Promise<unknown> =>
    client.isContextual ? effectOf("run", () => run(context)) : run(context)

/** Reads a balance and then writes it, which loses a concurrent change unless the transaction notices that. */
export const add = async ({ read, write }: Ledger, tx: unknown, id: string, amount: number): Promise<void> => {
  await write(tx, id, (await read(tx, id)) + amount)
}
