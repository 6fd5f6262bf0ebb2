import { Result } from "effect"
import type { JsonObject } from "../../model/fields.ts"
import type { Problem } from "../../model/problem.ts"
import { isSecretReference } from "../secrets.ts"

type Path = ReadonlyArray<string>

const MASK = "***"

/** Masks a sensitive string. References stay visible, and so does the origin of a URL. */
export const maskString = (value: string): string => {
  if (isSecretReference(value)) return value
  const url = URL.parse(value)
  // The options of a connection string, as in sqlserver://host;password=x, are parsed as a part of its host.
  if (url === null || url.host === "" || url.host.includes("=")) return MASK
  const bare =
    url.username === "" && url.password === "" && /^\/?$/.test(url.pathname) && url.search === "" && url.hash === ""
  return bare ? value : `${url.protocol}//${url.host}/${MASK}`
}

/** Masks a value that became a part of its key, as in YAML's `{ url:https://… }` or in `Authorization: Bearer KEY`. */
export const maskKey = (key: string): string => key.replace(/(?<=[:=]).+/s, MASK)

/** Masks a value that is not sensitive itself, if it is a URL or has swallowed the next key, as in `5 token:SECRET`. */
export const maskMisplaced = (value: string): string =>
  value.includes("://") ? maskString(value) : value.replace(/(\s[a-z][\w-]*[:=]).+/is, `$1${MASK}`)

