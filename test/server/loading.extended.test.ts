import { readFile } from "node:fs/promises"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { listen } from "../support/listen.ts"
import { BIN, launchProgram, temporaryFolder, writeFiles } from "../support/process.ts"

/** Records the modules that are loaded, and looks for the one that `LOST` names where it is not. */
const OBSERVER = `
import { writeFileSync } from "node:fs"
import { registerHooks } from "node:module"
const loaded = []
registerHooks({
  load(url, context, next) {
    loaded.push(url)
    return next(process.env.LOST && url.endsWith(process.env.LOST) ? url.replace("/core/", "/lost/") : url, context)
  },
})
process.on("exit", () => writeFileSync("loaded.txt", loaded.join("\\n")))
`

/** Without the tests' bundles, which hide what is loaded. */
const observed = Effect.fnUntraced(function* (args: ReadonlyArray<string>, env: Record<string, string> = {}) {
  const cwd = yield* temporaryFolder
  yield* writeFiles(cwd, { "observer.mjs": OBSERVER })
  const program = yield* launchProgram([process.execPath, "--import", "./observer.mjs", ...args], {
    cwd,
    env: { BLOCKWATCHER_PORT: "0", ...env },
  })
  /** Those of `parts` that are in the path of a module that the program had loaded when it ended. */
  const loadedOf = (parts: ReadonlyArray<string>) =>
    Effect.promise(() => readFile(join(cwd, "loaded.txt"), "utf8")).pipe(
      Effect.map((loaded) => parts.filter((part) => loaded.includes(part))),
    )
  return { ...program, loadedOf }
})

const POSTGRES = ["/node_modules/pg/", "/@mikro-orm/postgresql/"]
const RUNTIME = ["/core/runtime/engine/engine.ts", "/@mikro-orm/core/", "/better-sqlite3/", "/node_modules/undici/"]

it.live("a server on SQLite loads neither PostgreSQL's driver nor another command", () =>
  Effect.gen(function* () {
    const server = yield* observed([BIN, "serve"])
    yield* server.waitUntil("the server is up", () => /open http/.test(server.output.stdout))
    assert.strictEqual(yield* server.stop, 0)
    assert.deepStrictEqual(yield* server.loadedOf([...RUNTIME, ...POSTGRES, "/cli/commands/token.ts"]), RUNTIME)
  }),
)

it.live("a simple command loads neither the runtime nor another command", () =>
  Effect.gen(function* () {
    const command = yield* observed([BIN, "token", "new", "alice", "--scope", "read"])
    assert.strictEqual(yield* command.ended, 0, command.output.stderr)
    const parts = ["/cli/commands/token.ts", "/cli/commands/serve/command.ts", ...RUNTIME, ...POSTGRES]
    assert.deepStrictEqual(yield* command.loadedOf(parts), ["/cli/commands/token.ts"])
  }),
)

it.live("a command that asks a server loads only the parts of its libraries that it uses", () =>
  Effect.gen(function* () {
    const url = yield* listen((_, response) => response.end(JSON.stringify({ errors: [{ message: "not now" }] })))
    const command = yield* observed([BIN, "status", "--url", `${url}/graphql`])
    assert.strictEqual(yield* command.ended, 1)
    assert.include(command.output.stderr, "not now")
    const unused = ["/graphql/index.js", "/http/index.js", "/encoding/index.js", "/server/environment.ts", ...RUNTIME]
    assert.deepStrictEqual(yield* command.loadedOf(["/client/ask.ts", ...unused]), ["/client/ask.ts"])
  }),
)

it.live("importing the package loads no engine and no driver", () =>
  Effect.gen(function* () {
    const program = yield* observed([join(import.meta.dirname, "../../core/index.ts")])
    assert.strictEqual(yield* program.ended, 0, program.output.stderr)
    assert.deepStrictEqual(yield* program.loadedOf(["/core/index.ts", ...RUNTIME, ...POSTGRES]), ["/core/index.ts"])
  }),
)

it.live("a server whose runtime is missing exits, and names the file", () =>
  Effect.gen(function* () {
    const server = yield* observed([BIN, "serve"], { LOST: "/runtime-layer.ts" })
    assert.strictEqual(yield* server.ended, 1)
    assert.match(server.output.stderr, /ENOENT.*runtime-layer\.ts/)
  }),
)
