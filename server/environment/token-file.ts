import { Redacted, Result } from "effect"
import { readSecretFile } from "./secret-file.ts"
import { parseToken } from "./values.ts"

/** The path in an API token of the form `file:PATH`; null for any other token. */
export const tokenPath = (token: Redacted.Redacted): string | null =>
  /^file:(.+)$/.exec(Redacted.value(token))?.[1] ?? null

/** The token itself, or the one that its file holds now. */
export const currentToken = (token: Redacted.Redacted): Result.Result<Redacted.Redacted, string> => {
  const path = tokenPath(token)
  if (path === null) return Result.succeed(token)
  return Result.flatMap(readSecretFile(path), (text) =>
    Result.mapError(parseToken(text), () => `the file ${path} must hold one token of printable ASCII characters`),
  )
}

/** Parses BLOCKWATCHER_API_TOKEN. A reference is checked but kept, so that the server can follow the file. */
export const parseTokenSetting = (text: string): Result.Result<Redacted.Redacted, string> => {
  const setting = Redacted.make(text)
  return tokenPath(setting) === null ? parseToken(text) : Result.map(currentToken(setting), () => setting)
}
