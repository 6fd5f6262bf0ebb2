// receiver.ts
import { createServer } from "node:http"
import { receive, ReceiveError } from "blockwatcher/client"
import { applyChange, db, read, write } from "./db.ts"

const secrets = process.env.LEDGER_SIGNING_SECRET

const store = {
  get: (key: string) => {
    // receive reads the store only after it has verified the request.
    if (!db.isTransaction) db.exec("begin immediate")
    return read(key)
  },
  set: write,
}

createServer(async (request, response) => {
  try {
    const changes = await receive(request, { secrets, store })
    // Don't await anything before the commit: all requests share one connection.
    const lines = changes.map(applyChange)
    if (db.isTransaction) db.exec("commit")
    console.log(lines.join("\n") || "no changes")
    response.end()
  } catch (error) {
    if (db.isTransaction) db.exec("rollback")
    console.error(String(error))
    response.writeHead(error instanceof ReceiveError ? error.status : 500).end()
  }
}).listen({ host: "127.0.0.1", port: 9000 }, () => console.log("listening"))
