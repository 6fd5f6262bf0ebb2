import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { graphql, graphqlData } from "../support/graphql.ts"
import { startServe, temporaryFolder, writeFiles } from "../support/process.ts"
import { FAR_FUTURE } from "../support/routing.ts"
import { waitFor } from "../support/wait.ts"

/** Its node is never asked, because the monitor is disabled. */
const SEEDS = {
  "networks/main.json": { id: "main", module: "evm-rpc", config: { chain_id: 1, urls: ["http://127.0.0.1:1"] } },
  "sinks/log.json": { id: "log", module: "log", config: {} },
  "monitors/blocks.json": { id: "blocks", network: "main", selector: { kind: "block" }, enabled: false },
}

const variablesFor = Effect.fnUntraced(function* (files: Readonly<Record<string, unknown>>) {
  const folder = yield* temporaryFolder
  yield* writeFiles(folder, { ...SEEDS, ...files })
  return { SEEDS_DIR: folder, DATABASE_URL: `sqlite:${yield* temporaryFolder}/test.db` }
})

it.live("a server follows routes/, and offers routes and silences through GraphQL", () =>
  Effect.gen(function* () {
    const variables = yield* variablesFor({})
    const { url } = yield* startServe(variables)
    const ask = (query: string) => Effect.promise(() => graphqlData(url, query))
    const monitor = ask(`{ monitor(id: "blocks") { sinks { id } effectiveSinks { id } warning } }`)
    assert.include((yield* monitor).monitor.warning, "it reaches no sink")

    yield* writeFiles(variables.SEEDS_DIR, { "routes/all.yaml": "id: all\nmatch: {}\nsinks: log\n" })
    const routed = yield* waitFor("the route applies", monitor, (data) => data.monitor.warning === null)
    assert.deepStrictEqual(routed.monitor, { sinks: [], effectiveSinks: [{ id: "log" }], warning: null })

    const rules = `{ monitor(id: "blocks") { routes { id } silences { id: silence } warning(silences: false) } }`
    assert.deepStrictEqual((yield* ask(rules)).monitor, { routes: [{ id: "all" }], silences: [], warning: null })

    const put = yield* ask(`mutation {
      putMonitor(input: { id: "other", network: "main", selector: { kind: "block" }, enabled: false }) { effectiveSinks { id } }
      putRoute(input: { id: "page", match: { severity: CRITICAL, labels: { team: "a" }, networks: null }, sinks: ["log"] }) {
        match { severity labels networks } sinks { id } warning
      }
      putSilence(input: { id: "quiet", match: {}, until: "2999-01-01T01:00:00+01:00", comment: "why" }) { until comment sinks { id } }
      tried: putRoute(input: { id: "tried", match: {}, sinks: ["log"], validateOnly: true }) { id }
      deleteRoute(id: "all")
    }`)
    assert.deepStrictEqual(put, {
      putMonitor: { effectiveSinks: [{ id: "log" }] },
      putRoute: {
        match: { severity: ["CRITICAL"], labels: { team: "a" }, networks: null },
        sinks: [{ id: "log" }],
        warning: "it selects no monitor",
      },
      putSilence: { until: FAR_FUTURE, comment: "why", sinks: null },
      tried: { id: "tried" },
      deleteRoute: true,
    })
    assert.deepStrictEqual(yield* ask("{ routes { id } silences { id } }"), {
      routes: [{ id: "page" }],
      silences: [{ id: "quiet" }],
    })
    assert.deepStrictEqual((yield* ask(rules)).monitor.routes, [])
    for (const [mutation, code] of [
      [`putSilence(input: { id: "s", match: {}, until: "${FAR_FUTURE}", sinks: ["log"] }) { id }`, "INVALID"],
      [`putSilence(input: { id: "quiet", match: {}, until: "${FAR_FUTURE}", ifRevision: "old" }) { id }`, "CONFLICT"],
      [`deleteSink(id: "log")`, "CONFLICT"],
      [`a: deleteSilence(id: "quiet") b: deleteSilence(id: "quiet")`, "NOT_FOUND"],
    ]) {
      const { errors } = yield* Effect.promise(() => graphql(url, `mutation { ${mutation} }`))
      assert.strictEqual(errors[0]?.extensions?.code, code, mutation)
    }
  }),
)
