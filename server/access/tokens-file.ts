import { hash, randomBytes } from "node:crypto"
import { readFileSync, statSync } from "node:fs"
import { Effect, Predicate, Result, Schema } from "effect"
import {
  ACTORS,
  type Diagnostic,
  loadJsonReader,
  loadYamlReader,
  positionsIn,
  type SeedDocument,
} from "../../core/definitions/for-server.ts"
import { MAX_PROBLEMS } from "../../core/model/for-server.ts"
import { decodeText, notUtf8 } from "../../core/base/for-server.ts"
import { ANONYMOUS, API_TOKEN, type Caller, monitorsProblem, type Scope, SCOPES } from "./caller.ts"

/** The callers of a tokens file, by the SHA-256 of their tokens. */
export type NamedTokens = ReadonlyMap<string, Caller>

export const sha256 = (token: string): string => hash("sha256", token)

const MAX_BYTES = 1_000_000

/** The text of a tokens file, or null if there is no such file. */
export const readTokensText = (path: string): Result.Result<string | null, string> => {
  try {
    const stats = statSync(path, { throwIfNoEntry: false })
    if (stats === undefined) return Result.succeed(null)
    // The read of a pipe would block the process.
    if (!stats.isFile()) return Result.fail("it is not a regular file")
    if (stats.size > MAX_BYTES) return Result.fail(`it is larger than ${MAX_BYTES} bytes, which is the limit`)
    const text = decodeText(readFileSync(path))
    return text === null ? Result.fail(`it ${notUtf8(path)}`) : Result.succeed(text)
  } catch (error) {
    return Result.fail(`it cannot be read (${(error as NodeJS.ErrnoException).code}); check its permissions`)
  }
}

/** A random token. Its prefix lets secret scanners find it. */
export const newToken = (): string => `bw_${randomBytes(32).toString("hex")}`

/** The names that no token may have, because the audit log could not tell it from the actor of that name. */
const RESERVED_NAMES = new Set([ANONYMOUS.name, API_TOKEN.name, ...Object.values(ACTORS)])

const text = (pattern: RegExp) => Schema.is(Schema.String.check(Schema.isPattern(pattern)))
const isName = text(/^[\p{L}\p{N}][\p{L}\p{M}\p{N} ._@+-]{0,127}$/u)
const isToken = text(/^[\x21-\x7e]+$/)
const isDigest = text(/^[0-9a-f]{64}$/i)

/** Why a token cannot have this name; null if it can. */
export const nameProblem = (name: unknown): string | null => {
  if (!isName(name)) return "must be text of 1 to 128 letters, digits, spaces and ._@+-, such as alice or ci"
  return RESERVED_NAMES.has(name) ? "is reserved; choose another" : null
}

const scopeOf = (written: unknown): Scope | undefined =>
  SCOPES.find((scope) => typeof written === "string" && scope === written.toLowerCase())

const KEYS = ["name", "scope", "monitors", "token", "sha256"]

/** What is wrong with an entry, by key. No message quotes the file, because a typo can put a token anywhere. */
function* entryProblems(entry: Readonly<Record<string, unknown>>): Generator<readonly [key: string, message: string]> {
  const { name, monitors, token, sha256: digest } = entry
  for (const key of Object.keys(entry)) if (!KEYS.includes(key)) yield [key, `the only keys are ${KEYS.join(", ")}`]
  const ofName = nameProblem(name)
  if (ofName !== null) yield ["name", `name ${ofName}`]
  const scope = scopeOf(entry["scope"])
  if (scope === undefined) yield ["scope", "scope must be subscribe, read, operate or admin"]
  const ofMonitors = scope === undefined ? null : monitorsProblem(scope, monitors)
  if (ofMonitors !== null) yield ["monitors", ofMonitors]
  if ((token == null) === (digest == null)) yield ["token", "give either token or sha256"]
  else if (token == null) {
    if (!isDigest(digest)) yield ["sha256", "sha256 must be 64 hex digits"]
  } else if (!isToken(token)) yield ["token", "token must be printable ASCII characters without spaces, in quotes"]
  else if (/^(env|file):/.test(token)) yield ["token", "token cannot be a reference; give its sha256 instead"]
}

const tokensOf = (documents: ReadonlyArray<SeedDocument>): Result.Result<NamedTokens, ReadonlyArray<Diagnostic>> => {
  const tokens = new Map<string, Caller>()
  const names = new Set<string>()
  const problems: Array<Diagnostic> = []
  for (const { value, offsetOf } of documents) {
    if (!Array.isArray(value)) {
      problems.push({ offset: offsetOf([]) ?? 0, message: "expected a list of { name, scope, token }" })
      continue
    }
    for (const [i, entry] of value.entries()) {
      const report = (key: string, message: string) =>
        problems.push({ offset: offsetOf([i, key]) ?? offsetOf([i]) ?? 0, message: `entry ${i + 1}: ${message}` })
      const wrong = Predicate.isObject(entry) ? [...entryProblems(entry)] : [["", "expected { name, scope, token }"]]
      for (const [key, message] of wrong) report(key, message)
      if (wrong.length > 0) continue
      const digest = entry.token == null ? entry.sha256.toLowerCase() : sha256(entry.token)
      if (names.has(entry.name)) report("name", "an earlier entry has the same name")
      if (tokens.has(digest)) report("token", "an earlier entry has the same token")
      names.add(entry.name)
      const { name, monitors } = entry
      tokens.set(digest, { name, scope: scopeOf(entry.scope)!, ...(monitors !== undefined && { monitors }) })
    }
  }
  return problems.length === 0 ? Result.succeed(tokens) : Result.fail(problems)
}

/**
 * Parses a tokens file as JSON or YAML. The parser is loaded lazily, so that a server without this file starts faster.
 */
const parseFile = (path: string, source: string) =>
  Effect.promise(() => (/\.json$/i.test(path) ? loadJsonReader() : loadYamlReader())).pipe(
    Effect.map(({ parse }) => parse(source)),
  )

/** Parses a tokens file, or fails with its first problems. One without entries has no tokens. */
export const parseTokens = Effect.fnUntraced(function* (
  path: string,
  source: string,
): Effect.fn.Return<NamedTokens, string> {
  if (source.trim() === "") return new Map()
  const { documents, errors, warnings } = yield* parseFile(path, source)
  const repeated = warnings.map(({ offset }) => ({ offset, message: "this key is repeated" }))
  const tokens = errors.length + repeated.length > 0 ? Result.fail([...errors, ...repeated]) : tokensOf(documents)
  if (Result.isSuccess(tokens)) return tokens.success
  return yield* Effect.fail(tokens.failure.slice(0, MAX_PROBLEMS).map(positionsIn(source)).join("; "))
})

/** Reads a tokens file that must exist. */
export const readTokens = (path: string): Effect.Effect<NamedTokens, string> =>
  Effect.suspend(() => Effect.fromResult(readTokensText(path))).pipe(
    Effect.flatMap((source) =>
      source === null ? Effect.fail("there is no such file; create it or correct the path") : parseTokens(path, source),
    ),
  )
