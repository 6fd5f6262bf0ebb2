// ledger.ts
import { DatabaseSync } from "node:sqlite"
import type { FeedEvent, PayloadOf, StalePosition } from "blockwatcher"
import { local, type transfers } from "./resources.ts"

// Amounts are text, because they can exceed SQLite's integers.
const db = new DatabaseSync("balances.db")
db.exec(`
  create table if not exists balances (holder text primary key, amount text);
  create table if not exists counted (
    id text primary key, block integer, place integer, sender text, recipient text, amount text
  );
  create table if not exists progress (id integer primary key, position text)`)

type Row = Record<string, string>
const query = (sql: string, ...values: Array<string | number>) =>
  db.prepare(sql).all(...values) as Array<Row>

export const savedPosition = () => query("select position from progress")[0]?.position

export const balanceOf = (holder: string) =>
  BigInt(query("select amount from balances where holder = ?", holder)[0]?.amount ?? 0)

const add = (holder: string, amount: bigint) =>
  query("replace into balances values (?, ?)", holder, String(balanceOf(holder) + amount))

const move = (rows: Array<Row>, sign: bigint) => {
  for (const { sender, recipient, amount } of rows) {
    // A mint comes from the zero address, and a burn goes to it.
    if (BigInt(sender) !== 0n) add(sender, -sign * BigInt(amount))
    if (BigInt(recipient) !== 0n) add(recipient, sign * BigInt(amount))
  }
}

const commitAt = (position: string, change: () => void) => {
  db.exec("begin")
  try {
    change()
    query("replace into progress values (1, ?)", position)
    db.exec("commit")
  } catch (error) {
    db.exec("rollback")
    throw error
  }
}

export const apply = (item: FeedEvent<PayloadOf<typeof transfers>>) =>
  commitAt(item.position, () => {
    if (item.type === "retracted") {
      move(query("delete from counted where id = ? returning *", item.id), -1n)
    } else {
      const { from, to, value } = item.event.args
      const row = [item.id, item.cursor.primary, item.cursor.secondary, from, to, String(value)]
      move(query("insert or ignore into counted values (?, ?, ?, ?, ?, ?) returning *", ...row), 1n)
    }
  })

export const reset = (resets: StalePosition["resets"] = [], position: string) =>
  commitAt(position, () => {
    const forget = "delete from counted where (block, place) > (?, ?) returning *"
    for (const { network, after } of resets) {
      if (network === local.id) move(query(forget, after.primary, after.secondary), -1n)
    }
  })
