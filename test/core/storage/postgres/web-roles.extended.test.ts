import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Blockwatcher, EventStore } from "../../../../core/index.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { freePort } from "../../../support/free-port.ts"
import { nameIn } from "../../../support/postgres.ts"
import { sharedPostgres } from "../../../support/shared-postgres.ts"
import { waitUntil } from "../../../support/wait.ts"
import { SECRET } from "../../runtime/cluster/harness.ts"
import { backUp, onPostgres } from "../backup/databases.ts"
import { makeInstallation } from "../backup/installation.ts"

const ROLES = ["anon", "authenticated", "service_role"]

/** A database with the default privileges of Supabase, and the program's table `profiles`. */
const supabase = Effect.gen(function* () {
  const server = yield* sharedPostgres
  const url = yield* Effect.promise(() => server.database("web_roles"))
  const sql = (statement: string) => Effect.promise(() => server.execute(nameIn(url), statement))
  for (const role of ROLES) yield* sql(`do $$ begin create role ${role}; exception when duplicate_object then end $$`)
  for (const kind of ["tables", "sequences"])
    yield* sql(`alter default privileges in schema public grant all on ${kind} to ${ROLES.join()}`)
  yield* sql("create table profiles (id serial primary key)")

  const namesWhere = (condition: string) =>
    Effect.map(
      sql(`select relname from pg_class
        where relnamespace = 'public'::regnamespace and relkind in ('r', 'S') and ${condition} order by 1`),
      (rows) => rows.map((row) => row["relname"]),
    )
  const grantedTo = (role: string) =>
    namesWhere(`exists (select from aclexplode(relacl) where grantee = '${role}'::regrole)`)
  const assertClosed = Effect.gen(function* () {
    assert.deepStrictEqual(yield* grantedTo("anon"), ["profiles", "profiles_id_seq"])
    assert.deepStrictEqual(yield* grantedTo("authenticated"), ["profiles", "profiles_id_seq"])
    assert.deepStrictEqual(yield* grantedTo("service_role"), yield* namesWhere("true"))
  })
  const grantAll = sql("grant all on all tables in schema public to anon, authenticated")
  return { url, sql, assertClosed, grantAll }
})

const startAndStop = <A, E>(layer: Layer.Layer<A, E>) => Effect.scoped(Layer.build(layer))

it.live("the roles of a web API get no rights in a new database, an upgraded one, or a cluster", () =>
  Effect.gen(function* () {
    const { url, sql, assertClosed, grantAll } = yield* supabase
    const { storage, makeOld } = onPostgres(url)
    yield* startAndStop(storage)
    yield* assertClosed

    yield* makeOld("0029-owed-work")
    yield* grantAll
    yield* startAndStop(storage)
    yield* assertClosed

    const cluster = { address: `127.0.0.1:${yield* Effect.promise(freePort)}`, secret: SECRET }
    yield* Layer.build(Blockwatcher.layer({ storage, cluster }))
    const runners = sql("select count(*)::integer as count from blockwatcher_cluster_runners")
    const hasJoined = runners.pipe(
      Effect.map(([row]) => row!["count"] === 1),
      Effect.catchDefect(() => Effect.succeed(false)),
    )
    yield* waitUntil("the server has joined", hasJoined)
    yield* assertClosed
  }),
)

it.live("they get no rights on the tables that a restore creates", () =>
  Effect.gen(function* () {
    const { run } = yield* makeInstallation
    const source = onPostgres((yield* supabase).url)
    const file = yield* run(source, () => backUp(source))
    const { url, assertClosed } = yield* supabase
    yield* restore(onPostgres(url), file, "new-generation")
    yield* assertClosed
  }),
)

const withEventStore = (url: string) => startAndStop(EventStore.postgres(url, []))

it.live("they get no rights in a new or an existing event store", () =>
  Effect.gen(function* () {
    const { url, assertClosed, grantAll } = yield* supabase
    yield* withEventStore(url)
    yield* assertClosed
    yield* grantAll
    yield* withEventStore(url)
    yield* assertClosed
  }),
)

it.live("a role that cannot revoke their rights is told what the owner must run", () =>
  Effect.gen(function* () {
    const { url, sql, assertClosed, grantAll } = yield* supabase
    yield* withEventStore(url)
    yield* grantAll
    const role = `user_${nameIn(url)}`
    yield* sql(`create role ${role} login in role service_role; grant create on schema public to ${role}`)
    const start = withEventStore(url.replace("//postgres:", `//${role}:`))
    const { message } = yield* Effect.flip(start)
    yield* sql(/revoke all on [^;]+;/.exec(message)![0])
    yield* start
    yield* assertClosed
  }),
)
