/* The sources of docs/guides/plugins.md, loaded as printed from a folder without packages. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Pool } from "pg"
import { parse } from "yaml"
import type { EgressPolicy } from "../../../../core/index.ts"
import { codeBlocks } from "../../../support/code-blocks.ts"
import { listen } from "../../../support/listen.ts"
import { postgres } from "../../../support/postgres.ts"
import { temporaryFolder, writeFiles } from "../../../support/process.ts"
import { networkNow, startRuntime } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"
import { ALL, Ledger } from "./harness.ts"

const printed = (language: string, beginning: string) =>
  codeBlocks(language).find(
    ({ place, code }) => place.startsWith("docs/guides/plugins.md") && code.startsWith(beginning),
  )!.code

const follow = Effect.fnUntraced(function* (module: string, url: string, monitor: object, egress?: EgressPolicy) {
  const [folder, ledger] = [yield* temporaryFolder, new Ledger()]
  yield* writeFiles(folder, { "plugin.ts": printed("ts", `// ${module}.ts`) })
  const runtime = yield* startRuntime({
    pluginDirectories: [folder],
    ...(egress && { egress }),
    resources: {
      networks: [{ id: "test", module, config: { url, start: "earliest", poll_interval_ms: 10 } }],
      monitors: [{ ...monitor, network: "test", sinks: ["ledger"] }],
      sinks: [ledger.sink(() => true)],
    },
  })
  const holds = (field: string, values: ReadonlyArray<number>) =>
    waitFor(
      `${values} stand`,
      Effect.sync(() => Array.from(ledger.standing.values(), (event) => event[field])),
      (now) => `${now.toSorted()}` === `${values.toSorted()}`,
    )
  return { ledger, holds, network: networkNow(runtime, "test") }
})

/** Serves the items after the parameter `after`, whose positions are 1, 2 and so on. Its first answer is an error. */
const serve = (items: ReadonlyArray<object>) => {
  let requests = 0
  return listen((request, response) => {
    const after = Math.max(0, Number(new URL(request.url!, "http://api").searchParams.get("after")))
    response.writeHead(requests++ === 0 ? 503 : 200).end(JSON.stringify(items.slice(after)))
  })
}

it.live("the first source has at most 25 lines, and finds the flood of the printed monitor", () =>
  Effect.gen(function* () {
    assert.isAtMost(printed("ts", "// gauges.ts").trimEnd().split("\n").length, 25)
    const readings = [
      ["koeln", 601],
      ["mainz", 700],
      ["koeln", 600],
      ["koeln", 900],
    ]
    const url = yield* serve(readings.map(([station, cm], i) => ({ seq: i + 1, at: 1_800_000_000_000, station, cm })))
    const [, flood] = parse(printed("yaml", "- { id: rhine"))
    yield* (yield* follow("gauges", url, flood)).holds("cm", [601, 900])
  }),
)

it.live("the source with Effect follows a correction", () =>
  Effect.gen(function* () {
    const tradeAt = (id: number, rev: number, price: number) => ({
      id,
      rev,
      at: "2027-01-01T10:00:00Z",
      trade: { symbol: "X", price },
    })
    const trades = [tradeAt(1, 0, 1.5), tradeAt(2, 0, 2.5)]
    const { holds } = yield* follow("prices", yield* serve(trades), ALL)
    yield* holds("price", [1.5, 2.5])
    trades[0] = tradeAt(1, 1, 1.25)
    yield* holds("price", [1.25, 2.5])
  }),
)

it.live.each(["gauges", "prices"])("the client of %s obeys the egress policy", (module) =>
  Effect.gen(function* () {
    let requests = 0
    const url = yield* listen((_, response) => response.end(`${(requests++, "[]")}`))
    const { network } = yield* follow(module, url, ALL, { loopback: false, allow: [] })
    const { error } = yield* waitFor("it fails", network, ({ error }) => error !== null)
    assert.match(error!, /egress policy/)
    assert.strictEqual(requests, 0)
  }),
)

it.live(
  "the outbox delivers a row whose transaction commits after later ones",
  () =>
    Effect.gen(function* () {
      // On the shared server, the transactions of other tests would hold the outbox back.
      const url = (yield* postgres).url("postgres")
      const pool = yield* Effect.acquireRelease(
        Effect.sync(() => new Pool({ connectionString: url })),
        (opened) => Effect.promise(() => opened.end()),
      )
      const slow = yield* Effect.acquireRelease(
        Effect.promise(() => pool.connect()),
        (client) => Effect.sync(() => client.release(true)),
      )
      const query = (client: Pick<Pool, "query">, text: string) => Effect.promise(() => client.query(text))
      const insert = (from: number, to = from) =>
        `insert into outbox (event) select jsonb_build_object('order', 'a', 'topic', 'paid', 'cents', n) from generate_series(${from}, ${to}) n`
      yield* query(pool, printed("sql", "create table outbox"))
      yield* query(pool, insert(1))
      const { ledger, holds } = yield* follow("outbox", url, { ...ALL, predicate: "cents < 5 || cents == 700" })
      yield* holds("cents", [1])

      yield* query(slow, `begin; ${insert(2)}`)
      yield* query(pool, insert(3, 700))
      const lastPoll = `select max(query_start) as at from pg_stat_activity
        where datname = current_database() and query like 'select pg_snapshot_xmin%'`
      const polls = new Set<number>()
      yield* waitFor("it has polled", query(pool, lastPoll), ({ rows }) => polls.add(Number(rows[0].at)).size > 4)
      assert.strictEqual(ledger.standing.size, 1)
      yield* query(slow, "commit")
      yield* holds("cents", [1, 2, 3, 4, 700])
      assert.lengthOf(ledger.told, 5)
    }),
  { tags: ["PostgreSQL"] },
)
