// main.ts
import { createServer } from "node:http"
import { Blockwatcher, EmitRefused, layerPostgres } from "blockwatcher"
import { GraphqlServer } from "blockwatcher/server"
import { pay, pool, Requested, reserve, settle } from "./payouts.ts"

const runtime = await Blockwatcher.start({
  storage: layerPostgres({ url: `${process.env.DATABASE_URL}?schema=blockwatcher` }),
  actions: [reserve, pay, settle],
})
await GraphqlServer.start(runtime, { port: 4000, token: process.env.BLOCKWATCHER_API_TOKEN! })

// POST /CUSTOMER/REQUEST_ID/AMOUNT. A real service authenticates the customer first.
const server = createServer(async (request, response) => {
  try {
    const [, customer, requestId, amount] = request.url!.split("/")
    const id = `${customer}:${requestId}`
    const withdrawal = { id, customer, amount: BigInt(amount) }
    await runtime.emit(Requested, withdrawal, { key: id })
    response.writeHead(202).end()
  } catch (error) {
    const isReusedId = error instanceof EmitRefused && error.earlier !== undefined
    response.writeHead(isReusedId ? 409 : 500).end(String(error))
  }
}).listen(3000, "127.0.0.1")

process.once("SIGTERM", () => server.close(() => runtime.stop().then(() => pool.end())))
