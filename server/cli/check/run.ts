import { ConfigProvider, Console, Effect, Logger, LogLevel, Option, References } from "effect"
import { counted } from "../../../core/base/format.ts"
import { SkipsSecrets } from "../../../core/plugin/secrets.ts"
import { readEnvironment } from "../../environment.ts"
import { failed } from "../client/command-failed.ts"
import { dotEnvWarnings, secretsOfSeeds } from "../dot-env.ts"
import { loadServer } from "../serve.ts"

interface Options {
  readonly directory: Option.Option<string>
  readonly noSecrets: boolean
  readonly strict: boolean
}

/** Checks that a directory which the command names exists, and returns the secrets that were written with it. */
const open = Effect.fnUntraced(function* (directory: string) {
  const { requireDirectory } = yield* Effect.promise(() => import("../offline.ts"))
  yield* requireDirectory(directory, "DIR")
  if (yield* SkipsSecrets) return {}
  const { secrets, warnings } = secretsOfSeeds(directory)
  for (const warning of warnings) yield* Effect.logWarning(warning)
  return secrets
})

/** Runs all checks, and returns the verdict. */
const checkAll = Effect.fnUntraced(function* ({ directory, strict }: Options) {
  const named = Option.getOrUndefined(directory)
  const environment = yield* readEnvironment({ database: { kind: "memory" }, seedsDir: null }, named)
  const secrets = named === undefined ? {} : yield* open(named)
  const { seedsDir } = environment
  // A pipeline that names no folder, or the wrong one, must not pass forever.
  if (strict && seedsDir === null) yield* Effect.logWarning("no seeds were checked; name their directory")
  if (seedsDir === null) return "The environment is fine; no seeds directory is set."
  const { engineLayer, checkSeeds } = yield* loadServer
  // Uses an empty in-memory database and never starts its networks, so the real database is not touched.
  const engine = engineLayer({ ...environment, database: { kind: "memory" }, cluster: undefined })(Effect.never)
  const files = yield* checkSeeds(seedsDir, { skipsCompanions: strict }).pipe(
    Effect.provide(engine),
    Effect.provide(ConfigProvider.layerAdd(ConfigProvider.fromEnvRecord(secrets))),
  )
  if (strict && files.length === 0) yield* Effect.logWarning(`${seedsDir} has no seed files`)
  return `The environment is fine, and so are ${files.length} seed files in ${seedsDir}.`
})

/**
 * Runs a check, and fails if it has logged a warning. It counts what is logged, so that no source of warnings is
 * forgotten. A quieter log level must not hide one.
 */
const refusingWarnings = Effect.fnUntraced(function* <A, E, R>(check: Effect.Effect<A, E, R>) {
  const warnings = new Set(dotEnvWarnings())
  const collector = Logger.make(({ logLevel, message }) => {
    if (LogLevel.isGreaterThanOrEqualTo(logLevel, "Warn")) warnings.add(String(message))
  })
  const result = yield* check.pipe(
    Effect.provideService(Logger.CurrentLoggers, new Set([...(yield* Logger.CurrentLoggers), collector])),
    Effect.provideService(References.MinimumLogLevel, "Warn"),
  )
  return warnings.size === 0
    ? result
    : yield* failed(`found ${counted(warnings.size, "warning")}, and --strict allows none`)
})

export const runCheck = Effect.fnUntraced(function* (options: Options) {
  const check = Effect.provideService(checkAll(options), SkipsSecrets, options.noSecrets)
  yield* Console.log(yield* options.strict ? refusingWarnings(check) : check)
  if (options.noSecrets) yield* Console.log("Secrets were not read, so whatever depends on them was not checked.")
})
