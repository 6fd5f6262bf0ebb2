/* A webhook receiver that keeps one row for each payment in SQLite. README.md shows how to run it. */
import { createServer } from "node:http"
import { DatabaseSync } from "node:sqlite"
import { receive } from "blockwatcher/client"

const setup = new DatabaseSync("ledger.db", { timeout: 5000 })
setup.exec(`create table if not exists seen (key primary key, value);
  create table if not exists deposits (id primary key, chain, token, address, amount, tx, match_id unique, network, block, place)`)
setup.close()

const handle = async (request) => {
  // Each request has its own connection. Closing it rolls back what is not committed.
  using db = new DatabaseSync("ledger.db", { timeout: 5000 })
  db.exec("begin")
  const sql = (text, ...values) => db.prepare(text).get(...values)
  const store = {
    get: (key) => sql("select value from seen where key = ?", key)?.value,
    set: (key, value) => sql("replace into seen values (?, ?)", key, value),
  }
  for (const change of await receive(request, { secrets: process.env.LEDGER_SIGNING_SECRET, store })) {
    if (change.type === "apply") {
      const { id: matchId, monitor, network, cursor, event } = change.match
      if (event.payment === null) continue // The event pays nothing.
      const { id, chain, asset, to, amount, transaction } = event.payment
      sql(
        "replace into deposits values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
        id,
        chain,
        asset,
        to,
        amount,
        transaction,
        matchId,
        network,
        cursor.primary,
        cursor.secondary,
      )
      console.log("credited", matchId, monitor, to, amount)
    } else if (change.type === "revert") {
      sql("delete from deposits where match_id = ?", change.matchId)
      console.log("reversed", change.matchId)
    } else {
      const { network, after } = change
      sql("delete from deposits where network = ? and (block, place) > (?, ?)", network, after.primary, after.secondary)
    }
  }
  db.exec("commit")
}

createServer((request, response) =>
  // After a 500, blockwatcher tries again.
  handle(request).then(
    () => response.end(),
    (error) => response.writeHead(error.status ?? 500).end(error.message),
  ),
).listen({ host: "127.0.0.1", port: 9000 }, () => console.log("listening"))
