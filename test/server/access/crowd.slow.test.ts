import { assert, it } from "@effect/vitest"
import { Effect, Redacted } from "effect"
import { createClient } from "graphql-ws"
import { WebSocket } from "ws"
import { follow } from "../../../client/index.ts"
import { webSocketClient } from "../../support/graphql.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { startRuntime } from "../../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { wait, waitUntil } from "../../support/wait.ts"
import { bearer, serve } from "./support.ts"

const SALES = 60
/** The bids in each block. All of them are more than the live log, or the buffers of a socket, can hold. */
const BIDS = 100

const MONITORS = { page: ["Sale"], wide: ["Sale", "Bid"] }

/** It selects the id many times, to fill the buffers sooner. */
const wideQuery = `subscription { matches(after: "0") { match { ${Array.from({ length: 30 }, (_, i) => `copy${i}: id`)} event } } }`

const valueOf = (event: any): number => Number(event.args.value)

it.live("1,000 subscribers with public tokens all get every match, although one is stalled and one is slow", () =>
  Effect.gen(function* () {
    const feed = new ScriptedFeed()
    const runtime = yield* startRuntime({
      plugins: [scriptedSource(feed)],
      resources: {
        networks: [{ id: "shop", module: "scripted", config: {} }],
        monitors: ["Sale", "Bid"].map((name) => ({ id: name, network: "shop", selector: { name }, sinks: [] })),
      },
    })
    const url = yield* serve({
      authenticate: async (token) => {
        const name = Redacted.value(token) as keyof typeof MONITORS
        return { name, scope: "subscribe", monitors: MONITORS[name] }
      },
    }).pipe(Effect.provideContext(runtime))

    /** The values of all events, and those of the sales, in their order. */
    const all: Array<number> = []
    const sales: Array<number> = []
    const mine = () => {
      const names = [...Array.from({ length: BIDS }, () => "Bid"), "Sale"]
      feed.append(names.map((name) => ({ name, value: BigInt(all.push(all.length + 1)) })))
      sales.push(all.length)
      return waitForCheckpoint(runtime, "shop", feed.blocks.length)
    }
    yield* mine()

    const stop = new AbortController()
    yield* Effect.addFinalizer(() => Effect.sync(() => stop.abort()))
    const failures: Array<unknown> = []
    const listen = (client: ReturnType<typeof createClient>, query: string, afterEach = () => {}) => {
      const got: Array<number> = []
      const next = ({ data }: { readonly data?: any }) => {
        got.push(valueOf(data.matches.match.event))
        afterEach()
      }
      const end = client.subscribe({ query }, { next, error: (error) => failures.push(error), complete: () => {} })
      stop.signal.addEventListener("abort", end)
      return got
    }
    const overWebSocket = () =>
      listen(
        webSocketClient(url, { connectionParams: bearer("page") }),
        'subscription { matches(after: "0") { match { event } } }',
      )
    const overSse = () => {
      const got: Array<number> = []
      const read = async () => {
        const onRetry = (error: unknown) => void failures.push(error)
        for await (const change of follow({
          url,
          token: "page",
          after: "0",
          signal: stop.signal,
          onRetry,
          timeoutMs: 180_000,
        }))
          if (change.type === "apply") got.push(valueOf(change.match.event))
      }
      read().catch((error: unknown) => failures.push(error))
      return got
    }
    /** A subscriber whose socket the test controls. */
    const wide = (afterEach?: (socket: WebSocket) => void) => {
      const socket = Promise.withResolvers<WebSocket>()
      let opened: WebSocket
      const client = createClient({
        url: `${url.replace(/^http/, "ws")}?subscribe_token=wide`,
        webSocketImpl: WebSocket,
        retryAttempts: 0,
        on: { opened: (given) => socket.resolve((opened = given as WebSocket)) },
      })
      return { socket: socket.promise, got: listen(client, wideQuery, () => afterEach?.(opened)) }
    }
    const haveAll = (readers: ReadonlyArray<ReadonlyArray<number>>, expected: ReadonlyArray<number>) =>
      waitUntil(
        "they have all",
        () => failures.length > 0 || readers.every((got) => got.length >= expected.length),
      ).pipe(Effect.map(() => assert.deepStrictEqual(failures, [])))

    const stalled = wide()
    // It rests for 20 ms after each read from its socket.
    const slow = wide((socket) => {
      if (socket.isPaused) return
      socket.pause()
      setTimeout(() => socket.resume(), 20)
    })
    const crowd: Array<ReadonlyArray<number>> = []
    while (crowd.length < 998) {
      crowd.push(
        ...Array.from({ length: Math.min(100, 998 - crowd.length) }, (_, i) =>
          i % 4 === 0 ? overSse() : overWebSocket(),
        ),
      )
      yield* haveAll(crowd, sales)
    }
    yield* haveAll([stalled.got, slow.got], all)
    const stalledSocket = yield* wait(() => stalled.socket)
    stalledSocket.pause()

    while (sales.length < SALES) yield* mine()
    yield* haveAll(crowd, sales)
    yield* haveAll([slow.got], all)
    assert.lengthOf(stalled.got, BIDS + 1)
    stalledSocket.resume()
    yield* haveAll([stalled.got], all)

    for (const got of crowd) assert.deepStrictEqual(got, sales)
    for (const { got } of [stalled, slow]) assert.deepStrictEqual(got, all)
  }),
)
