/* A setting of access or storage is obeyed, refused or shown as a fault. */
import { existsSync, renameSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { NodeServices } from "@effect/platform-node"
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect, Logger } from "effect"
import { readEnvironment } from "../../server/environment.ts"
import { freePort } from "../support/free-port.ts"
import { graphql, graphqlData } from "../support/graphql.ts"
import { nameIn, POSTGRES_PASSWORD } from "../support/postgres.ts"
import { BIN, launchNode, launchServe, startServe, temporaryFolder, writeFiles } from "../support/process.ts"
import { newDatabase } from "../support/shared-postgres.ts"

const STATE = "{ sinks { id } faults { cause severity } }"
const SEEDS = { "seeds/sinks/ledger.json": { id: "ledger", module: "log", config: {} } }
const IGNORED = { cause: "setting_ignored", severity: "WARNING" }

/** Starts a server, reads its sinks and faults, and stops it. */
const stateOf = Effect.fnUntraced(function* (cwd: string, variables: Record<string, string>) {
  const { url, stop, output } = yield* startServe(variables, { cwd })
  const state = yield* Effect.promise(() => graphqlData(url, STATE, {}, { authorization: "Bearer s3cret" }))
  yield* stop
  assert.notInclude(output.stdout + output.stderr, POSTGRES_PASSWORD)
  return state
})

const refusalOf = Effect.fnUntraced(function* (cwd: string, variables: Record<string, string>) {
  const { waitUntil, hasEnded, ended, output } = yield* launchServe(variables, { cwd })
  yield* waitUntil("it ends or is up", () => hasEnded() || output.stdout.includes("is up"))
  assert.notInclude(output.stdout, "is up")
  assert.strictEqual(yield* ended, 1)
  return output.stdout + output.stderr
})

const succeeds = Effect.fnUntraced(function* (cwd: string, env: Record<string, string>, ...args: Array<string>) {
  const { ended, output } = yield* launchNode([BIN, ...args], { cwd, env })
  assert.strictEqual(yield* ended, 0, output.stdout + output.stderr)
})

it.live("the token of API_TOKEN_FILE protects the API, is sent by commands, and can be replaced", () =>
  Effect.gen(function* () {
    const cwd = yield* temporaryFolder
    yield* writeFiles(cwd, { token: "s3cret\n" })
    const { url } = yield* startServe({ API_TOKEN_FILE: "token", DATABASE_URL: "memory:" }, { cwd })
    assert.strictEqual((yield* Effect.promise(() => graphql(url, STATE))).status, 401)
    yield* writeFiles(cwd, { token: "another\n" })
    yield* succeeds(cwd, { BLOCKWATCHER_API_TOKEN_FILE: "token" }, "dead-letters", "list", "--url", url)
  }),
)

it.live("a plain token stays valid beside another in API_TOKEN_FILE, with a fault", () =>
  Effect.gen(function* () {
    const cwd = yield* temporaryFolder
    yield* writeFiles(cwd, { token: "first\n" })
    const { url } = yield* startServe({ API_TOKEN: "plain", API_TOKEN_FILE: "token", DATABASE_URL: "memory:" }, { cwd })
    const statuses = Effect.forEach(["plain", "first", "second", "file:token", ""], (token) =>
      Effect.promise(async () => (await graphql(url, STATE, {}, { authorization: `Bearer ${token}` })).status),
    )
    assert.deepEqual(yield* statuses, [200, 200, 401, 401, 401])
    yield* writeFiles(cwd, { token: "second\n" })
    assert.deepEqual(yield* statuses, [200, 401, 200, 401, 401])
    yield* writeFiles(cwd, { token: "" })
    assert.deepEqual(yield* statuses, [200, 401, 401, 401, 401])
    const { faults } = yield* Effect.promise(() => graphqlData(url, STATE, {}, { authorization: "Bearer plain" }))
    assert.deepEqual(faults, [IGNORED])
  }),
)

it.live("a .env that cannot be read stops a server without a token, and is a fault of one with a token", () =>
  Effect.gen(function* () {
    const cwd = yield* temporaryFolder
    // Unlike a file's mode, a broken link also keeps root from reading.
    symlinkSync("unmounted", join(cwd, ".env"))
    assert.match(yield* refusalOf(cwd, {}), /\.env .*may hold the API token/)
    assert.deepEqual((yield* stateOf(cwd, { API_TOKEN: "s3cret" })).faults, [IGNORED])
    yield* writeFiles(cwd, { unmounted: 'BLOCKWATCHER_API_TOKEN="s3cret\n' })
    assert.match(yield* refusalOf(cwd, {}), /\.env line 1 .*may hold the API token/)
  }),
)

