// Sends crowds of visitors to a server with a heap of 512 MB, and measures a webhook's deliveries meanwhile.
// node bench/readers/crowd.ts [--visitors 1000] [--scope subscribe|read] [pages] [visits] [stalled] [leaving] [rare]
import { once } from "node:events"
import { createServer, get, type IncomingMessage } from "node:http"
import type { AddressInfo } from "node:net"
import { createInterface } from "node:readline"
import { text } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"
import { parseArgs } from "node:util"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect, Schedule, Schema } from "effect"
import { WebSocket } from "ws"
import { addressOf, TRANSFER, transfer } from "../../server/devnet/simulated/transfer.ts"
import { temporaryFolder, writeFiles } from "../../test/support/process.ts"
import { waitUntil } from "../../test/support/wait.ts"
import { serveLiveChain } from "./live-chain.ts"
import { Count, cpuOf, memoryOf, report } from "./measure.ts"

const BLOCK_MS = 200
const LIMIT_MS = 1_000

/** The history has this many blocks, each with one sale and so many bids. */
const HISTORY = { blocks: 100, bids: 499 }

const given = parseArgs({
  allowPositionals: true,
  options: { visitors: { type: "string", default: "1000" }, scope: { type: "string", default: "subscribe" } },
})
const { visitors, scope } = Schema.decodeUnknownSync(
  Schema.Struct({ visitors: Count, scope: Schema.Literals(["subscribe", "read"]) }),
)(given.values)

const PAGE = "{ matches(last: 1000) { nodes { id event } } }"

const feedOf = (filter = "") =>
  `subscription { feed(after: "0", checkpoints: false ${filter}) { position ... on MatchEmitted { match { id event } } } }`

const crowdOf = <A>(visit: (i: number) => Promise<A>) =>
  Promise.all(Array.from({ length: visitors }, (_, i) => visit(i)))

const tally = (outcomes: ReadonlyArray<string>) =>
  Array.from(Map.groupBy(outcomes, String), ([outcome, { length }]) => `${length} ${outcome}`).join(", ")

const makeScenarios = (url: string, pid: number) => {
  const request = (token: string, query: string, accept: string) =>
    get(`${url}?${new URLSearchParams({ query })}`, {
      agent: false,
      headers: { authorization: `Bearer ${token}`, accept },
    })

  const responseTo = async (...parts: Parameters<typeof request>) =>
    (await once(request(...parts), "response"))[0] as IncomingMessage

  const loadPage = async (query: string): Promise<string> => {
    const body = await text(await responseTo("wide", query, "application/json"))
    return body.startsWith('{"data":{') ? "pages" : JSON.parse(body).errors[0].extensions.code
  }

  /** Reads this many matches over SSE, and leaves. */
  const follow = async (token: string, query: string, matches: number): Promise<string> => {
    const input = await responseTo(token, query, "text/event-stream")
    using _ = { [Symbol.dispose]: () => input.destroy() }
    for await (const line of createInterface({ input })) {
      if (line.startsWith('data: {"errors"')) return JSON.parse(line.slice(5)).errors[0].extensions.code
      if (line.startsWith("data: {") && --matches === 0) return "subscriptions"
    }
    return "ended early"
  }

  const visit = async () => [
    await loadPage("{ matches(last: 50) { nodes { id event } } }"),
    await follow("narrow", feedOf(), HISTORY.blocks),
  ]

  const connect = async () => {
    const headers = { authorization: "Bearer wide" }
    const socket = new WebSocket(url.replace("http", "ws"), "graphql-transport-ws", { headers })
    await once(socket, "open")
    socket.send(JSON.stringify({ type: "connection_init" }))
    await once(socket, "message")
    return socket
  }

  const cpuMsOf = async (work: () => Promise<unknown>, times: number) => {
    await work()
    const before = cpuOf(pid)
    for (let i = 0; i < times; i++) await work()
    return Math.round(((cpuOf(pid) - before) * 1000) / times)
  }

  return {
    /** All ask for the largest page at once. */
    pages: async () => tally(await crowdOf(() => loadPage(PAGE))),

    /** All load a page and catch up, and then all do it again at the same moment. */
    visits: async () => tally([...(await crowdOf(visit)), ...(await crowdOf(visit))].flat()),

    /** One connection sends everybody's pages and subscriptions, and reads nothing. */
    stalled: async () => {
      const socket = await connect()
      socket.pause()
      for (let i = 0; i < visitors; i++) {
        socket.send(JSON.stringify({ id: `page ${i}`, type: "subscribe", payload: { query: PAGE } }))
        socket.send(JSON.stringify({ id: `feed ${i}`, type: "subscribe", payload: { query: feedOf() } }))
      }
      await sleep(15_000)
      socket.terminate()
      return `afterwards: ${await loadPage(PAGE)}`
    },

    /** All ask for the largest page, and leave before it comes. */
    leaving: async () => {
      const requests = await crowdOf(async () => {
        const sent = request("wide", PAGE, "application/json").on("error", () => {})
        await once(sent, "finish")
        return sent
      })
      for (const sent of requests) sent.destroy()
      const start = performance.now()
      await loadPage(PAGE)
      return `the next page took ${Math.round(performance.now() - start)} ms`
    },

    /** One visitor after another reads the few matches that the token may see. */
    rare: async () => {
      const [unnamed, named] = [feedOf(), feedOf(', monitor: "sales"')].map(
        (query) => () => follow("narrow", query, HISTORY.blocks),
      )
      return `${await cpuMsOf(unnamed!, 10)} ms of CPU for a visit, and ${await cpuMsOf(named!, 10)} ms with the monitor's name`
    },
  }
}

