import { execFileSync } from "node:child_process"
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { registerHooks } from "node:module"
import { basename, join, resolve } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import { gzipSync } from "node:zlib"
import type { Effect as Effects } from "effect"
import { API } from "typescript/unstable/sync"
import type { Database } from "./program.ts"
import { COMMITS, isSince, recorded, RELEASES } from "./releases.ts"

const [path] = process.argv.slice(2)
if (path === undefined) throw new Error("expected the path of a checkout of the release; see README.md")
const checkout = resolve(path)
const commit = execFileSync("git", ["-C", checkout, "rev-parse", "HEAD"], { encoding: "utf8" })
const release = RELEASES.find((name) => commit.startsWith(COMMITS[name]))
if (release === undefined) throw new Error(`${checkout} is at ${commit.trim()}; add that commit to releases.ts first`)
const folder = recorded(release)
const write = (name: string, content: string | Buffer) => writeFileSync(join(folder, name), content)

const COPIED = {
  "schema.graphql": "schema.graphql",
  examples: "examples",
  seeds: "seeds",
  "seeds-simulated": isSince(release, "b9a265bb") ? "server/devnet/simulated/seeds" : "seeds-simulated",
}

rmSync(folder, { recursive: true, force: true })
mkdirSync(folder)
for (const [name, source] of Object.entries(COPIED)) {
  // The exchange's main.ts imports an internal file for its demo chain.
  const filter = (file: string) => !/(README\.md|exchange\/main\.ts)$/.test(file)
  cpSync(join(checkout, source), join(folder, name), { recursive: true, filter })
}
// Under its own name, Vitest would load this test, which is written for Node's runner.
if (isSince(release, "0.9.0"))
  renameSync(join(folder, "examples/deposits/ledger.test.ts"), join(folder, "examples/deposits/ledger.node-test.ts"))

/** Saves the README's code block that begins with a comment such as `// stream.ts`, as one more example. */
const recordReadmeProgram = (file: string) => {
  const readme = readFileSync(join(checkout, "README.md"), "utf8")
  const blocks = Array.from(readme.matchAll(/^```ts\n([^]*?)^```$/gm), ([, code]) => code!)
  const program = blocks.find((code) => code.startsWith(`// ${file}\n`))
  if (program === undefined) throw new Error(`the README of ${release} has no program ${file}; update record.ts`)
  mkdirSync(join(folder, "examples/readme"), { recursive: true })
  write(`examples/readme/${basename(file)}`, program)
}
if (isSince(release, "0.11.0")) for (const file of ["stream.ts", "my-plugins/clock.ts"]) recordReadmeProgram(file)

// A dump loads into newer versions, but not into older ones.
process.env["BLOCKWATCHER_TEST_POSTGRES_VERSION"] = "15"

// From here on the files under test/ take every package from the checkout, `blockwatcher` included.
const tests = new URL("..", import.meta.url).href
const parentURL = pathToFileURL(join(checkout, "package.json")).href
registerHooks({
  resolve: (specifier, context, next) =>
    next(
      specifier,
      context.parentURL?.startsWith(tests) && !specifier.startsWith(".") ? { ...context, parentURL } : context,
    ),
})
const { Effect } = await import("effect")
const { layerPostgres, layerSqlite } = await import("blockwatcher")
const { postgres } = await import("../support/postgres.ts")
const { temporaryFolder } = await import("../support/process.ts")
const { postgresTool } = await import("../support/programs.ts")
const { afterUpgrade } = await import("./after-upgrade.ts")
const { beforeUpgrade } = await import("./before-upgrade.ts")
const { clusterMessages } = await import("./cluster-messages.ts")
const { entriesOf, runCommand, SURFACE, SURFACE_WITH_SEEDS } = await import("./surface.ts")
console.log(`recording ${import.meta.resolve("blockwatcher")}`)

/** Writes a file for each entry that compiles only while all its names, values and types, are exported. */
const recordExports = () => {
  const api = new API({ cwd: checkout })
  const { checker, program } = api.updateSnapshot({ openProject: join(checkout, "tsconfig.json") }).getProjects()[0]!
  mkdirSync(join(folder, "exports"))
  for (const entry of entriesOf(checkout)) {
    const module = checker.getSymbolAtLocation(program.getSourceFile(fileURLToPath(import.meta.resolve(entry)))!)!
    const names = checker
      .getExportsOfModule(module)
      .map(({ name }) => name)
      .toSorted()
    write(`exports/${entry.split("/").at(-1)}.ts`, `export type { ${names.join(", ")} } from "${entry}"`)
  }
  api.close()
}

const recordDatabase = Effect.fnUntraced(function* (name: string, storage: Database, save: Effects.Effect<void>) {
  const before = yield* beforeUpgrade(release, storage)
  yield* save
  write(`${name}.json`, JSON.stringify({ before, after: yield* afterUpgrade(release, storage, before) }))
})

