/* The console and subscriptions behind a real nginx, with its default buffering. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { createClient } from "graphql-ws"
import { follow } from "../../client/index.ts"
import { startNginx } from "../support/nginx.ts"
import { allTransfers, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { wait, waitFor } from "../support/wait.ts"
import { startConsole, tokenOf } from "./support.ts"

/**
 * With FULL_IDLE=1, nginx keeps its default timeout of 60 s, and nothing happens for five minutes. Otherwise both are
 * shorter, but the timeout is still longer than the 12 s between the server's pings.
 */
const [TIMEOUT, IDLE_MS] = process.env["FULL_IDLE"] ? ["", 300_000] : ["proxy_read_timeout 16s;", 20_000]

it.live(
  "the console, WebSocket and server-sent events stay live while nothing happens",
  () =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      const app = yield* startConsole({
        tokens: true,
        plugins: [scriptedSource(feed)],
        resources: { networks: [{ id: "test", module: "scripted", config: {} }], monitors: [allTransfers([])] },
      })
      const origin = yield* startNginx(`location / {
        proxy_pass ${new URL(app.url).origin};
        proxy_http_version 1.1;
        proxy_set_header Host $http_host;
        proxy_set_header Upgrade $http_upgrade;
        proxy_set_header Connection $http_connection;
        ${TIMEOUT}
      }`)
      const token = tokenOf("read")
      const seen = { webSocket: 0, events: 0, connections: 0 }
      const connected = () => void seen.connections++

      const client = createClient({
        url: `${origin.replace("http", "ws")}/graphql`,
        connectionParams: { authorization: `Bearer ${token}` },
        on: { connected },
      })
      yield* Effect.addFinalizer(() => wait(async () => client.dispose()))
      const sink = { next: () => void seen.webSocket++, error: () => {}, complete: () => {} }
      client.subscribe({ query: `subscription { matches(after: "0") { position } }` }, sink)

      const followEvents = async (signal: AbortSignal) => {
        for await (const { type } of follow({ url: origin, token, after: "0", signal, onConnect: connected }))
          if (type === "apply") seen.events++
      }
      yield* Effect.forkScoped(Effect.promise(followEvents))

      const page = yield* wait(() => app.context.newPage())
      page.on("websocket", connected)
      yield* wait(() => page.addInitScript(`sessionStorage["blockwatcher token /"] = "${token}"`))
      yield* wait(() => page.goto(`${origin}/#/matches`))
      const rows = page.getByRole("list", { name: "Matches, newest first" }).getByRole("listitem")

      const arrivesEverywhere = Effect.fnUntraced(function* (count: number) {
        feed.append([transfer(count)])
        const counts = wait(async () => [seen.webSocket, seen.events, await rows.count()])
        yield* waitFor(`match ${count} arrives everywhere`, counts, (all) => all.every((one) => one === count))
      })
      yield* arrivesEverywhere(1)
      // The time itself is the input here, and nginx has no clock that a test could move.
      yield* Effect.sleep(IDLE_MS)
      yield* arrivesEverywhere(2)
      assert.strictEqual(seen.connections, 3, "nobody had to reconnect")
    }),
  IDLE_MS + 120_000,
)