const monitorOf = (id: string, token: number) => ({
  id,
  network: "live",
  selector: { kind: "event", address: [addressOf(token)], event: TRANSFER },
  sinks: [],
})

Effect.gen(function* () {
  const folder = yield* temporaryFolder
  yield* writeFiles(folder, {
    "seeds/monitors/sales.json": monitorOf("sales", 2),
    "seeds/monitors/bids.json": monitorOf("bids", 3),
    "tokens.json": [
      { name: "narrow", scope: "subscribe", token: "narrow", monitors: ["sales", "listings"] },
      { name: "wide", scope, token: "wide", ...(scope === "subscribe" && { monitors: ["sales", "bids"] }) },
    ],
  })
  const delays: Array<number> = []
  const receiver = createServer(async (request, response) => {
    delays.push(Date.now() - Number(JSON.parse(await text(request)).event.args.value))
    response.end()
  })
  yield* Effect.promise(() => once(receiver.listen(0, "127.0.0.1").unref(), "listening"))
  const { url, pid, chain } = yield* serveLiveChain(
    folder,
    BLOCK_MS,
    { module: "webhook", config: { url: `http://127.0.0.1:${(receiver.address() as AddressInfo).port}` } },
    { BLOCKWATCHER_TOKENS_FILE: `${folder}/tokens.json`, NODE_OPTIONS: "--max-old-space-size=512" },
  )
  const bids = Array.from({ length: HISTORY.bids }, (_, i) => transfer(3, 4, 5, i))
  for (let i = 0; i < HISTORY.blocks; i++) chain.mine(1, [...bids, transfer(2, 4, 5, i)])
  // A transfer's value is the time of its block.
  const mine = Effect.sync(() => chain.mine(1, [transfer(1, 4, 5, Date.now())]))
  yield* Effect.forkScoped(Effect.repeat(mine, Schedule.fixed(BLOCK_MS)))
  const isDelivering = Effect.suspend(() => {
    const before = delays.length
    return waitUntil("the webhook is current", () => delays.length > before && delays.at(-1)! < BLOCK_MS)
  })
  yield* isDelivering

  for (const [name, run] of Object.entries(makeScenarios(url, pid))) {
    if (given.positionals.length > 0 && !given.positionals.includes(name)) continue
    delays.length = 0
    const start = performance.now()
    const outcome = yield* Effect.tryPromise(run)
    const seconds = ((performance.now() - start) / 1000).toFixed(1)
    yield* isDelivering
    yield* Console.log(`${name}: ${outcome}; ${seconds} s, peak RSS so far ${memoryOf(pid, "VmHWM") >> 10} MiB`)
    yield* report("deliveries meanwhile", delays, LIMIT_MS)
  }
}).pipe(Effect.scoped, NodeRuntime.runMain)
