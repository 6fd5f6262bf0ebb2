/*
 * The owner of each token, and the price that they paid, in SQLite.
 *
 * An owner is never overwritten. Each match is a row of `moves`, and the view `owners` shows the newest move of each
 * token in the chain's order. That gives the same result whatever happens to the feed:
 *
 * - A retraction deletes its row, which brings the previous owner back.
 * - A match that comes again has the same id, and is ignored.
 * - A `late` match, as from a backfill, cannot replace a newer owner.
 */
import type { DatabaseSync } from "node:sqlite"
import type { FeedEventOf, StalePosition } from "blockwatcher"
import type { monitors } from "./monitors.ts"

type Item = FeedEventOf<typeof monitors>

type Reset = NonNullable<StalePosition["resets"]>[number]

// Token ids and prices are text, because they exceed SQLite's integers.
const TABLES = `
  create table if not exists moves (
    id text primary key, network text, block integer, place integer, token text, owner text, price text
  );
  create index if not exists moves_of_token on moves (token, block, place);
  create view if not exists owners as select token, owner, price from moves m
    where not exists (select 1 from moves where token = m.token and (block, place) > (m.block, m.place))
    and owner <> '0x0000000000000000000000000000000000000000';
  create table if not exists progress (id integer primary key check (id = 1), position text not null)`

/** Comparing `monitor` tells TypeScript which event the item has. */
const moveOf = (item: Item) =>
  item.monitor === "sales"
    ? { owner: item.event.args.buyer, price: String(item.event.args.price) }
    : { owner: item.event.args.to, price: null }

export class Owners {
  readonly #database: DatabaseSync

  constructor(database: DatabaseSync) {
    this.#database = database
    // In this mode, a program that reads the owners does not block our writes.
    database.exec("pragma journal_mode = wal")
    database.exec(TABLES)
  }

  /** The position of the last item that was stored, or undefined at the first start. */
  position(): string | undefined {
    const row = this.#database.prepare("select position from progress").get()
    return row?.["position"] as string | undefined
  }

  /** Stores a match, or deletes a retracted one. */
  apply(item: Item): void {
    this.#commitAt(item.position, () => (item.type === "match" ? this.#insert(item) : this.#delete(item)))
  }

  /** Deletes the moves that a restored blockwatcher no longer knows. Those that are still on the chain come again. */
  reset(resets: ReadonlyArray<Reset>, position: string): void {
    const forget = this.#database.prepare("delete from moves where network = ? and (block, place) > (?, ?)")
    this.#commitAt(position, () => {
      for (const { network, after } of resets) forget.run(network, after.primary, after.secondary)
    })
  }

  #insert(item: Item): void {
    const { id, network, cursor, event } = item
    const { owner, price } = moveOf(item)
    this.#database
      .prepare("insert or ignore into moves values (?, ?, ?, ?, ?, ?, ?)")
      .run(id, network, cursor.primary, cursor.secondary, String(event.args.tokenId), owner, price)
  }

  #delete({ id }: Item): void {
    this.#database.prepare("delete from moves where id = ?").run(id)
  }

  /** Runs `change` and saves the position in one transaction, so that a crash stores both or neither. */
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