/** Whether a text has the form of a mask. */
const isMask = (value: unknown): boolean =>
  typeof value === "string" && (value === MASK || /^[a-z][a-z0-9+.-]*:\/\/[^/?#@]+\/\*\*\*$/i.test(value))

const maskValue = (value: unknown): unknown => {
  if (value === null || value === undefined) return value
  return typeof value === "string" ? maskString(value) : MASK
}

const segments = (patterns: ReadonlyArray<string>): ReadonlyArray<Path> => patterns.map((pattern) => pattern.split("."))

/** The rest of each pattern whose first segment matches `key`. */
const below = (patterns: ReadonlyArray<Path>, key: string): ReadonlyArray<Path> =>
  patterns.filter(([head]) => head === "*" || head === key).map(([, ...rest]) => rest)

/**
 * The patterns of sensitive paths that apply to the value under `key`. All that lies inside a sensitive value is
 * sensitive too.
 */
export const sensitiveBelow = (patterns: ReadonlyArray<Path>, key: string): ReadonlyArray<Path> =>
  endsHere(patterns) ? [[]] : below(patterns, key)

const endsHere = (patterns: ReadonlyArray<Path>): boolean => patterns.some((pattern) => pattern.length === 0)

/**
 * Whether the value at `path` may be sensitive: the path matches a pattern (`url`, `urls.*`, `headers.*`), or is a
 * descendant or ancestor of one that does.
 */
export const isSensitive = (path: ReadonlyArray<string>, patterns: ReadonlyArray<string>): boolean =>
  segments(patterns).some((pattern) =>
    path.every((key, i) => i >= pattern.length || pattern[i] === "*" || pattern[i] === key),
  )

/** The strings at and below the sensitive paths of a config, each with its path. */
export const sensitiveStrings = (
  config: unknown,
  sensitive: ReadonlyArray<string>,
): ReadonlyArray<readonly [path: Path, value: string]> => {
  const find = (value: unknown, path: Path, patterns: ReadonlyArray<Path>): ReadonlyArray<readonly [Path, string]> => {
    if (typeof value === "string") return endsHere(patterns) ? [[path, value]] : []
    if (!isRecord(value) || patterns.length === 0) return []
    return Object.entries(value).flatMap(([name, inner]) =>
      find(inner, [...path, name], sensitiveBelow(patterns, name)),
    )
  }
  return find(config, [], segments(sensitive))
}

/** Refuses each new masked URL that somebody has added to. Stored, it would look the same as the URL that it replaced. */
export const editedMaskProblems = (
  config: unknown,
  stored: unknown,
  sensitive: ReadonlyArray<string>,
): ReadonlyArray<Problem> => {
  const known = new Set(sensitiveStrings(stored, sensitive).map(([, text]) => text))
  return sensitiveStrings(config, sensitive)
    .filter(([, text]) => !known.has(text) && !isMask(text) && URL.parse(text)?.pathname.split("/").includes(MASK))
    .map(([path, text]) => ({
      path: path.map(maskKey).join("."),
      message: `${maskString(text)} is a mask, which cannot be edited; write the whole URL`,
    }))
}

/** Copies a config, masking the values at the sensitive paths. */
export const maskConfig = <Config>(config: Config, sensitive: ReadonlyArray<string>): Config =>
  mask(config, segments(sensitive)) as Config

/** A config as users see it. Without the plugin the sensitive fields are unknown, so every top-level field is masked. */
export const shownConfig = (
  config: Readonly<Record<string, unknown>>,
  sensitive: ReadonlyArray<string> | undefined,
): JsonObject => maskConfig(config, sensitive ?? Object.keys(config)) as JsonObject

const mask = (value: unknown, patterns: ReadonlyArray<Path>): unknown => {
  if (patterns.length === 0) return value
  if (endsHere(patterns)) return maskValue(value)
  if (Array.isArray(value)) return value.map((element, i) => mask(element, below(patterns, `${i}`)))
  return isRecord(value) ? mapRecord(value, (element, key) => mask(element, below(patterns, key))) : value
}

/**
 * Copies a config, replacing each text and number that `maskConfig` hides. Empty text stays, because no reference can
 * stand for it.
 *
 * @param isOneSecret whether a sensitive object or list is replaced as a whole
 */
export const replaceSecrets = (
  config: unknown,
  sensitive: ReadonlyArray<string>,
  replacement: (path: Path) => string,
  isOneSecret: (path: Path) => boolean,
): unknown => {
  const replace = (value: unknown, patterns: ReadonlyArray<Path>, path: Path): unknown => {
    if (patterns.length === 0) return value
    if (endsHere(patterns) && isRecord(value) && isOneSecret(path)) return replacement(path)
    const inner = (element: unknown, key: string) =>
      replace(element, endsHere(patterns) ? patterns : below(patterns, key), [...path, key])
    if (Array.isArray(value)) return value.map((element, i) => inner(element, `${i}`))
    if (isRecord(value)) return mapRecord(value, inner)
    const isSecret = typeof value === "string" ? value !== "" && maskString(value) !== value : typeof value === "number"
    return isSecret && endsHere(patterns) ? replacement(path) : value
  }
  return replace(config, segments(sensitive), [])
}

/**
 * Replaces masks in an input with the stored values, so that clients can send back what they were shown. In a list,
 * uses the entry at the same index, or else an unused entry with the same mask. Reports every mask that has no stored
 * value.
 */
export const unmaskConfig = <Config>(
  input: Config,
  stored: unknown,
  sensitive: ReadonlyArray<string>,
): Result.Result<Config, ReadonlyArray<Problem>> => {
  const problems: Array<Problem> = []
  const config = unmask(input, stored, segments(sensitive), [], problems) as Config
  return problems.length === 0 ? Result.succeed(config) : Result.fail(problems)
}

const unmask = (
  input: unknown,
  stored: unknown,
  patterns: ReadonlyArray<Path>,
  path: Path,
  problems: Array<Problem>,
): unknown => {
  if (patterns.length === 0) return input
  if (endsHere(patterns)) return unmaskValue(input, stored, path, problems)
  if (Array.isArray(input)) return unmaskList(input, Array.isArray(stored) ? stored : [], patterns, path, problems)
  if (!isRecord(input)) return input
  const before = isRecord(stored) ? stored : {}
  return mapRecord(input, (element, key) =>
    unmask(
      element,
      Object.hasOwn(before, key) ? before[key] : undefined,
      below(patterns, key),
      [...path, key],
      problems,
    ),
  )
}

const unmaskValue = (input: unknown, stored: unknown, path: Path, problems: Array<Problem>): unknown => {
  if (stored !== undefined && stored !== null && input === maskValue(stored)) return stored
  if (isMask(input))
    problems.push({
      path: path.join("."),
      message: `${JSON.stringify(input)} is a mask for a stored value, and none is stored here; write the value itself`,
    })
  return input
}

const unmaskList = (
  input: ReadonlyArray<unknown>,
  stored: ReadonlyArray<unknown>,
  patterns: ReadonlyArray<Path>,
  path: Path,
  problems: Array<Problem>,
): unknown => {
  const stays = (i: number) => i < stored.length && input[i] === maskValue(stored[i])
  const taken = new Set(input.keys().filter(stays))
  const origin = (element: unknown, i: number): number => {
    if (!isMask(element) || stays(i) || !endsHere(below(patterns, `${i}`))) return i
    const same = stored.flatMap((value, at) => (maskValue(value) === element ? [at] : []))
    const from = same.find((at) => !taken.has(at)) ?? same[0] ?? i
    taken.add(from)
    return from
  }
  return input.map((element, i) =>
    unmask(element, stored[origin(element, i)], below(patterns, `${i}`), [...path, `${i}`], problems),
  )
}

const isRecord = (value: unknown): value is { readonly [key: string]: unknown } =>
  typeof value === "object" && value !== null

const mapRecord = (
  record: { readonly [key: string]: unknown },
  change: (value: unknown, key: string) => unknown,
): { readonly [key: string]: unknown } =>
  Object.fromEntries(Object.entries(record).map(([key, value]) => [key, change(value, key)]))
