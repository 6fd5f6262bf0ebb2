/* The tables of the exchange. No constraint keeps a write from being repeated, so that the oracle sees the repeat. */
import { defineEntity, type InferEntity, p } from "@mikro-orm/core"
import { Sqlite } from "../../world/processes.ts"

export const Account = defineEntity({
  name: "Account",
  properties: { id: p.integer().primary(), balance: p.integer(), version: p.integer().version() },
})

/**
 * A credit, or with a negative amount its reversal. The book `mail` copies the book `deposits` through events, and the
 * book `notices` through the same monitors.
 */
export const Entry = defineEntity({
  name: "Entry",
  properties: {
    id: p.text().primary(),
    book: p.text(),
    match: p.text(),
    name: p.text(),
    hasPayment: p.boolean().fieldName("hasPayment"),
    amount: p.integer(),
  },
})

export const Payout = defineEntity({
  name: "Payout",
  properties: {
    id: p.text().primary(),
    tenant: p.text(),
    amount: p.integer(),
    /** Each step appends a word, as in "requested debited paid:7". */
    history: p.text(),
    version: p.integer().version(),
  },
})

/** A note to a customer that a request has arrived. */
export const Acknowledgement = defineEntity({
  name: "Acknowledgement",
  properties: { id: p.text().primary(), payout: p.text() },
})

export const ENTITIES = [Account, Acknowledgement, Entry, Payout]

export const TABLES = [
  "account (id integer primary key, balance integer, version integer default 1)",
  "acknowledgement (id text primary key, payout text)",
  "entry (id text primary key, book text, match text, name text, hasPayment integer, amount integer)",
  "payout (id text primary key, tenant text, amount integer, history text, version integer default 1)",
].map((table) => `create table if not exists ${table}`)

/** Reads what is committed, through a connection of its own. */
export const readBooks = (path: string) => {
  const connection = new Sqlite(path, { timeout: 0 })
  const all = <Row>(table: string) => connection.prepare<Row>(`select * from ${table} order by rowid`).all()
  try {
    return {
      accounts: all<InferEntity<typeof Account>>("account"),
      acknowledgements: all<InferEntity<typeof Acknowledgement>>("acknowledgement"),
      entries: all<InferEntity<typeof Entry>>("entry"),
      payouts: all<InferEntity<typeof Payout>>("payout"),
    }
  } finally {
    connection.close()
  }
}
