import { assert, it } from "@effect/vitest"
import { MikroORM as Postgres } from "@mikro-orm/postgresql"
import { MikroORM as Sqlite } from "@mikro-orm/sqlite"
import { Effect, Layer } from "effect"
import { EventStore, layerPostgres, layerSqlite } from "../../../../core/index.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { databaseFiles } from "../../storage/sqlite/files.ts"
import { entities } from "../program.ts"

const file = databaseFiles()
const postgres = postgresServer()

const databases = {
  SQLite: Effect.sync(() => {
    const path = file(`${crypto.randomUUID()}.db`)
    return { storage: layerSqlite({ path }), connect: () => Sqlite.init({ entities, dbName: path }) }
  }),
  PostgreSQL: Effect.map(postgres.database, (url) => ({
    storage: layerPostgres({ url }),
    connect: () => Postgres.init({ entities, clientUrl: url }),
  })),
}

describeEachDatabase("one %s database for both stores", (kind) => {
  it.live("fails with advice to use layerRuntime, whichever store had it first", () =>
    Effect.gen(function* () {
      for (const first of [0, 1]) {
        const { storage, connect } = yield* databases[kind]
        const orm = yield* Effect.acquireRelease(Effect.promise<Sqlite | Postgres>(connect), (open) =>
          Effect.promise(() => open.close(true)),
        )
        const layers: ReadonlyArray<Layer.Layer<never, Error>> = [storage, EventStore.layer(orm)]
        yield* Layer.build(layers[first]!)
        assert.include((yield* Effect.flip(Layer.build(layers[1 - first]!))).message, "EventStore.layerRuntime")
      }
    }),
  )
})
