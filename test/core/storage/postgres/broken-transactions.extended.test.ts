import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { layerPostgres } from "../../../../core/storage/postgres/layer.ts"
import { Storage } from "../../../../core/storage/storage.ts"
import { postgresServer } from "../../../support/postgres-server.ts"

const postgres = postgresServer()

/** More than a pool has connections. */
const BREAKS = 13

const BREAK_CONNECTION = "pg_terminate_backend(pg_backend_pid())"

const opened = Effect.gen(function* () {
  const storage = Context.get(yield* Layer.build(layerPostgres({ url: yield* postgres.database })), Storage)
  const orm = yield* storage.orm({ entities: [], discovery: { warnWhenNoEntities: false } })
  const inTransaction = (statement: string) =>
    Effect.tryPromise(() =>
      orm.em.fork().transactional((em) => em.getConnection().execute(statement, [], "all", em.getTransactionContext())),
    )
  return { storage, inTransaction }
})

it.live("a program's pool replaces the connections that break in its transactions", () =>
  Effect.gen(function* () {
    const { inTransaction } = yield* opened
    yield* Effect.replicateEffect(Effect.flip(inTransaction(`select ${BREAK_CONNECTION}`)), BREAKS)
    assert.deepEqual<unknown>(yield* inTransaction("select 1 as one"), [{ one: 1 }])
  }),
)

it.live("the runtime's pool replaces the connections that break while it reads definitions", () =>
  Effect.gen(function* () {
    const { storage, inTransaction } = yield* opened
    yield* inTransaction("alter table seeds rename to real_seeds")
    yield* inTransaction(`create view seeds as select * from real_seeds where (select ${BREAK_CONNECTION})`)
    yield* Effect.replicateEffect(Effect.flip(storage.seeds), BREAKS)
    assert.isNull(yield* storage.pipeline("net"))
  }),
)