it.live("DATABASE_URL_FILE is refused until the database that was used without it has been moved", () =>
  Effect.gen(function* () {
    const [cwd, url] = [yield* temporaryFolder, yield* newDatabase]
    yield* writeFiles(cwd, { ...SEEDS, url: `${url}\n` })
    yield* stateOf(cwd, { DATABASE_URL: "sqlite:image.db", SEEDS_DIR: "seeds" })
    yield* writeFiles(cwd, { ".env": "BLOCKWATCHER_DATABASE_URL=sqlite:image.db\nBLOCKWATCHER_DATABASE_URL_FILE=url" })
    const namesBoth = new RegExp(`${nameIn(url)}.*image\\.db.*unset BLOCKWATCHER_DATABASE_URL_FILE.*restore --move`)
    assert.match(yield* refusalOf(cwd, {}), namesBoth)

    const backup = join(cwd, "move.backup")
    const withoutFile = { BLOCKWATCHER_DATABASE_URL: `sqlite:${cwd}/image.db` }
    yield* succeeds(yield* temporaryFolder, withoutFile, "backup", backup)
    renameSync(join(cwd, "image.db"), join(cwd, "old.db"))
    yield* succeeds(cwd, {}, "restore", "--move", backup)
    assert.deepEqual(yield* stateOf(cwd, {}), { sinks: [{ id: "ledger" }], faults: [] })
    assert.isFalse(existsSync(join(cwd, "image.db")))
  }),
)

it.live("after one start without DATABASE_URL_FILE, the server and the commands refuse to choose a database", () =>
  Effect.gen(function* () {
    const [cwd, url] = [yield* temporaryFolder, yield* newDatabase]
    const image = { DATABASE_URL: "sqlite:image.db", SEEDS_DIR: "seeds" }
    yield* writeFiles(cwd, { ...SEEDS, url })
    yield* stateOf(cwd, { ...image, DATABASE_URL_FILE: "url" })
    yield* stateOf(cwd, image)

    yield* writeFiles(cwd, { ".env": "BLOCKWATCHER_DATABASE_URL=sqlite:image.db\nBLOCKWATCHER_DATABASE_URL_FILE=url" })
    const namesBoth = new RegExp(`both.*${nameIn(url)}.*image\\.db`)
    const refusal = yield* refusalOf(cwd, {})
    assert.match(refusal, namesBoth)
    for (const text of ["restore", POSTGRES_PASSWORD]) assert.notInclude(refusal, text)
    for (const command of ["backup", "restore"]) {
      const { ended, output } = yield* launchNode([BIN, command, "daily.backup"], { cwd, env: {} })
      assert.strictEqual(yield* ended, 1)
      assert.match(output.stdout + output.stderr, namesBoth)
    }

    renameSync(join(cwd, "image.db"), join(cwd, "stale.db"))
    assert.deepEqual(yield* stateOf(cwd, {}), { sinks: [{ id: "ledger" }], faults: [] })
  }),
)

it.live("DATABASE_URL_FILE is refused if the plain variable names another database with definitions", () =>
  Effect.gen(function* () {
    const [cwd, url] = [yield* temporaryFolder, yield* newDatabase]
    const [sqlite, inSchema] = [`sqlite:${cwd}/image.db`, `${url}?schema=own`]
    yield* writeFiles(cwd, SEEDS)
    for (const DATABASE_URL of [sqlite, inSchema, url]) yield* stateOf(cwd, { DATABASE_URL, SEEDS_DIR: "seeds" })
    const outcomeOf = Effect.fnUntraced(function* (plain: string, named: string | null) {
      if (named !== null) yield* writeFiles(cwd, { url: named })
      const env = { BLOCKWATCHER_DATABASE_URL: plain, BLOCKWATCHER_DATABASE_URL_FILE: join(cwd, "url") }
      return yield* readEnvironment().pipe(
        Effect.match({
          onFailure: ({ message }) => message,
          onSuccess: () => "file",
        }),
        Effect.provide([NodeServices.layer, ConfigProvider.layer(ConfigProvider.fromEnv({ env })), Logger.layer([])]),
      )
    })

    assert.match(yield* outcomeOf(sqlite, null), /cannot be read/)
    assert.match(yield* outcomeOf(sqlite, ""), /expected sqlite:PATH/)
    const stopped = `postgres://127.0.0.1:${yield* Effect.promise(freePort)}/real`
    assert.match(yield* outcomeOf(sqlite, stopped), /image\.db.*\/real.*ECONNREFUSED/)
    assert.match(yield* outcomeOf(url, inSchema), /both/)
    for (const empty of [`${url}_not_created`, "memory:"])
      assert.match(yield* outcomeOf(sqlite, empty), /has no definitions, but .*image\.db.* has/)

    // One database under two addresses is no conflict.
    symlinkSync("image.db", join(cwd, "link.db"))
    assert.strictEqual(yield* outcomeOf(sqlite, `sqlite:${cwd}/link.db`), "file")
    assert.strictEqual(yield* outcomeOf(url, `${url.replace("127.0.0.1", "localhost")}?schema=public`), "file")
  }),
)

it.live.each([
  ["overridden", "BLOCKWATCHER_DATABASE_URL=sqlite:real.db"],
  ["malformed", 'BLOCKWATCHER_DATABASE_URL_FILE="url'],
] as const)("a database in .env whose line is %s is a fault", ([, line]) =>
  Effect.gen(function* () {
    const cwd = yield* temporaryFolder
    yield* writeFiles(cwd, { ".env": line })
    assert.deepEqual((yield* stateOf(cwd, { DATABASE_URL: "sqlite:image.db" })).faults, [IGNORED])
  }),
)

it.live("a URL's parameter that is not obeyed is a fault", () =>
  Effect.gen(function* () {
    const state = yield* stateOf(yield* temporaryFolder, { DATABASE_URL: `${yield* newDatabase}?sslcrl=a` })
    assert.deepEqual(state.faults, [IGNORED])
  }),
)
