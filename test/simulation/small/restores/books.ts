/* The tables of the guides "Credit deposits" and "Pay out", as the operator and the oracle reach them. */
import { setTimeout as sleep } from "node:timers/promises"
import { defineEntity, type InferEntity, p } from "@mikro-orm/core"
import { Client } from "../../../support/postgres.ts"
import { Sqlite } from "../../world/processes.ts"

export const Address = defineEntity({
  name: "Address",
  properties: { id: p.text().primary(), customer: p.integer() },
})

/** Its id is the customer. */
export const Account = defineEntity({
  name: "Account",
  properties: { id: p.integer().primary(), amount: p.integer(), version: p.integer().version() },
})

export const Deposit = defineEntity({
  name: "Deposit",
  properties: { id: p.text().primary(), customer: p.integer(), amount: p.integer(), block: p.integer() },
})

/** Its status is "insufficient funds", or first "reserved" and then "paid" or "rejected". */
export const Withdrawal = defineEntity({
  name: "Withdrawal",
  properties: {
    id: p.text().primary(),
    customer: p.integer(),
    amount: p.integer(),
    status: p.text(),
    version: p.integer().version(),
  },
})

export const ENTITIES = [Address, Account, Deposit, Withdrawal]

export const TABLES = [
  "address (id text primary key, customer integer)",
  "account (id integer primary key, amount integer, version integer default 1)",
  "deposit (id text primary key, customer integer, amount integer, block integer)",
  "withdrawal (id text primary key, customer integer, amount integer, status text, version integer default 1)",
].map((table) => `create table ${table}`)

export type DepositRow = InferEntity<typeof Deposit>

export const addToBalance = (customer: number, amount: number): string =>
  `update account set amount = amount + (${amount}), version = version + 1 where id = ${customer}`

export const insert = (table: string, ...values: ReadonlyArray<string | number>): string =>
  `insert into ${table} values (${values.map((value) => `'${value}'`).join()})`

export const isUrl = (place: string): boolean => place.startsWith("postgres:")

type Rows = ReadonlyArray<unknown>

const onPostgres = async (url: string, statements: ReadonlyArray<string>): Promise<ReadonlyArray<Rows>> => {
  const client = new Client({ connectionString: url })
  await client.connect()
  try {
    await client.query("begin")
    const results = []
    for (const statement of statements) results.push((await client.query(statement)).rows)
    await client.query("commit")
    return results
  } finally {
    await client.end()
  }
}

/** Waits until the program has no transaction open. */
const onSqlite = async (path: string, statements: ReadonlyArray<string>): Promise<ReadonlyArray<Rows>> => {
  for (; ; await sleep(1)) {
    const connection = new Sqlite(path, { timeout: 0 })
    try {
      connection.exec("begin")
      const results = statements.map((statement) =>
        statement.startsWith("select") ? connection.prepare(statement).all() : (connection.exec(statement), []),
      )
      connection.exec("commit")
      return results
    } catch (error) {
      if ((error as { readonly code?: string }).code !== "SQLITE_BUSY") throw error
    } finally {
      connection.close()
    }
  }
}

export class Books {
  /** The URL of a PostgreSQL database, or the path of an SQLite file. */
  readonly place: string

  constructor(place: string) {
    this.place = place
  }

  /** Runs statements in one transaction. */
  execute(statements: ReadonlyArray<string>): Promise<ReadonlyArray<Rows>> {
    return (isUrl(this.place) ? onPostgres : onSqlite)(this.place, statements)
  }

  async read() {
    const tables = ["address", "account", "deposit", "withdrawal"]
    const [address, account, deposit, withdrawal] = await this.execute(
      tables.map((table) => `select * from ${table} order by id`),
    )
    return {
      address: address as ReadonlyArray<InferEntity<typeof Address>>,
      account: account as ReadonlyArray<InferEntity<typeof Account>>,
      deposit: deposit as ReadonlyArray<DepositRow>,
      withdrawal: withdrawal as ReadonlyArray<InferEntity<typeof Withdrawal>>,
    }
  }
}

export type Tables = Awaited<ReturnType<Books["read"]>>