const saveSqlite = Effect.fnUntraced(function* (file: string) {
  write("sqlite.db.gz", gzipSync(readFileSync(file)))
  if (!isSince(release, "b9a265bb")) return
  yield* runCommand(checkout, ["backup", `${file}.backup`], { BLOCKWATCHER_DATABASE_URL: `sqlite:${file}` }, 0)
  write("sqlite.backup.gz", gzipSync(readFileSync(`${file}.backup`)))
}, Effect.scoped)

const savePostgres = (name: string, url: string) =>
  Effect.sync(() => {
    const dump = execFileSync(postgresTool("pg_dump"), ["--inserts", "--no-owner", "--no-privileges", url], {
      encoding: "utf8",
      maxBuffer: Infinity,
    })
    // Only psql understands these lines.
    write(`${name}.sql.gz`, gzipSync(dump.replaceAll(/^\\(un)?restrict .*$/gm, "")))
  })

/** Saves the database after the first step of gauges/steps.ts, and what the release does in each step. */
const recordGauges = Effect.fnUntraced(function* (database: string) {
  const { copyInto } = yield* Effect.promise(() => import("./checkout.ts"))
  const steps = yield* Effect.promise(() => import("./gauges/steps.ts"))
  const program = yield* copyInto(checkout, steps.PROGRAM)
  const skipEvent = yield* steps.skipEvent(program, database)
  write("gauges.db.gz", gzipSync(readFileSync(database)))
  const readOn = yield* steps.readOn(program, database)
  const recheckSkipped = yield* steps.recheckSkipped(program, database)
  write("gauges.json", JSON.stringify({ skipEvent, readOn, recheckSkipped }))
}, Effect.scoped)

await Effect.gen(function* () {
  const file = join(yield* temporaryFolder, "rows.db")
  yield* recordDatabase("sqlite", layerSqlite({ path: file }), saveSqlite(file))
  const url = (yield* postgres).url("postgres")
  yield* recordDatabase("postgres", layerPostgres({ url }), savePostgres("postgres", url))
  const surface: Record<string, ReadonlyArray<string>> = {}
  for (const [name, read] of Object.entries(SURFACE)) surface[name] = yield* read(checkout)
  for (const [name, read] of Object.entries(SURFACE_WITH_SEEDS)) surface[name] = yield* read(checkout, release)
  write("surface.json", JSON.stringify(surface))
  if (release === "0.6.0") {
    const { beforeEscalation } = yield* Effect.promise(() => import("./governed/escalation.ts"))
    const path = `${file}.waiting`
    write("waiting.json", JSON.stringify(yield* beforeEscalation(layerSqlite({ path }))))
    write("waiting.db.gz", gzipSync(readFileSync(path)))
  }
  if (release === "0.7.0") {
    const { fillPlanned } = yield* Effect.promise(() => import("./planned/steps.ts"))
    const path = `${file}.planned`
    write("planned.json", JSON.stringify(yield* fillPlanned(layerSqlite({ path }))))
    write("planned.db.gz", gzipSync(readFileSync(path)))
  }
  if (release === "0.8.0") {
    const { fillControlled } = yield* Effect.promise(() => import("./controlled/steps.ts"))
    const path = `${file}.controlled`
    write("controlled.json", JSON.stringify(yield* fillControlled(layerSqlite({ path }))))
    write("controlled.db.gz", gzipSync(readFileSync(path)))
  }
  if (release === "0.9.0") {
    const { fillLedgers } = yield* Effect.promise(() => import("./ledger/steps.ts"))
    const { runtime, store, unansweredKey } = yield* fillLedgers(checkout, yield* postgres)
    yield* savePostgres("ledger-runtime", runtime)
    yield* savePostgres("ledger-store", store)
    write("ledger.json", JSON.stringify({ unansweredKey }))
  }
  if (release === "0.10.0") {
    const { fillDeploys } = yield* Effect.promise(() => import("./deploys/steps.ts"))
    const { runtime, store } = yield* fillDeploys(checkout, yield* postgres)
    yield* savePostgres("deploys-runtime", runtime)
    yield* savePostgres("deploys-store", store)
  }
  if (release === "0.11.0") {
    const { fillServices } = yield* Effect.promise(() => import("./deploys/services.ts"))
    const { runtime, store, unansweredKey } = yield* fillServices(checkout, yield* postgres)
    yield* savePostgres("services-runtime", runtime)
    yield* savePostgres("services-store", store)
    write("services.json", JSON.stringify({ unansweredKey }))
    yield* recordGauges(`${file}.gauges`)
  }
  if (isSince(release, "0.9.0")) {
    const { assertShapes } = yield* Effect.promise(() => import("blockwatcher/testing"))
    const { Withdrawal } = yield* Effect.promise(() => import("./event-types.ts"))
    assertShapes([Withdrawal], join(folder, "event-shapes.json"))
  }
  if (isSince(release, "c8cbbf5")) {
    const { generateAll } = yield* Effect.promise(() => import("./presets.ts"))
    write("presets.json", JSON.stringify(yield* generateAll(release)))
  }
}).pipe(Effect.scoped, Effect.runPromise)
recordExports()
if (isSince(release, "0.5.0")) write("cluster-messages.txt", `${(await clusterMessages(checkout)).join("\n")}\n`)
write("commit", commit)
execFileSync("npx", ["oxfmt", folder])
