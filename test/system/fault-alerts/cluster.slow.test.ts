import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { drops } from "../../../server/devnet/simulated/faults/transport.ts"
import { startPagerDuty } from "../../support/destinations/pagerduty.ts"
import { freePort } from "../../support/free-port.ts"
import { type Postgres, postgres } from "../../support/postgres.ts"
import { startServe } from "../../support/process.ts"
import { waitFor, waitUntil } from "../../support/wait.ts"
import {
  ask,
  expectFiring,
  expectResolved,
  type Installation,
  inTurn,
  playAll,
  type Story,
  untilPastIsRead,
  untilReading,
} from "./installation.ts"

const startCluster = Effect.fnUntraced(function* (at: Installation, size: number) {
  const database = yield* inTurn(postgres)
  const pager = yield* startPagerDuty()
  yield* at.seed({
    "sinks/pager.json": { id: "pager", module: "pagerduty", config: pager.config },
    "routes/pager.json": { id: "pager", match: {}, sinks: ["pager"], faults: true },
  })
  const join = Effect.gen(function* () {
    const address = `127.0.0.1:${yield* Effect.promise(freePort)}`
    const variables = {
      DATABASE_URL: database.url("postgres"),
      CLUSTER_ADDRESS: address,
      CLUSTER_SECRET: "a secret that all servers of this test share",
    }
    return { ...(yield* inTurn(startServe(variables, { cwd: at.cwd }))), address }
  })
  const servers = yield* Effect.replicateEffect(join, size)
  yield* untilReading(servers[0]!.url)
  const expectIncidents = (count: number) =>
    Effect.map(
      waitUntil("every incident is closed", () => pager.events.length >= 2 * count && pager.open.size === 0),
      () => assert.lengthOf(pager.events, 2 * count),
    )
  return { database, servers, expectIncidents }
})

const outage = (begin: (database: Postgres) => Promise<void>, end: (database: Postgres) => unknown): Story =>
  Effect.fnUntraced(function* (at) {
    const { database, servers, expectIncidents } = yield* startCluster(at, 2)
    const { url } = servers[0]!
    yield* Effect.promise(() => begin(database))
    yield* expectFiring(at, url, { cause: "database_down", says: /cannot use its database.*Check the database/s }, 2)
    yield* Effect.promise(async () => end(database))
    yield* expectResolved(at, url, 2)
    yield* expectIncidents(2)
  })

const STORIES: Readonly<Record<string, Story>> = {
  "the database stops": outage(
    (database) => database.stop(),
    (database) => database.resume(),
  ),
  "the database hangs": outage(
    (database) => database.freeze(),
    (database) => database.thaw(),
  ),

  "the node is down, and the servers that own the network and the alert are killed": Effect.fnUntraced(function* (at) {
    const { database, servers, expectIncidents } = yield* startCluster(at, 3)
    yield* untilPastIsRead((sql) => database.execute("postgres", sql))
    const repair = at.node.misbehave(drops())
    yield* expectFiring(at, servers[0]!.url, { cause: "node_down", says: /not seeing events/ })
    const holders = Effect.promise(() =>
      database.execute(
        "postgres",
        `select holder from blockwatcher_fault_alerts where state like '%"isDelivered":true%'`,
      ),
    ).pipe(
      Effect.delay(500),
      Effect.map((rows) => rows.map(({ holder }) => Number(String(holder).split(" ")[3]))),
    )
    const [holder] = yield* waitFor("both deliveries are stored", holders, ({ length }) => length === 2)
    const members = (yield* ask(servers[0]!.url, "{ servers { address networks } }")).servers
    const owner = members.find(({ networks }: { networks: [] }) => networks.length > 0).address
    const survivor = servers.find(({ pid, address }) => pid !== holder && address !== owner)!
    for (const server of servers) if (server !== survivor) yield* server.kill
    yield* waitFor("the alerts are taken over", holders, (pids) => pids.every((pid) => pid === survivor.pid))
    yield* expectFiring(at, survivor.url, { cause: "node_down", says: /not seeing events/ })
    repair()
    yield* expectResolved(at, survivor.url)
    yield* expectIncidents(1)
  }),
}

it.live(
  "a cluster on PostgreSQL sends each fault once, or once per server while the database is down",
  () => playAll(STORIES),
  900_000,
)
