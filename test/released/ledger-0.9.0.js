// The receiver that the guide to deposits of 0.9.0 printed. It counts matches, which need no payment.
import { createServer } from "node:http"
import { DatabaseSync } from "node:sqlite"
import { receive } from "blockwatcher/client"

const COIN_LOG = "0xfffffffffffffffffffffffffffffffffffffffe"

// With EIP-7708, two monitors can report one payment of coin. The view counts each such pair once.
const setup = new DatabaseSync("ledger.db", { timeout: 5000 })
setup.exec(`begin;
  create table if not exists seen (key primary key, value);
  create table if not exists reports (id primary key, network, block, place, address, amount, token, tx, sender);
  drop view if exists deposits;
  create view deposits as
    select min(id) as id, network, block, place, address, amount, asset as token, tx
    from (select *, iif(lower(token) = '${COIN_LOG}', null, token) as asset,
            row_number() over (partition by network, block, tx, sender, address, amount, token) as nth from reports)
    group by network, block, tx, sender, address, amount, asset, nth;
  commit`)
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
      const { id, monitor, network, cursor, event } = change.match
      // A Safe's own log has no "to", and calls the payer "sender".
      const { sender = null, from = sender, to = event.address, value } = event.args ?? event
      const token = (event.args?.to && event.address) ?? null // null for the chain's own coin
      sql(
        "insert into reports values (?, ?, ?, ?, ?, ?, ?, ?, ?)",
        id,
        network,
        cursor.primary,
        cursor.secondary,
        to,
        value,
        token,
        event.transaction?.hash ?? null,
        from,
      )
      console.log("credited", id, monitor, to, value)
    } else if (change.type === "revert") {
      sql("delete from reports where id = ?", change.matchId)
      console.log("reversed", change.matchId)
    } else {
      const { network, after } = change
      sql("delete from reports where network = ? and (block, place) > (?, ?)", network, after.primary, after.secondary)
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
