/* A deposit service: its own routes, with blockwatcher's API and console beside them under /ops. */
import { createServer, type IncomingMessage } from "node:http"
import { Pool } from "pg"
import { Blockwatcher, layerPostgres, Refused } from "blockwatcher"
import { GraphqlServer } from "blockwatcher/server"
import { balancesOf, migrate, optionsFor } from "./ledger.ts"

const { DATABASE_URL, API_TOKEN, PORT = "3000" } = process.env
if (!DATABASE_URL || !API_TOKEN) throw new Error("set DATABASE_URL and API_TOKEN")

const pool = new Pool({ connectionString: DATABASE_URL }).on("error", ({ message }) => console.error(message))
await migrate(pool)

// In a schema of their own, blockwatcher's tables are safe from the service's migration tools.
const url = new URL(DATABASE_URL)
url.searchParams.set("schema", "blockwatcher")
const runtime = await Blockwatcher.start({ ...optionsFor(pool), storage: layerPostgres({ url: url.href }) })
const plane = await GraphqlServer.handlers(runtime, { path: "/ops", token: API_TOKEN })

/** Answers `PUT /customers/ADDRESS` and `GET /customers/ADDRESS`. Put your own authentication in front of them. */
const route = async ({ method, url: path = "" }: IncomingMessage): Promise<[status: number, body: object]> => {
  const customer = /^\/customers\/(\w+)$/.exec(path)?.[1]
  if (customer === undefined || (method !== "GET" && method !== "PUT")) return [404, { error: "no such route" }]
  try {
    if (method === "PUT") await runtime.resources.changeList("customers", { add: [customer] })
    return [200, { balances: await balancesOf(pool, customer) }]
  } catch (error) {
    if (error instanceof Refused) return [400, { error: error.message }]
    console.error(error)
    return [500, { error: "try again later" }]
  }
}

const server = createServer((request, response) =>
  plane.handle(request, response, async () => {
    const [status, body] = await route(request)
    response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body))
  }),
)
server.on("upgrade", plane.upgrade)
server.listen(Number(PORT), "127.0.0.1", () => console.log(`the console is at http://127.0.0.1:${PORT}/ops/`))

const stop = async () => {
  await plane.close()
  await new Promise((resolve) => server.close(resolve))
  await runtime.stop()
  await pool.end()
}
process.once("SIGINT", stop).once("SIGTERM", stop)
