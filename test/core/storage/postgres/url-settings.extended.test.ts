import { assert, it } from "@effect/vitest"
import { Effect, Layer, Metric, Redacted } from "effect"
import { layerPostgres } from "../../../../core/index.ts"
import { currentTroubles } from "../../../../core/plugin/trouble.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { openEndpoint } from "../../../../core/storage/postgres/endpoint.ts"
import { temporarySchema } from "../../../../core/testing/schema.ts"
import { nameIn, postgres } from "../../../support/postgres.ts"
import { newDatabase, sharedPostgres } from "../../../support/shared-postgres.ts"
import { backUp, onPostgres } from "../backup/databases.ts"
import { pgbouncer } from "./pgbouncer.ts"

const troublesAfter = <E, R>(opening: Effect.Effect<unknown, E, R>) =>
  Effect.andThen(opening, currentTroubles).pipe(Effect.scoped, Effect.provideService(Metric.MetricRegistry, new Map()))

/** Opens and closes storage, and returns the causes of its faults. */
const open = (url: string) =>
  Effect.map(troublesAfter(Layer.build(layerPostgres({ url }))), (all) => all.map(({ cause }) => cause))

const execute = (url: string, statement: string) =>
  Effect.flatMap(sharedPostgres, (server) => Effect.promise(() => server.execute(nameIn(url), statement)))

const INSTALLATIONS = "select schemaname from pg_tables where tablename = 'pipelines' order by 1"
const schemasIn = (url: string) => Effect.map(execute(url, INSTALLATIONS), (rows) => rows.flatMap(Object.values))

it.live("servers that start together create the schemas that their URLs name", () =>
  Effect.gen(function* () {
    const url = yield* newDatabase
    const names = ["production", "production", 'My "staging"-1']
    const opening = names.map((name) => open(`${url}?schema=${encodeURIComponent(name)}`))
    assert.isEmpty((yield* Effect.all(opening, { concurrency: "unbounded" })).flat())
    assert.sameMembers(yield* schemasIn(url), [...new Set(names)])
  }),
)

it.live("a schema is refused if only the default one has tables, unless options names it", () =>
  Effect.gen(function* () {
    const url = yield* newDatabase
    assert.isEmpty(yield* open(`${url}?schema=public`))
    const { message } = yield* Effect.flip(open(`${url}?schema=staging`))
    assert.match(message, /"staging".*"public".*remove the schema.*options=-csearch_path%3Dstaging/s)
    assert.deepEqual(yield* schemasIn(url), ["public"])
    assert.deepEqual(yield* open(`${url}?schema=other&options=-c%20search_path%3DStaging`), ["setting_ignored"])
    assert.isEmpty(yield* open(`${url}?schema=staging`))
    assert.deepEqual(yield* schemasIn(url), ["public", "staging"])
  }),
)

it.live("restore refuses to change another schema than the URL names", () =>
  Effect.gen(function* () {
    const url = yield* newDatabase
    yield* open(url)
    const staging = onPostgres(`${url}?schema=staging`)
    const file = yield* backUp(onPostgres(url))
    const remedy = /remove the schema.*options=-csearch_path%3Dstaging/
    assert.match((yield* Effect.flip(restore(staging, file, "new-generation"))).message, remedy)
    yield* restore(onPostgres(`${url}?options=-csearch_path%3Dstaging`), file, "new-generation")
    assert.deepEqual(yield* schemasIn(url), ["public", "staging"])
  }),
)

it.live("a schema is obeyed behind a pooler that drops options", () =>
  Effect.gen(function* () {
    const server = yield* postgres
    const url = yield* pgbouncer(server, ["pool_mode = session", "ignore_startup_parameters = options"])
    yield* open(`${url}?schema=a`)
    yield* open(`${url}?options=-csearch_path%3Db`)
    const rows = yield* Effect.promise(() => server.execute("postgres", INSTALLATIONS))
    assert.deepEqual(rows.flatMap(Object.values), ["a", "b"])
  }),
)

it.live("a pooler's refusal is named, with a remedy that works", () =>
  Effect.gen(function* () {
    const server = yield* postgres
    const url = yield* pgbouncer(server, ["pool_mode = session"])
    const refusalOf = (ending: string) => Effect.map(Effect.flip(open(url + ending)), ({ message }) => message)
    for (const flag of ["-c", "--"])
      assert.match(yield* refusalOf(`?options=${flag}search_path%3DOwn`), /pooler.*refuses.*write schema=own /s)
    assert.match(yield* refusalOf("?options=-cwork_mem%3D8MB"), /pooler.*refuses.*ALTER ROLE/s)
    assert.match(yield* refusalOf("?statement_timeout=9000"), /statement_timeout.*pooler.*ALTER ROLE/s)
    assert.match(yield* refusalOf("_mistyped"), /pooler.*refused the login/)
    assert.isEmpty(yield* open(`${url}?schema=own`))
  }),
)

