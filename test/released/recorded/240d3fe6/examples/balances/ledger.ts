/*
 * The program's own tables, in SQLite. They stay correct through restarts and reorgs because of two rules:
 *
 * 1. An item of the feed and its position are stored in one transaction, so a crash stores both or neither.
 * 2. Each counted transfer is stored under the id of its match. A match can come again, for example after a rewind, and
 *    is then ignored. So is the retraction of a match that was never counted.
 */
import type { DatabaseSync } from "node:sqlite"
import type { FeedEvent, PayloadOf, StalePosition } from "blockwatcher"
import type { transfers } from "./transfers.ts"

type Item = FeedEvent<PayloadOf<typeof transfers>>

type Reset = NonNullable<StalePosition["resets"]>[number]

/** A row of `counted`. Amounts are stored as text, because they exceed SQLite's integers. */
type CountedTransfer = { token: string; sender: string; recipient: string; amount: string }

export type Balance = { token: string; holder: string; amount: string }

/** A mint is logged as a transfer from this address, and a burn as one to it. It holds nothing. */
const ZERO_ADDRESS = "0x0000000000000000000000000000000000000000"

const TABLES = `
  create table if not exists balances (token text, holder text, amount text not null, primary key (token, holder));
  create table if not exists counted (
    id text primary key, network text, block integer, place integer, token text, sender text, recipient text, amount text
  );
  create table if not exists progress (id integer primary key check (id = 1), position text not null)`

export class Ledger {
  readonly #database: DatabaseSync

  constructor(database: DatabaseSync) {
    this.#database = database
    database.exec(TABLES)
  }

  /** The position of the last item that was stored, or undefined at the first start. */
  position(): string | undefined {
    const row = this.#database.prepare("select position from progress").get()
    return row?.["position"] as string | undefined
  }

  /** All balances that are not zero. */
  balances(): Array<Balance> {
    return this.#database
      .prepare("select * from balances where amount <> '0' order by token, holder")
      .all() as Array<Balance>
  }

  /** Counts a match, or takes back a retracted one. */
  apply(item: Item): void {
    this.#commitAt(item.position, () => (item.type === "match" ? this.#count(item) : this.#takeBack(item)))
  }

  /** Takes back the transfers that a restored blockwatcher no longer knows. Those that are still on the chain come again. */
  reset(resets: ReadonlyArray<Reset>, position: string): void {
    const forget = this.#database.prepare(
      "delete from counted where network = ? and (block, place) > (?, ?) returning *",
    )
    this.#commitAt(position, () => {
      for (const { network, after } of resets) this.#undo(forget.all(network, after.primary, after.secondary))
    })
  }

  #count({ id, network, cursor, event }: Item): void {
    const { from, to, value } = event.args
    const { changes } = this.#database
      .prepare("insert or ignore into counted values (?, ?, ?, ?, ?, ?, ?, ?)")
      .run(id, network, cursor.primary, cursor.secondary, event.address, from, to, String(value))
    const isNew = changes > 0
    if (isNew) this.#move(event.address, from, to, value)
  }

  #takeBack({ id }: Item): void {
    this.#undo(this.#database.prepare("delete from counted where id = ? returning *").all(id))
  }

  /** Reverses the transfers in these rows of `counted`. */
  #undo(rows: Array<unknown>): void {
    for (const { token, sender, recipient, amount } of rows as Array<CountedTransfer>) {
      this.#move(token, recipient, sender, BigInt(amount))
    }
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

  /** Runs `change` and saves the position, in one transaction. */
  #commitAt(position: string, change: () => void): void {
    this.#database.exec("begin")
    try {
      change()
      this.#database.prepare("insert or replace into progress values (1, ?)").run(position)
      this.#database.exec("commit")
    } catch (error) {
      this.#database.exec("rollback")
      throw error
    }
  }
}
