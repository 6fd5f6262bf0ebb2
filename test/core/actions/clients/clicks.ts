/* A process that emits one withdrawal ten times at once when it gets SIGCONT, half of them in its own transactions. */
import { once } from "node:events"
import { Pool } from "pg"
import { Action, Blockwatcher, EventStore, EventType, fromPg, layerSqlite, Schema } from "../../../../core/index.ts"

const url = process.argv[2]!
const client = fromPg(new Pool({ connectionString: url }), { isolation: "read committed" })
const Withdrawal = EventType.make({ name: "withdrawal", version: 1, schema: Schema.Null })
const COUNT = "update accounts set balance = balance + 1 where id = $1"
const app = await Blockwatcher.start({
  storage: layerSqlite({ path: ":memory:" }),
  eventStore: EventStore.postgres(url),
  actions: [Action.make({ name: "pay", on: Withdrawal, client, run: ({ tx }) => tx.query(COUNT, ["a"]) })],
})

const clickTwice = () => [
  app.emit(Withdrawal, null, { key: "request" }),
  client.transaction(async (tx) => {
    await app.emit(Withdrawal, null, { key: "request", client, tx })
    await tx.query(COUNT, ["b"])
  }),
]
await Promise.all([once(process, "SIGCONT"), console.log("started")])
await Promise.all(Array.from({ length: 5 }, clickTwice).flat())
console.log("emitted")
