import { join } from "node:path"
import { Context, Effect, Layer, References } from "effect"
import { NO_ENTITIES } from "../core/actions/store/no-entities.ts"
import { Blockwatcher, layerPostgres, layerSqlite } from "../core/index.ts"
import { Storage } from "../core/storage/storage.ts"
import { GraphqlServer } from "../server/http.ts"
import { graphqlData } from "../test/support/graphql.ts"
import { postgres } from "../test/support/postgres.ts"
import { temporaryFolder } from "../test/support/process.ts"

/** `node bench/action-queries.ts [sqlite|postgres]` times the queries of the console's page Actions over HTTP. */

const DELIVERIES = 200_000
const BATCH = 10_000
const ROUNDS = 9
const LIMIT_MS = 200

const FIELDS = "id action state attempts due reason resultSchema event { type matchId payload } calls { key state }"
const page = (filter: string) => `{ actionDeliveries(newestFirst: true first: 25 ${filter}) { nodes { ${FIELDS} } } }`

const QUERIES = {
  navigation: "{ actions { name } }",
  actions: "{ actions { name elsewhere eventTypes oldestWaitingSeconds counts { state deliveries } } }",
  "newest deliveries": page(""),
  "of an action": page('action: "action-1"'),
  "in a state": page("state: PARKED"),
  "in a state without any": page("state: RUNNING"),
  "far back": page('action: "action-1" state: SUCCEEDED after: "runtime:5000"'),
  "one delivery": `{ actionDelivery(id: "runtime:77") { ${FIELDS} } }`,
}

/** Spreads the deliveries over five actions and four states. That is the worst case, because no count exceeds its cap. */
const fill = Effect.gen(function* () {
  const { orm, database } = yield* Storage
  const connection = (yield* orm(NO_ENTITIES)).em.getConnection()
  const sql = (statement: string) => Effect.promise(() => connection.execute(statement, [], "run"))
  const payload = JSON.stringify({ invoice: "2027-0001", amount: "1500000", memo: "x".repeat(200) })
  for (let done = 0; done < DELIVERIES; done += BATCH) {
    yield* sql(`insert into blockwatcher_events (id, type, version, payload, depth, created_at)
    with recursive numbers (n) as (select ${done + 1} union all select n + 1 from numbers where n < ${done + BATCH})
    select n, 'refunded', 1, '${payload}', 0, ${Date.now() - DELIVERIES} + n from numbers`)
    yield* sql(`insert into blockwatcher_action_deliveries (event_seq, action, state, attempts, due, created_at)
    select seq, 'action-' || (seq % 5),
      case seq % 4 when 0 then 'succeeded' when 1 then 'waiting' when 2 then 'failed' else 'parked' end,
      1, created_at, created_at from blockwatcher_events where seq > ${done} order by seq`)
  }
  // Autovacuum does this in a database that has grown over time.
  if (database === "postgres") yield* sql("vacuum analyze")
})

const time = async (url: string, query: string): Promise<ReadonlyArray<number>> => {
  const times: Array<number> = []
  for (let round = -1; round < ROUNDS; round++) {
    const start = performance.now()
    await graphqlData(url, query)
    if (round >= 0) times.push(performance.now() - start)
  }
  return times.toSorted((a, b) => a - b)
}

const measure = Effect.fnUntraced(function* (storage: Layer.Layer<Storage, unknown>) {
  yield* Effect.provide(Effect.scoped(fill), storage)
  const server = GraphqlServer.layer({ host: "127.0.0.1", port: 0, open: true, closeTimeoutMs: 100 })
  const { url } = Context.get(yield* Layer.build(Layer.provide(server, Blockwatcher.layer({ storage }))), GraphqlServer)
  for (const [name, query] of Object.entries(QUERIES)) {
    const before = process.cpuUsage()
    const times = yield* Effect.promise(() => time(url, query))
    const { user, system } = process.cpuUsage(before)
    const median = times[ROUNDS >> 1]!
    const figures = [median, times.at(-1)!, (user + system) / 1000 / (ROUNDS + 1)].map((ms) =>
      ms.toFixed(0).padStart(7),
    )
    console.log(`  ${name.padEnd(26)}${figures.join("")}${median > LIMIT_MS ? "  TOO SLOW" : ""}`)
  }
})

const DATABASES = {
  sqlite: Effect.flatMap(temporaryFolder, (folder) => measure(layerSqlite({ path: join(folder, "actions.db") }))),
  postgres: Effect.gen(function* () {
    const server = yield* postgres
    yield* measure(layerPostgres({ url: yield* Effect.promise(() => server.database("actions")) }))
  }),
}

for (const [name, run] of Object.entries(DATABASES).filter(([each]) => each === (process.argv[2] ?? each))) {
  console.log(
    `action-queries on ${name}, ${DELIVERIES} deliveries: median and longest ms, and this process's CPU (limit: ${LIMIT_MS})`,
  )
  await run.pipe(Effect.scoped, Effect.provideService(References.MinimumLogLevel, "Error"), Effect.runPromise)
}
