import { Context, Effect, Layer, References } from "effect"
import { Blockwatcher } from "../core/index.ts"
import webhook from "../plugins/sinks/webhook/index.ts"
import evmRpc from "../plugins/sources/evm-rpc/index.ts"
import { GraphqlServer } from "../server/http.ts"
import { graphqlData } from "../test/support/graphql.ts"
import { type Filled, fillPostgres, fillSqlite, type Size, SINCE } from "./queries-database.ts"

/**
 * Times GraphQL queries over HTTP on a small and a large database. No network runs, so nothing else uses the database.
 *
 * `node bench/queries.ts [sqlite|postgres] [MONITORS] [WORD]` uses only one database, a smaller large size, or the queries
 * whose name has the word.
 */

const FOUND = "{ totalCount edges { node { id title error warning } } }"
const PLOT = `since: "${new Date(SINCE).toISOString()}"`
const ACTIVITY = "activity { events hits matches lastEventAt lastMatchAt lastSample }"
const MATCHES = "edges { cursor node { id time event } } pageInfo { endCursor }"
const LETTERS = "totalCount edges { node { id reason } }"
const hour = (hours: number) => `"${new Date(SINCE + hours * 3_600_000).toISOString()}"`

/** Each must have a result of the same size in both databases. See queries-database.ts for what they hold. */
const QUERIES: Readonly<Record<string, string>> = {
  "monitors: one": '{ monitor(id: "monitor-7") { id error warning } }',
  "monitors: counts of networks": "{ networks { monitorCount } }",
  "monitors: a page": `{ searchMonitors(network: "net-1", first: 20) ${FOUND} }`,
  "monitors: a search, repeated": `{ searchMonitors(text: "transfer", first: 20) ${FOUND} }`,
  "monitors: a new search": `query ($unique: String) { searchMonitors(text: $unique) ${FOUND} }`,
  "monitors: with problems": `{ searchMonitors(withProblems: true, first: 20) ${FOUND} }`,
  "monitors: describeSelector": '{ describeSelector(network: "net-1", selector: { kind: "block" }) }',
  "sinks with backlog": "{ sinks { id backlog oldestWaitingAt lastDeliveredAt lastFailure } }",
  "activity of a monitor": `{ monitor(id: "monitor-7") { ${ACTIVITY} } }`,
  "activity and plots of 50 monitors": `{ searchMonitors(first: 50) { edges { node { ${ACTIVITY} matchCounts(${PLOT}, step: "1h") { count } } } } }`,
  "matchCounts of all": `{ matchCounts(${PLOT}, step: "1h") { time count } }`,
  "matchCounts of all, by minutes": `{ matchCounts(${PLOT}, step: "15m") { time count } }`,
  "matchCounts of a network": `{ matchCounts(network: "net-1", ${PLOT}, step: "15m") { time count } }`,
  "matchCounts of a monitor": `{ matchCounts(monitor: "monitor-7", ${PLOT}, step: "15m") { time count } }`,
  "matches: newest": `{ matches(last: 50) { ${MATCHES} } }`,
  "matches: newest, with deliveries": "{ matches(last: 50) { edges { node { deliveries { sink state } } } } }",
  "matches: of a monitor": `{ matches(last: 50, monitor: "monitor-7") { ${MATCHES} } }`,
  "matches: 1 % critical": `{ matches(last: 50, severity: CRITICAL) { ${MATCHES} } }`,
  "matches: one monitor info": `{ matches(last: 50, severity: INFO) { ${MATCHES} } }`,
  "matches: until far back": `{ matches(last: 50, until: ${hour(1)}) { ${MATCHES} } }`,
  "matches: oldest since an hour ago": `{ matches(since: ${hour(23)}) { ${MATCHES} } }`,
  "matches: critical, far back": `{ matches(last: 20, severity: CRITICAL, until: ${hour(6)}) { ${MATCHES} } }`,
  "matches: an empty period": `{ matches(last: 50, since: ${hour(48)}) { ${MATCHES} } }`,
  "matches: one by id": `{ match(id: "${"0".repeat(64)}") { event deliveries { sink state } } }`,
  "matches: an unknown id": `{ match(id: "${"f".repeat(64)}") { event } }`,
  "matches: alerts": `{ alerts { totalCount ${MATCHES} } }`,
  "matches: alerts of a monitor": `{ alerts(monitor: "monitor-7") { totalCount ${MATCHES} } }`,
  "matches: dead letters": `{ deadLetters { ${LETTERS} } }`,
  "matches: dead letters of a group": `{ deadLetters(group: "sink-0:permanent: HTTP 400", first: 10) { ${LETTERS} } }`,
  "matches: groups of dead letters": "{ deadLetterGroups { group count oldestAt newestAt reason } }",
  "triage: faults": "{ faults { kind text } }",
  "triage: networks": "{ networks { state lag error warning deadLetterCount } }",
  "triage: firing": "{ firing(first: 20) { totalCount groups { count } } }",
  "triage: unacknowledged": "{ unacknowledged(first: 1) { hasMore groups { count } } }",
  "triage: unacknowledged matches": `{ matches(last: 50, acknowledged: false) { ${MATCHES} } }`,
  "triage: acknowledged matches": `{ matches(last: 50, acknowledged: true) { ${MATCHES} } }`,
  "triage: acknowledged, critical": `{ matches(last: 50, acknowledged: true, severity: CRITICAL) { ${MATCHES} } }`,
  "triage: matchHistory": "{ matchHistory { network since trimmed } }",
  "triage: matchCountsBySeverity": `{ matchCountsBySeverity(${PLOT}, step: "1h") { time critical warning info } }`,
}

