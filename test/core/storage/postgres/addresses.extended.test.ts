import { copyFileSync, rmSync } from "node:fs"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Metric, Redacted, Result } from "effect"
import { Client } from "pg"
import { beforeAll } from "vitest"
import { currentTroubles } from "../../../../core/plugin/trouble.ts"
import { layerPostgres } from "../../../../core/storage/postgres/layer.ts"
import { type Endpoint, openEndpoint } from "../../../../core/storage/postgres/endpoint.ts"
import { directAddress } from "../../../../core/storage/postgres/pooler.ts"
import { Storage } from "../../../../core/storage/storage.ts"
import { parseDatabase } from "../../../../server/environment/values.ts"
import { at, batch, lease, match } from "../builders.ts"
import { pgbouncer } from "./pgbouncer.ts"
import { ownPostgresServer } from "../../../support/postgres-server.ts"
import { enableTls } from "./tls-server.ts"

const postgres = ownPostgresServer()

const urlOf = (address: string): string =>
  `postgresql://${address.replaceAll("PORT", `${postgres.server.port}`).replaceAll("DIR", encodeURIComponent(postgres.server.folder))}`

const connected = (client: Client) =>
  Effect.acquireRelease(
    Effect.as(
      Effect.promise(() => client.connect()),
      client,
    ),
    () => Effect.promise(() => client.end()),
  )

const rows = (client: Client, text: string) => Effect.promise(async () => (await client.query(text)).rows)

const transport = Effect.fnUntraced(function* (endpoint: Endpoint) {
  const client = yield* connected(new endpoint.Client({}))
  const [{ ssl }] = yield* rows(client, "select ssl from pg_stat_ssl where pid = pg_backend_pid()")
  return ssl ? "encrypted" : "plain"
})

/** Each case is an address, and the transport that it uses or the error that it causes. */
const check = (cases: ReadonlyArray<readonly [string, "encrypted" | "plain" | RegExp]>) => {
  for (const [address, expected] of cases) {
    it.live(`${address} is ${expected instanceof RegExp ? "refused" : expected}`, () =>
      Effect.gen(function* () {
        assert.isTrue(Result.isSuccess(parseDatabase(urlOf(address))))
        const outcome = yield* openEndpoint(Redacted.make(urlOf(address))).pipe(
          Effect.flatMap(transport),
          Effect.catch(({ message }) => Effect.succeed(message)),
        )
        assert.match(outcome, expected instanceof RegExp ? expected : new RegExp(`^${expected}$`))
        assert.notInclude(outcome, "hunter")
      }),
    )
  }
}

const storesMatches = (url: string, network: string) =>
  Effect.gen(function* () {
    const storage = yield* Storage
    const owner = yield* storage.claim(network, lease())
    yield* storage.begin(owner, at(0))
    yield* storage.commitBatch(owner, batch([{ ...match(at(1)), id: network }]))
    assert.lengthOf(yield* storage.undelivered(network, "log", { afterSeq: 0, limit: 10 }), 1)
    const orm = yield* storage.orm({ entities: [], discovery: { warnWhenNoEntities: false } })
    assert.lengthOf(yield* Effect.promise(() => orm.em.getConnection().execute("select 1")), 1)
  }).pipe(Effect.scoped, Effect.provide(layerPostgres({ url })))

const NAME = "postgres@localhost:PORT/postgres"
const IP = "postgres@127.0.0.1:PORT/postgres"

describe("without TLS on the server,", () => {
  check([
    [IP, "plain"],
    [`${IP}?sslmode=prefer`, "plain"],
    [`${IP}?sslmode=require`, /does not support SSL.*sslmode/],
    ["postgres:hunter2@/postgres?host=DIR&port=PORT", "plain"],
    ["postgres@:PORT/postgres?host=DIR&sslmode=require", "plain"],
    ["/postgres?host=DIR&port=PORT&user=postgres", "plain"],
    ["postgres@DIR:PORT/postgres", "plain"],
  ])
})

