// db.ts
import { DatabaseSync } from "node:sqlite"
import type { Change } from "blockwatcher/client"

export const db = new DatabaseSync("ledger.db", { timeout: 5000 })
db.exec(`
  create table if not exists deposits (
    id text primary key, match_id text unique, network text, block integer, position integer,
    address text, token text, amount text
  );
  create table if not exists store (key text primary key, value text)`)

export const read = (key: string) =>
  db.prepare("select value from store where key = ?").get(key)?.["value"] as string | undefined

export const write = (key: string, value: string) =>
  db.prepare("insert or replace into store values (?, ?)").run(key, value)

/** Makes one change, and returns a line for the log. */
export const applyChange = (change: Change): string => {
  switch (change.type) {
    case "apply": {
      const { id: matchId, network, cursor, event } = change.match
      const { id, to, asset, amount } = event.payment
      db.prepare("insert into deposits values (?, ?, ?, ?, ?, ?, ?, ?) on conflict (match_id) do nothing")
        .run(id, matchId, network, cursor.primary, cursor.secondary, to, asset, amount)
      return `apply ${matchId}: ${amount} to ${to} in block ${cursor.primary}`
    }
    case "revert":
      db.prepare("delete from deposits where match_id = ?").run(change.matchId)
      return `revert ${change.matchId}`
    case "reset": {
      const { network, after } = change
      const { changes } = db
        .prepare("delete from deposits where network = ? and (block, position) > (?, ?)")
        .run(network, after.primary, after.secondary)
      return `reset ${network} to block ${after.primary}: ${changes} deposits removed`
    }
  }
}
