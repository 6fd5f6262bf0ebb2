/*
 * A program with a network, an action, or both. It runs on 0.12.0 and later, and imports no other file, because tests copy it
 * into a release. Each line on its standard input becomes an event, which the action prints.
 */
import { createInterface } from "node:readline"
import { MikroORM } from "@mikro-orm/sqlite"
import { Action, Blockwatcher, EventStore, EventType, layerPostgres, layerSqlite, Schema } from "blockwatcher"
import evmRpc, { evmEvent } from "blockwatcher/plugins/evm-rpc"

/** What the variable `SETTINGS` holds as JSON. A database is a URL of PostgreSQL, or the path of an SQLite file. */
export interface Settings {
  readonly database: string
  readonly eventStore?: string
  readonly network?: { readonly url: string; readonly token: string }
  /** With `waits`, the process only stores the action's deliveries. */
  readonly action?: "runs" | "waits"
}

const { database, eventStore, network, action }: Settings = JSON.parse(process.env["SETTINGS"]!)

const isUrl = (address: string) => address.startsWith("postgres:")

const openStore = async (address: string) => {
  if (isUrl(address)) return EventStore.postgres(address)
  const discovery = { warnWhenNoEntities: false }
  return EventStore.layer(
    await MikroORM.init({ dbName: address, entities: [], discovery, driverOptions: { timeout: 0 } }),
  )
}

const Noted = EventType.make({ name: "noted", version: 1, schema: Schema.Struct({ text: Schema.String }) })
const print = Action.async({
  name: "print",
  on: Noted,
  run: async ({ event }) => console.log(`ran ${event.payload.text}`),
})

const resourcesOf = ({ url, token }: NonNullable<Settings["network"]>) => ({
  networks: [{ id: "eth", module: "evm-rpc", config: { chain_id: 31_337, urls: [url], start: 1, confirmations: 0 } }],
  monitors: [
    evmEvent({
      id: "tokens",
      network: "eth",
      address: token,
      event: "event Transfer(address indexed from, address indexed to, uint256 value)",
    }),
  ],
})

const runtime = await Blockwatcher.start({
  storage: isUrl(database) ? layerPostgres({ url: database }) : layerSqlite({ path: database }),
  ...(eventStore !== undefined && { eventStore: await openStore(eventStore) }),
  plugins: [evmRpc],
  actions: action === undefined ? [] : [print],
  ...(network !== undefined && { resources: resourcesOf(network) }),
  // The process then renews its announcement every two seconds.
  settings: { unknownActionTimeoutMs: 8_000, ...(action === "waits" && { actionConcurrency: 0 }) },
})

if (network !== undefined) {
  const hasRead = async () => (await runtime.resources.networks()).some(({ checkpoint }) => checkpoint?.cursor.primary)
  while (!(await hasRead())) await new Promise((resolve) => setTimeout(resolve, 50))
}

process.once("SIGTERM", () => runtime.stop().then(() => process.exit()))
console.log("started")

for await (const text of createInterface({ input: process.stdin })) {
  await runtime.actions.emit(Noted, { text })
  console.log(`stored ${text}`)
}
