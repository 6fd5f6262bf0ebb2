import { spawnSync } from "node:child_process"
import { Console, Effect, FileSystem } from "effect"
import { CommandFailed } from "../../client/command-failed.ts"
import { parseDotEnv } from "../../process/read-dot-env.ts"
import { dotEnvFile, type Variable } from "../../files/new-files.ts"

/* Adds to the `.env` of the working directory, and keeps it out of git. */

const failure = (action: string) => (cause: { readonly message: string }) =>
  new CommandFailed({ cause, reason: `cannot ${action}: ${cause.message}` })

const contentOf = (path: string) =>
  FileSystem.FileSystem.use((files) => files.readFile(path)).pipe(
    Effect.catchReason("PlatformError", "NotFound", () => Effect.succeed(new Uint8Array())),
    Effect.mapError(failure(`read ${path}`)),
  )

// No command starts with a `.env` that is not UTF-8.
const variablesIn = (content: Uint8Array) => parseDotEnv(new TextDecoder().decode(content)).variables

export const readDotEnv = Effect.map(contentOf(".env"), variablesIn)

/** Returns the text to append to a file, with a line break before it if the file does not end with one. */
const onNewLine = (content: Uint8Array, text: string): string =>
  content.length === 0 || content.at(-1) === 0x0a ? text : `\n${text}`

const ignoreInGit = Effect.gen(function* () {
  const content = yield* contentOf(".gitignore")
  if (/^(?:\/|\*|\*\*\/)?\.env\*?\s*$/m.test(new TextDecoder().decode(content))) return
  yield* (yield* FileSystem.FileSystem).writeFileString(".gitignore", onNewLine(content, ".env\n"), { flag: "a" })
})

export const addToDotEnv = Effect.fnUntraced(function* (variables: ReadonlyArray<Variable>) {
  if (variables.length === 0) return
  const files = yield* FileSystem.FileSystem
  const content = yield* contentOf(".env")
  const text = onNewLine(content, dotEnvFile(variables).text)
  const result = variablesIn(Buffer.concat([content, Buffer.from(text)]))
  if (variables.some(({ name, value }) => result.get(name) !== value))
    return yield* new CommandFailed({ reason: "cannot add to .env: close its open quote" })
  yield* Effect.gen(function* () {
    const file = yield* files.open(".env", { flag: "a", mode: 0o600 })
    yield* files.chmod(".env", 0o600)
    yield* file.writeAll(Buffer.from(text))
  }).pipe(Effect.scoped, Effect.mapError(failure("write .env")))
  yield* ignoreInGit.pipe(Effect.catch(({ message }) => Console.log(`Add .env to .gitignore yourself: ${message}`)))
  if (spawnSync("git", ["ls-files", "--error-unmatch", ".env"], { stdio: "ignore" }).status === 0)
    yield* Console.log("Git tracks .env, which now holds secrets. Before you commit, run: git rm --cached .env")
})
