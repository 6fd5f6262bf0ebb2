import { lstatSync, readFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { ConfigProvider, Effect, Result } from "effect"
import { isProxySetting } from "../../core/plugin/egress/proxy/settings.ts"
import { decodeText } from "../../core/base/decode-text.ts"

/** One assignment, which can span lines if it is quoted, or else any one line. */
const ENTRY =
  /^[^\S\n]*(?:export[^\S\n]+)?(?<name>[A-Za-z_][\w.-]*)[^\S\n]*=(?:[^\S\n]*(?:"(?<double>(?:\\[^]|[^"\\])*)"|'(?<single>[^']*)')[^\S\n]*(?:#.*)?|(?![^\S\n]*["'])(?<plain>.*))$|^.+$/gm

interface DotEnv {
  readonly variables: Map<string, string>
  readonly warnings: ReadonlyArray<string>
  /** Whether a part that was not read may set a token of the API. */
  readonly mayHideToken?: boolean
  /** Whether a line that was not read may name the database. */
  readonly mayHideDatabase?: boolean
}

/**
 * Parses a `.env` file. Node's `parseEnv` is not used, because it cuts a password at a `#` and drops malformed lines,
 * both silently. Warnings quote no values.
 */
export const parseDotEnv = (content: string): DotEnv => {
  const text = content.replaceAll(/\r\n?/g, "\n")
  const variables = new Map<string, string>()
  const warnings: Array<string> = []
  let mayHideToken = false
  let mayHideDatabase = false
  for (const match of text.matchAll(ENTRY)) {
    const { name, double, single, plain } = match.groups!
    const warn = (message: string) =>
      warnings.push(`.env line ${text.slice(0, match.index).split("\n").length} ${message}`)
    if (name === undefined) {
      if (!/^\s*(#|$)/.test(match[0])) warn("is ignored: expected NAME=value, with matching quotes if any")
      const line = match[0].replaceAll("\0", "")
      mayHideToken ||= /^[^#]*BLOCKWATCHER_(API_TOKEN|TOKENS_FILE)/.test(line)
      mayHideDatabase ||= /^[^#]*BLOCKWATCHER_DATABASE_URL/.test(line)
      continue
    }
    const value =
      single ??
      double?.replaceAll(/\\([n"\\$])/g, (_, escaped: string) => (escaped === "n" ? "\n" : escaped)) ??
      plain!.replace(/\s#.*/, "").trim()
    if (single === undefined && /\$\{\w+/.test(value))
      warn(`uses \${...} in ${name}, which is not expanded; write the whole value`)
    variables.set(name, value)
  }
  return { variables, warnings, ...(mayHideToken && { mayHideToken }), ...(mayHideDatabase && { mayHideDatabase }) }
}

const readDotEnvIn = (directory: string): DotEnv => {
  try {
    return parseDotEnv(decodeText(readFileSync(join(directory, ".env"))))
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    // A link whose target is not mounted counts as a file.
    const exists = Result.isSuccess(Result.try(() => lstatSync(join(directory, ".env"))))
    // A folder of this name is usually a Python environment.
    const isAbsent = (code === "ENOENT" && !exists) || code === "EISDIR"
    return {
      variables: new Map(),
      warnings: isAbsent ? [] : [`.env is ignored: ${message}`],
      mayHideToken: exists && !isAbsent,
    }
  }
}

const loaded = new Set<string>()

/** Adds the variables of `./.env` that are not set yet to the environment. Returns warnings. */
export const loadDotEnv = (): ReadonlyArray<string> => {
  const { variables, warnings } = readDotEnvIn(".")
  for (const [name, value] of variables) {
    if (process.env[name] === undefined) loaded.add(name)
    process.env[name] ??= value
  }
  return warnings
}

const isSetting = (name: string): boolean => /^(?:BLOCKWATCHER|OTEL)_/.test(name) || isProxySetting(name)

/** The environment, and the secrets that `./.env` has gained since `loadDotEnv`, which a new seed may need. */
export const followingDotEnv = (): ConfigProvider.ConfigProvider => {
  const atStart = ConfigProvider.fromEnv({ preserveEmptyStrings: true })
  const gained = ConfigProvider.make((path) =>
    Effect.sync(() => {
      const name = path.join("_")
      const isOpen = process.env[name] === undefined || (process.env[name] === "" && loaded.has(name))
      const value = isOpen && !isSetting(name) ? readDotEnvIn(".").variables.get(name) : undefined
      return value === undefined ? undefined : ConfigProvider.makeValue(value)
    }),
  )
  return ConfigProvider.orElse(gained, atStart)
}

/** The warnings that `loadDotEnv` gives. */
export const dotEnvWarnings = (): ReadonlyArray<string> => readDotEnvIn(".").warnings

/** Why `./.env` was not read in full, if the rest may hold a token of the API. Otherwise null. */
export const unreadDotEnv = (): string | null => {
  const { warnings, mayHideToken } = readDotEnvIn(".")
  return mayHideToken ? warnings.join("; ") : null
}

/** Why the database that `./.env` names may not be the one in use, as when our image sets its own. Otherwise null. */
export const ignoredDatabaseOfDotEnv = (): string | null => {
  const { variables, warnings, mayHideDatabase } = readDotEnvIn(".")
  if (mayHideDatabase) return `the database that .env names may not be in use: ${warnings.join("; ")}`
  const name = ["BLOCKWATCHER_DATABASE_URL_FILE", "BLOCKWATCHER_DATABASE_URL"].find((one) => variables.get(one))
  if (name === undefined || [undefined, variables.get(name)].includes(process.env[name])) return null
  return `${name} in .env is ignored, because the environment gives it another value`
}

/** The seeds directory that a folder's `.env` names, even if the environment names another. */
export const seedsOfDotEnv = (folder: string): string | undefined =>
  readDotEnvIn(folder).variables.get("BLOCKWATCHER_SEEDS_DIR")

/** Takes back the settings that `loadDotEnv` added. Secrets stay, because they do nothing unless a seed names them. */
export const unloadSettings = (): void => {
  for (const name of [...loaded].filter(isSetting)) {
    delete process.env[name]
    loaded.delete(name)
  }
}

/**
 * The secrets that were written with a seeds directory: `import` puts a `.env` into it, and `init` one beside it that
 * names it. Settings are left out, so that somebody else's seeds cannot load plugins, allow private addresses or
 * set a proxy.
 */
export const secretsOfSeeds = (directory: string) => {
  const parent = join(directory, "..")
  const named = seedsOfDotEnv(parent)
  const isNamed = named !== undefined && resolve(parent, named) === resolve(directory)
  const files = (isNamed ? [parent, directory] : [directory])
    .filter((folder) => resolve(folder) !== resolve("."))
    .map((folder) => ({ folder, ...readDotEnvIn(folder) }))
  const entries = files.flatMap(({ variables }) => [...variables])
  return {
    secrets: Object.fromEntries(entries.filter(([name]) => !isSetting(name))),
    warnings: files.flatMap(({ folder, warnings }) => warnings.map((warning) => `in ${folder}, ${warning}`)),
  }
}
