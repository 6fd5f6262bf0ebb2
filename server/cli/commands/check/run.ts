import { ConfigProvider, Console, Effect, Logger, LogLevel, Option, References, Redacted } from "effect"
import { counted } from "../../../../core/base/for-server.ts"
import { SkipsSecrets } from "../../../../core/plugin/for-server.ts"
import { ignoredSettings, parseAddress } from "../../../../core/storage/for-server.ts"
import { readEnvironment } from "../../../environment.ts"
import { failed } from "../../client/command-failed.ts"
import { dotEnvWarnings, secretsOfSeeds } from "../../process/dot-env.ts"
import { loadServer } from "../serve/command.ts"

interface Options {
  readonly directory: Option.Option<string>
  readonly noSecrets: boolean
  readonly strict: boolean
}

/** Checks that a directory which the command names exists, and returns the secrets that were written with it. */
const open = Effect.fnUntraced(function* (directory: string) {
  const { requireDirectory } = yield* Effect.promise(() => import("../../runtime/offline.ts"))
  yield* requireDirectory(directory, "DIR")
  if (yield* SkipsSecrets) return {}
  const { secrets, warnings, problem } = secretsOfSeeds(directory)
  if (problem !== undefined) return yield* failed(problem)
  for (const warning of warnings) yield* Effect.logWarning(warning)
  return secrets
})

/** Runs all checks. Returns the number of seed files and the words for them, or null if no directory is set. */
const checkAll = Effect.fnUntraced(function* ({ directory, strict }: Options) {
  const named = Option.getOrUndefined(directory)
  const environment = yield* readEnvironment({ database: { kind: "memory" }, seedsDir: null }, named)
  const secrets = named === undefined ? {} : yield* open(named)
  const { seedsDir, database } = environment
  if (database.kind === "postgres")
    for (const [, message] of ignoredSettings(parseAddress(Redacted.value(database.url))!))
      yield* Effect.logWarning(message)
  // A pipeline that names no folder, or the wrong one, must not pass forever.
  if (strict && seedsDir === null) yield* Effect.logWarning("no seeds were checked; name their directory")
  if (seedsDir === null) return null
  const { engineLayer, checkSeeds } = yield* loadServer
  // Uses an empty in-memory database and never starts its networks, so the real database is not touched.
  const engine = engineLayer({ ...environment, database: { kind: "memory" }, cluster: undefined })(Effect.never)
  const files = yield* checkSeeds(seedsDir, { skipsCompanions: strict }).pipe(
    Effect.provide(engine),
    Effect.provide(ConfigProvider.layerAdd(ConfigProvider.fromEnvRecord(secrets))),
  )
  if (strict && files.length === 0) yield* Effect.logWarning(`${seedsDir} has no seed files`)
  return { count: files.length, text: `${counted(files.length, "seed file")} in ${seedsDir}` }
})

/** Runs a check, and counts its warnings. It counts what is logged, so that no source of warnings is forgotten. */
const countingWarnings = Effect.fnUntraced(function* <A, E, R>(check: Effect.Effect<A, E, R>) {
  const warnings = new Set(dotEnvWarnings())
  const collector = Logger.make(({ logLevel, message }) => {
    if (LogLevel.isGreaterThanOrEqualTo(logLevel, "Warn")) warnings.add(String(message))
  })
  const loggers = new Set([...(yield* Logger.CurrentLoggers), collector])
  const result = yield* Effect.provideService(check, Logger.CurrentLoggers, loggers)
  return [result, warnings.size] as const
})

const verdictOf = (seeds: { readonly count: number; readonly text: string } | null, warnings: number): string => {
  const noSeeds = "; no seeds directory is set"
  if (warnings === 0)
    return `The environment is fine${seeds === null ? noSeeds : `, and so ${seeds.count === 1 ? "is" : "are"} ${seeds.text}`}.`
  return `Found ${counted(warnings, "warning")} in the environment${seeds === null ? noSeeds : ` and ${seeds.text}`}.`
}

export const runCheck = Effect.fnUntraced(function* (options: Options) {
  const check = countingWarnings(Effect.provideService(checkAll(options), SkipsSecrets, options.noSecrets))
  // With --strict, a quieter log level must not hide a warning.
  const [seeds, warnings] = yield* options.strict
    ? Effect.provideService(check, References.MinimumLogLevel, "Warn")
    : check
  if (options.strict && warnings > 0)
    return yield* failed(`found ${counted(warnings, "warning")}, and --strict allows none`)
  yield* Console.log(verdictOf(seeds, warnings))
  if (options.noSecrets) yield* Console.log("Secrets were not read, so whatever depends on them was not checked.")
})
