import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { layerPostgres } from "../../../../core/storage/postgres/layer.ts"
import { PREPARED } from "../../../../core/storage/postgres/prepared.ts"
import { Storage } from "../../../../core/storage/storage.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { entities } from "../../actions/program.ts"
import { runtimeDatabases } from "./databases.ts"

const postgres = postgresServer()
const database = runtimeDatabases(() => postgres.server)

it.live("PostgreSQL prepares a marked statement that comes through MikroORM", () =>
  Effect.gen(function* () {
    const storage = Context.get(yield* Layer.build(layerPostgres({ url: yield* database })), Storage)
    const orm = yield* storage.orm({ entities })
    const statement = `select statement from pg_prepared_statements${PREPARED}`
    const rows: unknown = yield* Effect.promise(() => orm.em.getConnection().execute(statement))
    assert.deepEqual(rows, [{ statement }])
  }),
)
