import { execFileSync } from "node:child_process"
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { registerHooks } from "node:module"
import { join, resolve } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import { gzipSync } from "node:zlib"
import { API } from "typescript/unstable/sync"
import type { Database } from "./program.ts"

const [path, postgresUrl] = process.argv.slice(2)
if (path === undefined || postgresUrl === undefined) {
  throw new Error("expected the path of a checkout and the URL of an empty PostgreSQL database; see README.md")
}
const checkout = resolve(path)
const recorded = join(import.meta.dirname, "recorded")
const write = (name: string, content: string | Buffer) => writeFileSync(join(recorded, name), content)

rmSync(recorded, { recursive: true, force: true })
mkdirSync(recorded)
for (const name of ["schema.graphql", "seeds", "seeds-simulated", "examples"]) {
  // The exchange's main.ts imports an internal file for its demo chain.
  const filter = (file: string) => !/(README\.md|exchange\/main\.ts)$/.test(file)
  cpSync(join(checkout, name), join(recorded, name), { recursive: true, filter })
}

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
const { temporaryFolder } = await import("../support/process.ts")
const { afterUpgrade } = await import("./after-upgrade.ts")
const { beforeUpgrade } = await import("./before-upgrade.ts")
const { entriesOf, SURFACE } = await import("./surface.ts")
console.log(`recording ${import.meta.resolve("blockwatcher")}`)

/** Writes a file for each entry that compiles only while all its names, values and types, are exported. */
const recordExports = () => {
  const api = new API({ cwd: checkout })
  const { checker, program } = api.updateSnapshot({ openProject: join(checkout, "tsconfig.json") }).getProjects()[0]!
  mkdirSync(join(recorded, "exports"))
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

const recordDatabase = Effect.fnUntraced(function* (name: string, storage: Database, save: () => void) {
  const before = yield* beforeUpgrade(storage)
  save()
  write(`${name}.json`, JSON.stringify({ before, after: yield* afterUpgrade(storage, before) }))
})

await Effect.gen(function* () {
  const file = join(yield* temporaryFolder, "rows.db")
  yield* recordDatabase("sqlite", layerSqlite({ path: file }), () =>
    write("sqlite.db.gz", gzipSync(readFileSync(file))),
  )
  yield* recordDatabase("postgres", layerPostgres({ url: postgresUrl }), () => {
    const dump = execFileSync("pg_dump", ["--inserts", "--no-owner", "--no-privileges", postgresUrl], {
      encoding: "utf8",
    })
    // Only psql understands these lines.
    write("postgres.sql.gz", gzipSync(dump.replaceAll(/^\\(un)?restrict .*$/gm, "")))
  })
  const surface: Record<string, ReadonlyArray<string>> = {}
  for (const [name, read] of Object.entries(SURFACE)) surface[name] = yield* read(checkout)
  write("surface.json", JSON.stringify(surface))
}).pipe(Effect.scoped, Effect.runPromise)
recordExports()
write("commit", execFileSync("git", ["-C", checkout, "rev-parse", "HEAD"]))
execFileSync("npx", ["oxfmt", recorded])
