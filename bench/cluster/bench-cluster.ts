import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { json } from "node:stream/consumers"
import { Effect } from "effect"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { addressOf, transfer, TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { makeWire } from "../../test/core/runtime/cluster/wire.ts"
import { freePort } from "../../test/support/free-port.ts"
import { postgres } from "../../test/support/postgres.ts"
import { startServe, temporaryFolder, writeFiles } from "../../test/support/process.ts"

/** Own host name and process ids, so that the others cannot see in /proc whether it runs. */
const OTHER_HOST = ["unshare", "--map-root-user", "--uts", "--pid", "--fork", "--mount-proc"]

/** What the receiver knows of one network. */
interface Stream {
  readonly network: string
  block: number
  server: string
  /** When each server that took it over delivered first, in ms since 1970. */
  readonly takeOvers: Array<number>
}

/** A chain with one transfer per block, a receiver that checks their order, and servers on one PostgreSQL. */
export const makeBenchCluster = Effect.fnUntraced(function* (networks: number) {
  const database = yield* postgres
  const chain = new SimulatedChain()
  const node = yield* simulatedNode(chain)
  const streams = Array.from({ length: networks }, (_, i): Stream => ({
    network: `net-${i}`,
    block: 0,
    server: "",
    takeOvers: [],
  }))
  const counts = { delivered: 0, repeated: 0, skipped: 0, statements: 0 }

  const receiver = createServer(async (request, response) => {
    const match: any = await json(request).catch(() => null)
    response.end()
    const stream = streams.find(({ network }) => network === match?.network)
    if (stream === undefined) return
    const server = String(request.headers["x-server"])
    if (server !== stream.server) stream.takeOvers.push(Date.now())
    const block = Number(match.event.args.value)
    counts[block <= stream.block ? "repeated" : block === stream.block + 1 ? "delivered" : "skipped"]++
    Object.assign(stream, { server, block: Math.max(block, stream.block) })
  })
  yield* Effect.promise(() => once(receiver.listen(0, "127.0.0.1").unref(), "listening"))

  const seeds = yield* temporaryFolder
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`
  const sink = { url, timeout_ms: 5_000, headers: { "x-server": "env:SERVER" } }
  yield* writeFiles(seeds, { "sinks/hook.json": { id: "hook", module: "webhook", config: sink } })
  for (const { network: id } of streams) {
    const config = { chain_id: 1, urls: [node.url], confirmations: 0, start: 1 }
    const selector = { kind: "event", address: [addressOf(1)], event: TRANSFER }
    yield* writeFiles(seeds, {
      [`networks/${id}.json`]: { id, module: "evm-rpc", config },
      [`monitors/${id}.json`]: { id, network: id, selector, sinks: ["hook"] },
    })
  }

  const start = Effect.fnUntraced(function* (host: "same" | "other") {
    const address = `127.0.0.1:${yield* Effect.promise(freePort)}`
    const wire = yield* makeWire(
      () => database.port,
      () => counts.statements++,
    )
    const variables = {
      DATABASE_URL: database.url("postgres").replace(`:${database.port}/`, `:${wire.port}/`),
      SEEDS_DIR: seeds,
      CLUSTER_ADDRESS: address,
      CLUSTER_SECRET: "the secret of the cluster's benchmark",
    }
    const server = yield* startServe(variables, {
      env: { SERVER: address },
      wrapper: host === "other" ? OTHER_HOST : [],
    })
    return { ...server, address, database: wire }
  })

  return { streams, counts, chain, database, start, mine: () => chain.mine(1, (block) => [transfer(1, 2, 3, block)]) }
})

export type BenchServer = Effect.Success<ReturnType<Effect.Success<ReturnType<typeof makeBenchCluster>>["start"]>>
