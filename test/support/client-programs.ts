/* Programs that use the client as a user's project does. They are text, because they import it by its package's name. */

/** A receiver on port 9000 that prints each change. It is JavaScript, for Node 20. */
export const PRINT_CHANGES = `import { createServer } from "node:http"
import { receive } from "blockwatcher-client"

const options = { secrets: process.env.SIGNING_SECRET, store: new Map() }

createServer(async (request, response) => {
  try {
    for (const change of await receive(request, options)) console.log(JSON.stringify(change))
    response.end()
  } catch (error) {
    response.writeHead(error.status ?? 500).end(error.message)
  }
}).listen({ host: "127.0.0.1", port: 9000 }, () => console.log("listening"))
`

/** A copy of the matches in SQLite, as `books.ts`. It can also be the store of `receive`. */
export const BOOKS = `import { DatabaseSync } from "node:sqlite"
import type { Change } from "blockwatcher-client"

export class Books extends DatabaseSync {
  constructor() {
    super("ledger.db", { timeout: 5000 })
    this.exec(\`create table if not exists state (key primary key, value);
      create table if not exists matches (id primary key, network, block, place, event)\`)
  }
  query = (text: string, ...values: Array<string | number>) => this.prepare(text).get(...values)
  get = (key: string) => this.query("select value from state where key = ?", key)?.["value"]?.toString()
  set = (key: string, value: string) => this.query("replace into state values (?, ?)", key, value)

  carryOut(change: Change) {
    if (change.type === "apply") {
      const { id, network, cursor: { primary, secondary }, event } = change.match
      this.query("replace into matches values (?, ?, ?, ?, ?)", id, network, primary, secondary, JSON.stringify(event))
    } else if (change.type === "reset") {
      const { network, after: { primary, secondary } } = change
      this.query("delete from matches where network = ? and (block, place) > (?, ?)", network, primary, secondary)
    } else this.query("delete from matches where id = ?", change.matchId)
  }
}
`

/** Follows the feed into `BOOKS`. */
export const SUBSCRIBER = `import { follow } from "blockwatcher-client"
import { Books } from "./books.ts"

const books = new Books()
const server = { url: "http://127.0.0.1:4000", token: process.env["BLOCKWATCHER_API_TOKEN"] }
for await (const change of follow({ ...server, after: books.get("position") ?? "0" })) {
  books.carryOut(change)
  books.set("position", change.position)
}
`