const WARM_UP = 20
const ROUNDS = 41
const MAX_RATIO = 2
const MAX_MS = 100

const fills = { sqlite: fillSqlite, postgres: fillPostgres }
const words = process.argv.slice(2)
const databases = Object.entries(fills).filter(([name]) => words.includes(name) || !words.some((word) => word in fills))
const monitors = Number(words.find((word) => /^\d+$/.test(word)) ?? 10_000)
const only = words.find((word) => !(word in fills) && !/^\d+$/.test(word)) ?? ""
const SIZES: ReadonlyArray<Size> = [100, monitors].map((count) => ({ monitors: count, matches: 100 * count }))

const serve = Effect.fnUntraced(function* ({ storage }: Filled) {
  const server = GraphqlServer.layer({ host: "127.0.0.1", port: 0, open: true, closeTimeoutMs: 100 }).pipe(
    Layer.provide(Blockwatcher.layer({ storage, plugins: [evmRpc, webhook], startAfter: Effect.never })),
  )
  return Context.get(yield* Layer.build(server), GraphqlServer).url
})

/** The median ms on each server. They take turns, so a slow moment affects them alike. */
const time = async (urls: ReadonlyArray<string>, query: string): Promise<ReadonlyArray<number>> => {
  const times = urls.map((): Array<number> => [])
  for (let round = -WARM_UP; round < ROUNDS; round++) {
    for (const [i, url] of urls.entries()) {
      const start = performance.now()
      await graphqlData(url, query, { unique: `0x00${round + WARM_UP}x` })
      if (round >= 0) times[i]!.push(performance.now() - start)
    }
  }
  return times.map((all) => all.toSorted((a, b) => a - b)[ROUNDS >> 1]!)
}

for (const [database, fill] of databases) {
  await Effect.gen(function* () {
    const urls = yield* Effect.forEach(yield* fill(SIZES), serve)
    console.log(
      `queries on ${database}: ms with 100 and ${monitors} monitors of 100 matches each, and the ratio (limits: ${MAX_MS} ms, ${MAX_RATIO})`,
    )
    for (const [name, query] of Object.entries(QUERIES).filter(([each]) => each.includes(only))) {
      const [small, large] = (yield* Effect.promise(() => time(urls, query))) as [number, number]
      const figures = [small, large, large / small].map((figure) => figure.toFixed(2).padStart(9))
      const verdict = large > MAX_MS ? "  TOO SLOW" : large / small > MAX_RATIO ? "  GROWS" : ""
      console.log(`  ${name.padEnd(44)}${figures.join("")}${verdict}`)
    }
  }).pipe(Effect.scoped, Effect.provideService(References.MinimumLogLevel, "Error"), Effect.runPromise)
}
