import { assert, describe, it } from "@effect/vitest"
import { defineEntity, type MikroORM, p } from "@mikro-orm/core"
import { MikroORM as Sqlite } from "@mikro-orm/sqlite"
import { Context, Effect, Layer, Logger } from "effect"
import { EventStore, layerPostgres, layerSqlite } from "../../../../core/index.ts"
import { runtimeEntities } from "../../storage/entities.ts"
import { runtimeDatabases } from "../../storage/postgres/databases.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { entities } from "../program.ts"

const postgres = postgresServer()
const runtimeUrl = runtimeDatabases(() => postgres.server)

const RUNTIME_TABLES = ["mikro_orm_migrations", ...runtimeEntities.map(({ meta }) => meta.tableName)]

const OBJECTS = {
  sqlite: "select name from sqlite_master order by 1",
  postgres: `select relname as name from pg_class where relnamespace = 'public'::regnamespace
    union select proname from pg_proc where pronamespace = 'public'::regnamespace order by 1`,
}

const sql = (orm: MikroORM, statement: string) =>
  Effect.promise(() => orm.em.getConnection().execute(statement) as Promise<Array<any>>)

const open = <E>(layer: Layer.Layer<EventStore, E>) => Effect.map(Layer.build(layer), Context.get(EventStore))

describe("schema tools", () => {
  const inRuntime = EventStore.layerRuntime({ entities, prepare: (orm) => orm.schema.update() })
  const ownSqlite = (skipTables: Array<RegExp> = []) =>
    Effect.acquireRelease(
      Effect.promise(() => Sqlite.init({ entities, dbName: ":memory:", schemaGenerator: { skipTables } })),
      (orm) => Effect.promise(() => orm.close(true)),
    )
  const stores: ReadonlyArray<[owner: string, name: string, Layer.Layer<EventStore, unknown>]> = [
    ["the runtime", "SQLite", Layer.provide(inRuntime, layerSqlite({ path: ":memory:" }))],
    [
      "the runtime",
      "PostgreSQL",
      Layer.unwrap(Effect.map(runtimeUrl, (url) => Layer.provide(inRuntime, layerPostgres({ url })))),
    ],
    ["a program", "SQLite", Layer.unwrap(Effect.map(ownSqlite(), (orm) => EventStore.layer(orm)))],
    [
      "a program",
      "PostgreSQL",
      Layer.unwrap(Effect.map(postgres.database, (url) => EventStore.postgres(url, entities))),
    ],
  ]

  it.live("that could drop a store's new tables at the next start cause a warning", () =>
    Effect.gen(function* () {
      const lines: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])
      yield* open(EventStore.layer(yield* ownSqlite([EventStore.tables]))).pipe(Effect.provide(logger))
      assert.isEmpty(lines)
      yield* open(EventStore.layer(yield* ownSqlite())).pipe(Effect.provide(logger))
      assert.include(lines.join(), "skipTables: [EventStore.tables]")
    }),
  )

  for (const [owner, name, store] of stores) {
    it.live(
      `create and drop only the program's tables in ${owner}'s ${name} database`,
      () =>
        Effect.gen(function* () {
          const { orm, database } = yield* open(store)
          const objects = Effect.map(sql(orm, OBJECTS[database]), (rows) => rows.map((row) => row.name as string))
          const ours = (yield* objects).filter((object) => !/accounts|credits/.test(object))
          assert.includeMembers(ours, owner === "the runtime" ? RUNTIME_TABLES : ["blockwatcher_events"])
          yield* Effect.promise(() => orm.schema.update())
          assert.includeMembers(yield* objects, ["accounts", "credits"])
          yield* Effect.promise(() => orm.schema.drop({ dropMigrationsTable: true }))
          assert.deepStrictEqual(yield* objects, ours)
        }),
      { tags: [name] },
    )
  }
})

describe("EventStore.postgres", { tags: ["PostgreSQL"] }, () => {
  const customer = (properties: object) =>
    defineEntity({ name: "Customer", properties: { id: p.text().primary(), ...properties } })
  const older = () => [customer({ name: p.text().nullable().index(), score: p.integer() })]

  it.live("adds tables and columns, and never drops, renames or alters one", () =>
    Effect.gen(function* () {
      const url = yield* postgres.database
      const [{ orm }] = yield* Effect.all(
        [open(EventStore.postgres(url, older())), open(EventStore.postgres(url, older()))],
        { concurrency: 2 },
      )
      yield* sql(orm, "insert into customer values ('a', 'Ann', 7)")
      yield* open(EventStore.postgres(url, [customer({ mail: p.text().nullable(), score: p.text() }), ...entities]))
      const objects = yield* sql(orm, OBJECTS.postgres)
      assert.includeDeepMembers(objects, [{ name: "customer_name_index" }, { name: "accounts" }])

      yield* open(EventStore.postgres(url, older()))
      const refused = yield* Effect.flip(open(EventStore.postgres(url, [customer({ born: p.date() })])))
      assert.match(refused.message, /column "born".*needs a default/)
      assert.deepStrictEqual(yield* sql(orm, OBJECTS.postgres), objects)
      assert.deepStrictEqual(yield* sql(orm, "select * from customer"), [
        { id: "a", name: "Ann", score: 7, mail: null },
      ])
    }),
  )
})
