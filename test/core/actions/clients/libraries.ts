/* One ledger on each library of clients. The libraries are no dependencies, so they have no types here. */
import { execFileSync } from "node:child_process"
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { dirname, join } from "node:path"
import { Effect, ManagedRuntime } from "effect"
import {
  type DatabaseClient,
  fromDrizzle,
  fromEffectSql,
  fromKysely,
  fromPg,
  fromPrisma,
  runEffect,
} from "../../../../core/index.ts"
import { effectOf } from "../../../../core/plugin/guard/call.ts"
import { programPath } from "../../../support/programs.ts"

/** The `node_modules` that holds all of the libraries. */
export const installed = (): string => dirname(programPath("database-clients"))

export const load = (name: string) => createRequire(join(installed(), "package.json"))(name)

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
  readonly read: (tx: any, id: string) => Promise<number>
  readonly write: (tx: any, id: string, balance: number) => PromiseLike<unknown>
  /** Runs work in a transaction that the program opens itself. */
  readonly transaction: (work: (tx: unknown) => Effect.Effect<unknown, unknown>) => Promise<unknown>
  readonly close: () => Promise<unknown>
}

export interface Opening {
  readonly url: string
  readonly poolSize: number
  /** The folder of `generatePrisma`. */
  readonly folder: string
}

const ignore = () => {}

const poolOf = ({ url, poolSize }: Opening) =>
  new (load("pg").Pool)({ connectionString: url, max: poolSize }).on("error", ignore)

const through =
  (transaction: DatabaseClient["transaction"]): Ledger["transaction"] =>
  async (work) =>
    transaction((tx) => Effect.runPromise(Effect.asVoid(work(tx))))

const onPg = (pool: any, client: DatabaseClient): Ledger => ({
  client,
  read: async (tx, id) => (await tx.query("select balance from accounts where id = $1", [id])).rows[0].balance,
  write: (tx, id, balance) => tx.query("update accounts set balance = $2 where id = $1", [id, balance]),
  transaction: through(client.transaction),
  close: () => pool.end(),
})

const onDrizzle = (db: any): Ledger => {
  const { integer, pgTable, text } = load("drizzle-orm/pg-core")
  const accounts = pgTable("accounts", { id: text().primaryKey(), balance: integer() })
  const is = (id: string) => load("drizzle-orm").eq(accounts.id, id)
  return {
    client: fromDrizzle(db),
    read: async (tx, id) => (await tx.select().from(accounts).where(is(id)))[0].balance,
    write: (tx, id, balance) => tx.update(accounts).set({ balance }).where(is(id)),
    transaction: through((work) => db.transaction(work)),
    close: () => db.$client.end({ timeout: 0 }),
  }
}

export const LIBRARIES = {
  pg: async (opening) => {
    const pool = poolOf(opening)
    return onPg(pool, fromPg(pool))
  },
  Drizzle: async (opening) => {
    const pool = poolOf(opening)
    return { ...onDrizzle(load("drizzle-orm/node-postgres").drizzle(pool)), close: () => pool.end() }
  },
  "Drizzle on postgres.js": async ({ url, poolSize }) =>
    onDrizzle(load("drizzle-orm/postgres-js").drizzle(load("postgres").default(url, { max: poolSize }))),
  Kysely: async (opening) => {
    const { CamelCasePlugin, Kysely, PostgresDialect } = load("kysely")
    const pool = poolOf(opening).on("connect", (connection: any) => connection.on("error", ignore))
    const db = new Kysely({ dialect: new PostgresDialect({ pool }), plugins: [new CamelCasePlugin()] })
    return {
      client: fromKysely(db, opening),
      read: async (tx, id) => (await tx.selectFrom("accounts").selectAll().where("id", "=", id).execute())[0].balance,
      write: (tx, id, balance) => tx.updateTable("accounts").set({ balance }).where("id", "=", id).execute(),
      transaction: through((work) => db.transaction().execute(work)),
      close: () => db.destroy(),
    }
  },
  Prisma: async ({ url, poolSize, folder }) => {
    const { PrismaClient } = await import(join(folder, "prisma/client.ts"))
    const adapter = new (load("@prisma/adapter-pg").PrismaPg)({ connectionString: url, max: poolSize })
    // Any transaction with these limits fails.
    const prisma = new PrismaClient({ adapter, transactionOptions: { maxWait: 1, timeout: 1 } })
    return {
      client: fromPrisma(prisma, { poolSize }),
      read: async (tx, id) => (await tx.accounts.findUniqueOrThrow({ where: { id } })).balance,
      write: (tx, id, balance) => tx.accounts.update({ where: { id }, data: { balance } }),
      transaction: through((work) => prisma.$transaction(work, { maxWait: 300_000, timeout: 300_000 })),
      close: () => prisma.$disconnect(),
    }
  },
  Effect: async ({ url, poolSize }) => {
    const { PgClient } = load("@effect/sql-pg")
    const runtime = ManagedRuntime.make(
      PgClient.layer({ url: load("effect/Redacted").make(url), maxConnections: poolSize }),
    )
    const sql: any = await runtime.runPromise(PgClient.PgClient)
    return {
      client: fromEffectSql(sql, { poolSize }),
      read: async (_, id) => (await runEffect<any>(sql`select balance from accounts where id = ${id}`))[0].balance,
      write: (_, id, balance) => runEffect(sql`update accounts set balance = ${balance} where id = ${id}`),
      transaction: (work) => Effect.runPromise(sql.withTransaction(Effect.suspend(() => work(undefined)))),
      close: () => runtime.dispose(),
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
    return onPg(pool, { transaction, query, poolSize: opening.poolSize })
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
