import { readFileSync } from "node:fs"
import { Config, Effect, Result } from "effect"
import { decodeText, notUtf8 } from "../../core/base/for-server.ts"
import { SkipsSecrets } from "../../core/plugin/for-server.ts"
import { type Parsed, readVariable, type Variable } from "./reader.ts"

/** The one line that a file holds. */
export const readSecretFile = (path: string): Parsed<string> =>
  Result.try({
    try: () => decodeText(readFileSync(path))?.trim(),
    catch: (cause) =>
      `the file ${path} cannot be read (${(cause as NodeJS.ErrnoException).code}); check its path and permissions`,
  }).pipe(
    Result.flatMap((text): Parsed<string> => {
      if (text === undefined) return Result.fail(`the file ${notUtf8(path)}`)
      return /[\r\n]/.test(text) ? Result.fail(`the file ${path} must hold one line`) : Result.succeed(text)
    }),
  )

/**
 * Reads a secret from the file that `NAME_FILE` names, as Docker's images do, or else from the variable itself.
 *
 * @param ignored gets a message if the two differ
 * @param variable `isShared` marks a secret that clients or other servers present. Its file is parsed as `file:PATH`, so
 * that it can be replaced without a restart. A different plain value wins, so that those who present it are not locked out.
 */
export const readSecret = Effect.fnUntraced(function* <A>(
  problems: Array<string>,
  ignored: Map<string, string>,
  variable: Variable<A> & { readonly isShared: boolean },
) {
  const name = `${variable.name}_FILE`
  const plain = yield* Config.withDefault(Config.String(variable.name), "")
  const path = yield* Config.withDefault(Config.String(name), null)
  if (path === null || (path === "" && plain !== "")) return yield* readVariable(problems, variable)
  if (yield* SkipsSecrets) {
    variable.onInvalid?.()
    return variable.byDefault
  }
  // A URL in place of the path is not shown, because it may hold a password.
  const isPath = path !== "" && !path.includes("://")
  const content: Parsed<string> = isPath ? readSecretFile(path) : Result.fail("name a file, or unset the variable")
  const differs = !["", `file:${path}`, Result.getOrNull(content)].includes(plain)
  if (differs && variable.isShared) {
    const advice = Result.isFailure(content) ? content.failure : "their values differ, so unset one of them"
    ignored.set(name, `${name} does not replace ${variable.name}, which stays in use: ${advice}`)
    return yield* readVariable(problems, variable)
  }
  // Our image and our unit always name an SQLite file.
  if (differs && !/^(sqlite|memory):/.test(plain))
    ignored.set(variable.name, `${variable.name} is ignored, because ${name} is set`)
  const parsed = Result.flatMap(content, (text) => variable.parse(variable.isShared ? `file:${path}` : text))
  const shown = () => (isPath ? JSON.stringify(path) : "not a path")
  return yield* readVariable(problems, { ...variable, name, parse: () => parsed, shown })
})
