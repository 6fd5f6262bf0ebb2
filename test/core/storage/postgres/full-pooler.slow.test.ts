import { assert, it } from "@effect/vitest"
import { Effect, Layer, Metric } from "effect"
import { Client } from "pg"
import { Blockwatcher, layerPostgres } from "../../../../core/index.ts"
import { faults } from "../../../../core/services/health/faults/faults.ts"
import { postgres } from "../../../support/postgres.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { pgbouncer } from "./pgbouncer.ts"

/** What the manual gives as the most connections of one process. */
const POOL_SIZE = 25

it.live("a pooler whose pool is full is named by the fault, and by a start that fails", () =>
  Effect.gen(function* () {
    const server = yield* postgres
    const url = yield* pgbouncer(server, ["pool_mode = session", `default_pool_size = ${POOL_SIZE}`])
    const runtime = yield* Layer.build(Blockwatcher.layer({ storage: layerPostgres({ url }) }))

    // These clients queue for the whole pool, and get each connection that the runtime loses.
    for (let i = 0; i < POOL_SIZE; i++) {
      const client = new Client(url).on("error", () => {})
      yield* Effect.addFinalizer(() => Effect.sync(() => client.connection.stream.destroy()))
      yield* wait(() => client.connect())
      client.query("select 1").catch(() => {})
    }
    const cut = "select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'blockwatcher'"
    const afterCut = Effect.andThen(
      wait(() => server.execute("postgres", cut)),
      Effect.provideContext(faults, runtime),
    )
    const all = yield* waitFor("the runtime gets no connection", afterCut, (found) =>
      found.some(({ text }) => text.includes("no answer")),
    )
    assert.match(all.find(({ cause }) => cause === "database_down")!.remedy, /pooler.*pool is full/)
    const refusal = yield* Effect.flip(Layer.build(layerPostgres({ url })))
    assert.match(refusal.message, /pooler.*pool is full/)
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())),
)
