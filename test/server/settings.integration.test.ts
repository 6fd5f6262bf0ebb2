/* A setting of access or storage is obeyed, refused or shown as a fault. */
import { existsSync, renameSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { graphql, graphqlData } from "../support/graphql.ts"
import { POSTGRES_PASSWORD } from "../support/postgres.ts"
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
    assert.match(yield* refusalOf(cwd, {}), /\.env .*API would be open/)
    assert.deepEqual((yield* stateOf(cwd, { API_TOKEN: "s3cret" })).faults, [IGNORED])
    yield* writeFiles(cwd, { unmounted: 'BLOCKWATCHER_API_TOKEN="s3cret\n' })
    assert.match(yield* refusalOf(cwd, {}), /\.env line 1 .*API would be open/)
  }),
)

it.live("DATABASE_URL_FILE is obeyed once the database that was used without it has been moved", () =>
  Effect.gen(function* () {
    const cwd = yield* temporaryFolder
    yield* writeFiles(cwd, { ...SEEDS, url: `${yield* newDatabase}\n` })
    yield* stateOf(cwd, { DATABASE_URL: "sqlite:image.db", SEEDS_DIR: "seeds" })
    yield* writeFiles(cwd, { ".env": "BLOCKWATCHER_DATABASE_URL=sqlite:image.db\nBLOCKWATCHER_DATABASE_URL_FILE=url" })
    assert.deepEqual(yield* stateOf(cwd, {}), { sinks: [{ id: "ledger" }], faults: [IGNORED] })

    yield* succeeds(cwd, {}, "backup", "move.backup")
    renameSync(join(cwd, "image.db"), join(cwd, "old.db"))
    yield* succeeds(cwd, {}, "restore", "--move", "move.backup")
    assert.deepEqual(yield* stateOf(cwd, {}), { sinks: [{ id: "ledger" }], faults: [] })
    assert.isFalse(existsSync(join(cwd, "image.db")))
  }),
)

it.live("a PostgreSQL database with definitions stays in use, and each ignored setting is a fault", () =>
  Effect.gen(function* () {
    const [cwd, url] = [yield* temporaryFolder, yield* newDatabase]
    yield* writeFiles(cwd, { ...SEEDS, url: "memory:" })
    yield* stateOf(cwd, { DATABASE_URL: url, SEEDS_DIR: "seeds" })
    const state = yield* stateOf(cwd, { DATABASE_URL: `${url}?schema=production&sslcrl=a`, DATABASE_URL_FILE: "url" })
    assert.deepEqual(state.sinks, [{ id: "ledger" }])
    assert.sameDeepMembers(state.faults, [{ cause: "schema_ignored", severity: "CRITICAL" }, IGNORED, IGNORED])
  }),
)
