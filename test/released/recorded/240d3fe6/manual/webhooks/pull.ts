// pull.ts
import { follow } from "blockwatcher/client"
import { applyChange, db, read, write } from "./db.ts"

const server = { url: "http://127.0.0.1:4000", token: process.env.BLOCKWATCHER_API_TOKEN }
const after = read("position") ?? "0" // "0" is the oldest item that the server still has.

for await (const change of follow({ ...server, monitor: "deposits", after })) {
  db.exec("begin immediate")
  const line = applyChange(change)
  write("position", change.position)
  db.exec("commit")
  console.log(line)
}
