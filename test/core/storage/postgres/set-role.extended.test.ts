/* Many hosts let a login act as the owner of the tables, with `SET ROLE`. That role cannot see the login's sessions. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { EventStore, layerPostgres, layerSqlite } from "../../../../core/index.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { nameIn, POSTGRES_PASSWORD } from "../../../support/postgres.ts"
import { wait } from "../../../support/wait.ts"
import { entities, start } from "../../actions/program.ts"
import { downgradeToMissedBlocks } from "../downgrade.ts"
import { hurrySockets } from "./hurry.ts"

const postgres = postgresServer()

/** A new database, and the URLs of two logins that act as its owner. */
const withLogins = Effect.gen(function* () {
  const url = yield* postgres.database
  const name = nameIn(url)
  const execute = (statements: string) => wait(() => postgres.server.execute(name, statements))
  yield* execute(`create role ${name}_owner; grant create on schema public to ${name}_owner`)
  const logins = [`${name}_one`, `${name}_other`]
  for (const login of logins)
    yield* execute(`create role ${login} login password '${POSTGRES_PASSWORD}' in role ${name}_owner;
      alter role ${login} set role ${name}_owner`)
  const [one, other] = logins.map((login) => url.replace("//postgres:", `//${login}:`))
  return { execute, urls: { one: one!, other: other! } }
})

it.live("a program's slow statement is waited for", () =>
  Effect.gen(function* () {
    yield* hurrySockets
    const { urls } = yield* withLogins
    const store = EventStore.postgres(urls.one, entities)
    const { orm } = yield* start({ name: "program", storage: layerSqlite({ path: ":memory:" }), store }, [])
    assert.lengthOf(yield* wait(() => orm.em.fork().getConnection().execute("select pg_sleep(3.5)")), 1)
  }),
)

it.live.each(["one", "other"] as const)("an upgrade as the %s login sees an older server that stands by", (login) =>
  Effect.gen(function* () {
    const { execute, urls } = yield* withLogins
    yield* Layer.build(layerPostgres({ url: urls.one }))
    yield* execute(downgradeToMissedBlocks("postgres").join(";"))
    const refusal = yield* Effect.flip(Layer.build(layerPostgres({ url: urls[login] })))
    assert.match(refusal.message, /older release.*is connected as the session \d+/)
  }),
)
