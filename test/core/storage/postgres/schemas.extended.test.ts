import { assert, it } from "@effect/vitest"
import { defineEntity, p } from "@mikro-orm/core"
import { Context, Effect, Layer, Stream } from "effect"
import { Blockwatcher, EventStore, Storage } from "../../../../core/index.ts"
import { Cluster } from "../../../../core/runtime/cluster/cluster.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { freePort } from "../../../support/free-port.ts"
import { nameIn } from "../../../support/postgres.ts"
import { sharedPostgres } from "../../../support/shared-postgres.ts"
import { waitFor } from "../../../support/wait.ts"
import { SECRET } from "../../runtime/cluster/harness.ts"
import { backUp, onPostgres } from "../backup/databases.ts"
import { logs, makeInstallation } from "../backup/installation.ts"

/** The addresses of one database: for `public`, for a schema that the URL names, and for a role with its own. */
const addresses = Effect.gen(function* () {
  const server = yield* sharedPostgres
  const inPublic = yield* Effect.promise(() => server.database("schemas"))
  const role = `Own-${nameIn(inPublic)}`
  const sql = (statement: string) => Effect.promise(() => server.execute(nameIn(inPublic), statement))
  yield* sql(`create role "${role}" login; create schema authorization "${role}"`)
  yield* sql("create schema chosen")
  return {
    inPublic,
    chosen: `${inPublic}?options=-csearch_path%3Dchosen`,
    own: inPublic.replace("//postgres:", `//${role}:`),
  }
})

it.live.each(["alone", "beside another installation", "chosen by the URL", "named as in Prisma"])(
  "a role with its own schema starts again, backs up, restores and upgrades, %s",
  (setting) =>
    Effect.gen(function* () {
      const { inPublic, chosen, own } = yield* addresses
      if (setting !== "alone") {
        // It runs throughout, and has kept tables from an upgrade.
        const other = onPostgres(setting === "named as in Prisma" ? `${inPublic}?schema=staging` : inPublic)
        yield* Effect.scoped(Layer.build(other.storage))
        yield* other.makeOld("0028-unconfirmed")
        yield* Layer.build(other.storage)
      }
      const { chain, run, messages } = yield* makeInstallation
      const urls: Record<string, string> = {
        "chosen by the URL": chosen,
        "named as in Prisma": `${inPublic}?schema=Production`,
      }
      const database = onPostgres(urls[setting] ?? own)
      const runOn = Effect.suspend(() => (chain.mine(1, logs), run(database, () => backUp(database))))
      const file = yield* runOn
      yield* runOn
      yield* restore(database, file, "new-generation")
      yield* runOn
      yield* database.makeOld("0028-unconfirmed")
      yield* runOn
      yield* backUp(database, true)
      yield* database.vacuum
      assert.lengthOf(messages("resets", "reset"), 1)
      const refusal = yield* run(database, () => Effect.flip(restore(database, file, "auto")))
      assert.match(refusal.message, /in use/)
    }),
)

it.live.each(["role", "URL"])("two installations with a schema by %s share no feed, server or lease", (way) =>
  Effect.gen(function* () {
    const { inPublic, own: ofRole } = yield* addresses
    const own = way === "role" ? ofRole : `${inPublic}?schema=production`
    const theirs = way === "role" ? inPublic : `${inPublic}?schema=staging`
    const [busy, quiet] = [yield* makeInstallation, yield* makeInstallation]
    const joinCluster = Effect.fnUntraced(function* (url: string) {
      const cluster = { address: `127.0.0.1:${yield* Effect.promise(freePort)}`, secret: SECRET }
      const runtime = yield* Layer.build(Blockwatcher.layer({ storage: onPostgres(url).storage, plugins: [], cluster }))
      return Context.get(runtime, Cluster).servers
    })
    yield* Effect.scoped(
      Effect.gen(function* () {
        const other = yield* joinCluster(theirs)
        const ours = [yield* joinCluster(own), yield* joinCluster(own)]
        for (const servers of ours) yield* waitFor("they have met", servers, ({ length }) => length === 2, 30_000)
        assert.lengthOf(yield* other, 1)
      }),
    )

    const heard: Array<number> = []
    const { feedGrowth } = Context.get(yield* Layer.build(onPostgres(own).storage), Storage)
    yield* Effect.forkScoped(Stream.runForEach(feedGrowth, ({ position }) => Effect.succeed(heard.push(position))))
    busy.chain.mine(100, logs)
    const busyRuntime = yield* Effect.tap(busy.start(onPostgres(theirs)), busy.catchUp)
    const quietRuntime = yield* Effect.tap(quiet.start(onPostgres(own)), quiet.catchUp)
    yield* waitFor("its own feed is announced", Effect.succeed(heard), (positions) => positions.includes(5))
    assert.strictEqual(Math.max(...heard), 5)

    // Both networks have the id "net", so a shared lease would stop one of them.
    for (const { chain } of [busy, quiet]) chain.mine(1, logs)
    yield* busy.catchUp(busyRuntime)
    yield* quiet.catchUp(quietRuntime)
  }),
)

it.live("no second installation starts because options has lowered the capitals of a schema", () =>
  Effect.gen(function* () {
    const { inPublic } = yield* addresses
    yield* Layer.build(onPostgres(`${inPublic}?schema=Live`).storage)
    const { message } = yield* Effect.flip(Layer.build(onPostgres(`${inPublic}?options=-csearch_path%3DLive`).storage))
    assert.match(message, /\?schema=live.*"Live" holds an installation/)
  }),
)

const Deposit = defineEntity({ name: "Deposit", properties: { id: p.text().primary() } })

it.live.each(["the runtime's database", "a store of its own"])("a program's tables open again in %s", (place) =>
  Effect.gen(function* () {
    const { own } = yield* addresses
    const entities = [Deposit]
    const prepare = (orm: EventStore["Service"]["orm"]) => orm.schema.update()
    const store: Layer.Layer<EventStore, unknown> =
      place === "a store of its own"
        ? EventStore.postgres(own, entities)
        : Layer.provide(EventStore.layerRuntime({ entities, prepare }), onPostgres(own).storage)
    const add = (id: string) =>
      EventStore.use(({ orm }) =>
        Effect.promise(() =>
          orm.em
            .fork()
            .insert(Deposit, { id })
            .then(() => orm.em.fork().count(Deposit)),
        ),
      ).pipe(Effect.provide(store))
    assert.deepStrictEqual([yield* add("a"), yield* add("b")], [1, 2])
  }),
)
