/*
 * The program's own tables, in SQLite. They stay correct through restarts and reorgs because of two rules:
 *
 * 1. A batch and its position are stored in one transaction, so a crash stores both or neither.
 * 2. Each counted transfer is kept with its place in the chain, so that an undo can subtract it again.
 */
import type { DatabaseSync } from "node:sqlite"
import type { BatchMatchOf, Cursor, FeedBatch } from "blockwatcher"
import type { transfers } from "./transfers.ts"

/** A row of `counted`. Amounts are stored as text, because they exceed SQLite's integers. */
type CountedTransfer = { token: string; sender: string; recipient: string; amount: string }

export type Balance = { token: string; holder: string; amount: string }

/** A mint is logged as a transfer from this address, and a burn as one to it. It holds nothing. */
const ZERO_ADDRESS = "0x0000000000000000000000000000000000000000"

const TABLES = `
  create table if not exists balances (token text, holder text, amount text not null, primary key (token, holder));
  create table if not exists counted (
    network text, block integer, place integer, token text, sender text, recipient text, amount text,
    primary key (network, block, place)
  );
  create table if not exists progress (id integer primary key check (id = 1), position text not null)`

export class Ledger {
  readonly #database: DatabaseSync

  constructor(database: DatabaseSync) {
    this.#database = database
    database.exec(TABLES)
  }

  /** The position of the last batch that was stored, or null at the first start. */
  position(): string | null {
    const row = this.#database.prepare("select position from progress").get()
    return (row?.["position"] as string | undefined) ?? null
  }

  /** All balances that are not zero. */
  balances(): Array<Balance> {
    return this.#database
      .prepare("select * from balances where amount <> '0' order by token, holder")
      .all() as Array<Balance>
  }

  /** Stores a batch with its position. Returns false, and changes nothing, if another process has written first. */
  apply({ network, undo, matches, previous, position }: FeedBatch<typeof transfers>): boolean {
    this.#database.exec("begin immediate")
    try {
      if (this.position() !== previous) return false
      if (undo !== null) this.#undo(network, undo)
      for (const match of matches) this.#count(match)
      this.#database.prepare("insert or replace into progress values (1, ?)").run(position)
      this.#database.exec("commit")
      return true
    } finally {
      if (this.#database.isTransaction) this.#database.exec("rollback")
    }
  }

  #count({ network, cursor, event }: BatchMatchOf<typeof transfers>): void {
    const { from, to, value } = event.args
    this.#database
      .prepare("insert into counted values (?, ?, ?, ?, ?, ?, ?)")
      .run(network, cursor.primary, cursor.secondary, event.address, from, to, String(value))
    this.#move(event.address, from, to, value)
  }

  /** Reverses a network's transfers after a cursor. */
  #undo(network: string, after: Cursor): void {
    const rows = this.#database
      .prepare("delete from counted where network = ? and (block, place) > (?, ?) returning *")
      .all(network, after.primary, after.secondary) as Array<CountedTransfer>
    for (const { token, sender, recipient, amount } of rows) this.#move(token, recipient, sender, BigInt(amount))
  }

  #move(token: string, from: string, to: string, amount: bigint): void {
    if (from !== ZERO_ADDRESS) this.#add(token, from, -amount)
    if (to !== ZERO_ADDRESS) this.#add(token, to, amount)
  }

  #add(token: string, holder: string, amount: bigint): void {
    const row = this.#database.prepare("select * from balances where token = ? and holder = ?").get(token, holder)
    const balance = BigInt((row as Balance | undefined)?.amount ?? 0) + amount
    this.#database.prepare("insert or replace into balances values (?, ?, ?)").run(token, holder, String(balance))
  }
}
