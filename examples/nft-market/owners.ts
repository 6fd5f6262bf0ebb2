/*
 * The owner of each token, and the price that they paid, in SQLite.
 *
 * An owner is never overwritten. Each match is a row of `moves`, and the view `owners` shows the newest move of each
 * token. So an undo only deletes rows, which brings the previous owners back.
 */
import type { DatabaseSync } from "node:sqlite"
import type { BatchMatchOf, Cursor, FeedBatch } from "blockwatcher"
import type { monitors } from "./monitors.ts"

type Match = BatchMatchOf<typeof monitors>

// Token ids and prices are text, because they exceed SQLite's integers.
const TABLES = `
  create table if not exists moves (
    id text primary key, network text, block integer, place integer, token text, owner text, price text
  );
  create index if not exists moves_in_order on moves (network, block, place);
  create index if not exists moves_of_token on moves (token, block, place);
  create view if not exists owners as select token, owner, price from moves m
    where not exists (select 1 from moves where token = m.token and (block, place) > (m.block, m.place))
    and owner <> '0x0000000000000000000000000000000000000000';
  create table if not exists progress (id integer primary key check (id = 1), position text not null)`

/** Comparing `monitor` tells TypeScript which event the match has. */
const moveOf = (match: Match) =>
  match.monitor === "sales"
    ? { owner: match.event.args.buyer, price: String(match.event.args.price) }
    : { owner: match.event.args.to, price: null }

export class Owners {
  readonly #database: DatabaseSync

  constructor(database: DatabaseSync) {
    this.#database = database
    // In this mode, a program that reads the owners does not block our writes.
    database.exec("pragma journal_mode = wal")
    database.exec(TABLES)
  }

  /** The position of the last batch that was stored, or null at the first start. */
  position(): string | null {
    const row = this.#database.prepare("select position from progress").get()
    return (row?.["position"] as string | undefined) ?? null
  }

  /** Stores a batch with its position. Returns false, and changes nothing, if another process has written first. */
  apply({ network, undo, matches, previous, position }: FeedBatch<typeof monitors>): boolean {
    this.#database.exec("begin immediate")
    try {
      if (this.position() !== previous) return false
      if (undo !== null) this.#undo(network, undo)
      for (const match of matches) this.#insert(match)
      this.#database.prepare("insert or replace into progress values (1, ?)").run(position)
      this.#database.exec("commit")
      return true
    } finally {
      if (this.#database.isTransaction) this.#database.exec("rollback")
    }
  }

  #insert(match: Match): void {
    const { id, network, cursor, event } = match
    const { owner, price } = moveOf(match)
    this.#database
      .prepare("insert into moves values (?, ?, ?, ?, ?, ?, ?)")
      .run(id, network, cursor.primary, cursor.secondary, String(event.args.tokenId), owner, price)
  }

  #undo(network: string, after: Cursor): void {
    this.#database
      .prepare("delete from moves where network = ? and (block, place) > (?, ?)")
      .run(network, after.primary, after.secondary)
  }
}