describe("a pooler", () => {
  for (const [mode, size, roundRobin] of [
    ["transaction", 1, 0],
    ["transaction", 3, 0],
    ["transaction", 2, 1],
    ["statement", 1, 0],
  ] as const) {
    it.live(`in ${mode} mode with ${size} connections is refused with the direct address, and no setting leaks`, () =>
      Effect.gen(function* () {
        const url = yield* pgbouncer(postgres.server, [
          `pool_mode = ${mode}`,
          `default_pool_size = ${size}`,
          `server_round_robin = ${roundRobin}`,
        ])
        const others = yield* Effect.replicateEffect(
          Effect.suspend(() => connected(new Client(url))),
          size,
        )
        const everywhere = (text: string) => Effect.forEach(others, (other) => rows(other, text))
        // Open transactions occupy every connection of the pool.
        const sessions = Effect.gen(function* () {
          if (size > 1) yield* everywhere("begin")
          const state = yield* everywhere(
            "select name, setting from pg_settings union all select name, statement from pg_prepared_statements",
          )
          yield* everywhere("commit")
          return state
        })
        const before = yield* sessions
        const { message } = yield* Effect.flip(Layer.build(layerPostgres({ url })))
        assert.include(message, `direct address, probably postgres://127.0.0.1:${postgres.server.port}/postgres`)
        assert.notInclude(message, "hunter2")
        assert.deepEqual(yield* sessions, before)
      }),
    )
  }

  it.live("in session mode works", () =>
    Effect.flatMap(pgbouncer(postgres.server, ["pool_mode = session"]), (url) => storesMatches(url, "pooled")),
  )

  it.each([
    ["ep-a-1-pooler.us-east-2.aws.neon.tech", "ep-a-1.us-east-2.aws.neon.tech:5432"],
    ["aws-0-eu-west-1.pooler.supabase.com:6543", "aws-0-eu-west-1.pooler.supabase.com:5432"],
    ["db.abc.supabase.co:6543", "db.abc.supabase.co:5432"],
    ["pgbouncer:6432", "[fd00::7]:5433"],
  ])("at %s is replaced by %s in the advice", (pooler, direct) => {
    const backend = { pid: 1, host: "fd00::7", port: "5433", database: "app" }
    assert.strictEqual(directAddress(new URL(`postgres://u:p@${pooler}/app`), backend), `postgres://${direct}/app`)
  })
})

describe("with TLS on the server,", () => {
  beforeAll(() => enableTls(postgres.server))
  const TLS_ONLY = "tls_only:hunter2@127.0.0.1:PORT/postgres"
  const UNTRUSTED = /sslrootcert=PATH/

  check([
    [TLS_ONLY, "encrypted"],
    ["plain_only@127.0.0.1:PORT/postgres", "plain"],
    ["tls_only:hunter3@127.0.0.1:PORT/postgres", /password authentication failed.*Check the user/],
    [`${TLS_ONLY}?sslmode=disable`, /may require TLS/],
    [`${IP}?sslmode=allow`, "plain"],
    [`${TLS_ONLY}?sslmode=allow`, "encrypted"],
    [`${IP}?sslmode=prefer`, "encrypted"],
    [`${TLS_ONLY}?sslmode=require&channel_binding=require&supa=base-pooler.x&schema=public`, "encrypted"],
    [`${IP}?sslmode=require&sslrootcert=DIR/other-ca.crt`, UNTRUSTED],
    [`${IP}?sslmode=verify-ca&sslrootcert=DIR/ca.crt`, "encrypted"],
    [`${NAME}?sslmode=verify-ca`, UNTRUSTED],
    [`${NAME}?sslmode=verify-full&sslrootcert=DIR/ca.crt`, "encrypted"],
    [`${IP}?sslmode=verify-full&sslrootcert=DIR/ca.crt`, /host name that the certificate lists/],
    [`${NAME}?sslrootcert=system`, UNTRUSTED],
    [`${NAME}?sslrootcert=DIR/missing.crt`, /missing\.crt.*readable files/],
    ["client@127.0.0.1:PORT/postgres?sslmode=require&sslcert=DIR/client.crt&sslkey=DIR/client.key", "encrypted"],
    [`${NAME}?sslmode=verify_full`, UNTRUSTED],
    [`${NAME}?ssl=true`, UNTRUSTED],
    [`${IP}?ssl=0`, "plain"],
    [`${IP}?sslmode=no-verify`, "encrypted"],
    [`${IP}?uselibpqcompat=true&sslmode=require`, "encrypted"],
  ])

  it.live.each([
    [`${TLS_ONLY}?channel_binding=require`, 0],
    [`${TLS_ONLY}?channel_binding=required`, 1],
    [`${IP}?sslmode=require&channel_binding=require`, 1],
  ] as const)("channel binding is used or reported for %s", ([address, faults]) =>
    Effect.gen(function* () {
      yield* openEndpoint(Redacted.make(urlOf(address)))
      assert.lengthOf(yield* currentTroubles, faults)
    }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())),
  )

  it.live("the runtime and a program's ORM both use it", () =>
    storesMatches(urlOf(`${TLS_ONLY}?sslmode=require`), "tls"),
  )

  it.live("new connections read the certificate files again", () =>
    Effect.gen(function* () {
      const { folder } = postgres.server
      copyFileSync(`${folder}/ca.crt`, `${folder}/current.crt`)
      const endpoint = yield* openEndpoint(Redacted.make(urlOf(`${NAME}?sslrootcert=DIR/current.crt`)))
      rmSync(`${folder}/current.crt`)
      assert.strictEqual(yield* transport(endpoint), "encrypted")
      copyFileSync(`${folder}/other-ca.crt`, `${folder}/current.crt`)
      assert.match(
        yield* Effect.catchDefect(transport(endpoint), (error) => Effect.succeed(String(error))),
        /certificate/,
      )
    }),
  )
})
