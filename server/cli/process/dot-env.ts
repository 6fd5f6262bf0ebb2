import { join, resolve } from "node:path"
import { ConfigProvider, Effect } from "effect"
import { isProxySetting } from "../../../core/plugin/for-server.ts"
import { readDotEnvIn } from "./read-dot-env.ts"

const loaded = new Set<string>()

/** Adds the variables of `./.env` that are not set yet to the environment. Returns what is wrong with it. */
export const loadDotEnv = () => {
  const { variables, warnings, problem } = readDotEnvIn(".")
  for (const [name, value] of variables) {
    if (process.env[name] === undefined) loaded.add(name)
    process.env[name] ??= value
  }
  return { warnings, problem }
}

const isSetting = (name: string): boolean => /^(?:BLOCKWATCHER|OTEL)_/.test(name) || isProxySetting(name)

/** The environment, and the secrets that `./.env` has gained since `loadDotEnv`, which a new seed may need. */
export const followingDotEnv = (): ConfigProvider.ConfigProvider => {
  const atStart = ConfigProvider.fromEnv({ preserveEmptyStrings: true })
  const gained = ConfigProvider.make((path) =>
    Effect.gen(function* () {
      const name = path.join("_")
      const isOpen = process.env[name] === undefined || (process.env[name] === "" && loaded.has(name))
      if (!isOpen || isSetting(name)) return undefined
      const { variables, problem } = readDotEnvIn(".")
      if (problem !== undefined) yield* Effect.logError(problem)
      const value = variables.get(name)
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
    problem: files.find(({ problem }) => problem !== undefined)?.problem,
    warnings: files.flatMap(({ folder, warnings }) => warnings.map((warning) => `in ${folder}, ${warning}`)),
  }
}