it.live("a program's test does not fall back on an installation's tables behind a pooler", () =>
  Effect.gen(function* () {
    const server = yield* postgres
    yield* open(server.url("postgres"))
    for (const settings of [["ignore_startup_parameters = options"], []]) {
      const url = yield* pgbouncer(server, ["pool_mode = session", ...settings])
      assert.match((yield* Effect.flip(temporarySchema(Redacted.make(url)))).message, /without a pooler/)
    }
  }),
)

it.live("the default schema does not stand in for one whose tables the role may not read", () =>
  Effect.gen(function* () {
    const url = yield* newDatabase
    const role = nameIn(url)
    yield* open(`${url}?schema=real`)
    yield* execute(url, `create role ${role} login; grant create on schema public to ${role}`)
    const limited = url.replace("//postgres:", `//${role}:`)
    yield* open(limited)
    for (const parameter of ["schema=real", "options=--search_path%3Dreal,public"])
      assert.match((yield* Effect.flip(open(`${limited}?${parameter}`))).message, /must own it/)
  }),
)

it.live("the remedy of a refused restore does not lead into a schema with a similar name", () =>
  Effect.gen(function* () {
    const url = yield* newDatabase
    yield* open(url)
    const file = yield* backUp(onPostgres(url))
    const { message } = yield* Effect.flip(restore(onPostgres(`${url}?schema=Live%202`), file, "move"))
    yield* restore(onPostgres(`${url}?${/options=\S+/.exec(message)![0]}`), file, "move")
    assert.sameMembers(yield* schemasIn(url), ["public", "Live 2"])
  }),
)

it.live("a backup creates no schema, and a role that may not create one is told what to ask for", () =>
  Effect.gen(function* () {
    const url = yield* newDatabase
    assert.match((yield* Effect.flip(backUp(onPostgres(`${url}?schema=own`)))).message, /no blockwatcher database/)
    yield* execute(url, `create role ${nameIn(url)} login`)
    const limited = `${url.replace("//postgres:", `//${nameIn(url)}:`)}?schema=own`
    assert.include((yield* Effect.flip(open(limited))).message, "CREATE SCHEMA")
    yield* execute(url, `create schema own authorization ${nameIn(url)}`)
    assert.isEmpty(yield* open(limited))
  }),
)

it.live("default privileges in public do not reach the tables of the guide's URL", () =>
  Effect.gen(function* () {
    const url = yield* newDatabase
    const web = nameIn(url)
    yield* execute(url, `create role ${web}; alter default privileges in schema public grant all on tables to ${web}`)
    yield* open(`${url}?options=--search_path%3Dblockwatcher`)
    assert.isEmpty(yield* execute(url, `select from information_schema.table_privileges where grantee = '${web}'`))
  }),
)

it.live.each([
  ["networks", "create table networks (id int)"],
  ["routes", "create type routes as enum ()"],
  ["mikro_orm_migrations", "create table mikro_orm_migrations as select 1 id, 'Shop' as name, now() executed_at"],
] as const)("an application's %s is named, and a schema avoids it", ([name, statement]) =>
  Effect.gen(function* () {
    const url = yield* newDatabase
    yield* execute(url, statement)
    assert.match((yield* Effect.flip(open(url))).message, new RegExp(`"${name}".*a schema of its own`, "s"))
    assert.isEmpty(yield* open(`${url}?schema=own`))
  }),
)

it.live.each([
  ["connection_limit=5&pool_timeout=9&pgbouncer=true&supa=base-pooler.x&connect_timeout=9&keepalives_idle=9", []],
  ["target_session_attrs=read-write&gssencmode=disable&sslaccept=accept_invalid_certs&application_name=a&schema=", []],
  ["dbname=s3cret&currentSchema=a&sslmod=require", ["dbname", "currentSchema", "sslmod"]],
  ["sslaccept=strict&gssencmode=require&require_auth=md5", ["sslaccept", "gssencmode", "require_auth"]],
  ["sslmode=disable&sslmode=require&sslcert=ca.pem&channel_binding=require", ["sslmode", "sslcert", "channel_binding"]],
] as const)("the parameters %s are harmless or reported", ([parameters, reported]) =>
  Effect.gen(function* () {
    const url = (yield* sharedPostgres).url("postgres")
    const troubles = yield* troublesAfter(openEndpoint(Redacted.make(`${url}?${parameters}`)))
    assert.sameMembers(
      troubles.map(({ labels }) => labels["setting"]),
      [...reported],
    )
    assert.notInclude(JSON.stringify(troubles), "s3cret")
  }),
)
