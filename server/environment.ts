import { Config, ConfigProvider, Effect, FileSystem, Option, type Redacted, Result } from "effect"
import { editDistance } from "../client/spelling.ts"
import type { ClusterOptions } from "../core/runtime/cluster/for-server.ts"
import { parsePublicUrl } from "../core/flow/message/for-server.ts"
import { readProxySettings, SkipsSecrets, unusableProxy } from "../core/plugin/for-server.ts"
import { readTokens } from "./access/tokens-file.ts"
import { readCluster } from "./environment/cluster.ts"
import { otherDatabaseProblem } from "./environment/other-database.ts"
import { readVariable, type Variable } from "./environment/reader.ts"
import { EnvironmentRefused } from "./environment/refused.ts"
import { readSecret } from "./environment/secret-file.ts"
import { isServiceLink } from "./environment/service-links.ts"
import { parseTokenSetting } from "./environment/token-file.ts"
import {
  type Database,
  DEVNET_URLS,
  displayed,
  parseBoolean,
  parseCidrs,
  parseDatabase,
  parseDirectoryName,
  parseHost,
  parseInteger,
  parseSecretUrl,
  parseTokensPath,
} from "./environment/values.ts"
import { defaultOf, type Name, PREFIX, SECRETS, VARIABLES, type WithDefault } from "./environment/variables.ts"
import { parseOrigins } from "./http/origins.ts"
import { readLogSettings } from "./logging/settings.ts"
import { readTracing, type TracingEnvironment } from "./tracing/environment.ts"

/** The server's configuration. */
export interface Environment {
  readonly database: Database
  readonly host: string
  readonly port: number
  /** A folder of additional plugins. */
  readonly pluginsDir: string | null
  /** Whether changes in that folder take effect without a restart. */
  readonly pluginsReload: boolean
  readonly seedsDir: string | null
  /** How far back the journal reaches, in primaries (blocks). */
  readonly journalDepth: number
  /** How many feed items are kept for each network. */
  readonly feedRetention: number
  readonly auditRetentionDays: number
  readonly apiToken: Redacted.Redacted | null
  /** The file of a second admin token; absent unless API_TOKEN and API_TOKEN_FILE differ. */
  readonly secondTokenFile?: string
  /** The file of named tokens. It was valid when the environment was read. */
  readonly tokensFile: string | null
  /** Whether a server on loopback that is given no token asks for none, instead of making one. */
  readonly mayBeOpen: boolean
  /** The origins whose pages may call the API. */
  readonly allowedOrigins: ReadonlyArray<string>
  /** Where people open the console, for links in messages. */
  readonly publicUrl: string | null
  readonly scriptsDir: string | null
  /** CIDRs that plugins may connect to, in addition to public addresses. */
  readonly egressAllow: ReadonlyArray<string>
  readonly drainTimeoutMs: number
  readonly heartbeatUrl: Redacted.Redacted<URL> | null
  /** How traces are exported; null if they are not. */
  readonly tracing: TracingEnvironment | null
  /** The server's options for a cluster; absent outside one. */
  readonly cluster?: ClusterOptions | undefined
  /** The variables that are set but not obeyed, each with its message; absent if there is none. */
  readonly ignored?: ReadonlyMap<string, string>
}

/** The defaults that differ between commands. */
export interface EnvironmentDefaults {
  readonly database: Database
  readonly seedsDir: string | null
  /** Set if the command uses the database, and so may look into it. */
  readonly opensDatabase?: true
  readonly mayBeOpen?: true
}

const TOKEN_FILE = `${PREFIX}API_TOKEN_FILE`

const serveDefaults: EnvironmentDefaults = {
  database: defaultOf("DATABASE_URL", parseDatabase),
  seedsDir: null,
  opensDatabase: true,
}

/**
 * Reads the BLOCKWATCHER_ and OTEL_ variables from the ConfigProvider and reports all invalid values at once. Warns
 * about unknown BLOCKWATCHER_ names, which are usually typos.
 *
 * @param seedsDir a directory that the command names, in place of the variable
 */
export const readEnvironment = Effect.fnUntraced(function* (
  defaults: EnvironmentDefaults = serveDefaults,
  seedsDir?: string,
) {
  const problems: Array<string> = []
  const invalid = new Set<string>()
  const ignored = new Map<string, string>()
  const skipsSecrets = yield* SkipsSecrets
  yield* readLogSettings(problems)

  const read = <A>(name: Name, parse: Variable<A>["parse"], byDefault: A) => {
    const variable = {
      name: PREFIX + name,
      parse,
      byDefault,
      shown: (text: string) => displayed(name, text),
      // Treating an empty token as unset would lock out its clients, or leave the server open to everyone.
      mayNotBeEmpty: !skipsSecrets && (name === "API_TOKEN" || name === "TOKENS_FILE"),
      onInvalid: () => invalid.add(name),
      isShared: name === "API_TOKEN",
    }
    return SECRETS.includes(name) ? readSecret<A>(problems, ignored, variable) : readVariable<A>(problems, variable)
  }

  const withDefault = <A>(name: WithDefault, parse: Variable<A>["parse"]) => read(name, parse, defaultOf(name, parse))

  const directory = (name: Name, byDefault: string | null) =>
    Effect.gen(function* () {
      const path = yield* read<string | null>(name, parseDirectoryName, byDefault)
      if (path === null) return null
      const files = yield* FileSystem.FileSystem
      const info = yield* Effect.option(files.stat(path))
      if (Option.isNone(info) || info.value.type !== "Directory") {
        problems.push(`${PREFIX}${name} is ${JSON.stringify(path)}: expected a directory that exists`)
      }
      return path
    })

  const otherDatabase = defaults.opensDatabase ? yield* otherDatabaseProblem(defaults.database) : null
  if (otherDatabase !== null) problems.push(otherDatabase)
  const environment: Environment = {
    database: yield* read("DATABASE_URL", parseDatabase, defaults.database),
    host: yield* withDefault("HOST", parseHost),
    port: yield* withDefault("PORT", parseInteger(0, 65_535)),
    pluginsDir: yield* directory("PLUGINS_DIR", null),
    pluginsReload: yield* withDefault("PLUGINS_RELOAD", parseBoolean),
    seedsDir: seedsDir ?? (yield* directory("SEEDS_DIR", defaults.seedsDir)),
    journalDepth: yield* withDefault("JOURNAL_DEPTH", parseInteger(1, 1_000_000_000)),
    feedRetention: yield* withDefault("FEED_RETENTION", parseInteger(1, 1_000_000_000)),
    auditRetentionDays: yield* withDefault("AUDIT_RETENTION_DAYS", parseInteger(1, 36_500)),
    apiToken: yield* read<Redacted.Redacted | null>(
      "API_TOKEN",
      skipsSecrets ? () => Result.succeed(null) : parseTokenSetting,
      null,
    ),
    ...(ignored.has(TOKEN_FILE) && { secondTokenFile: yield* Config.String(TOKEN_FILE) }),
    tokensFile: yield* read<string | null>("TOKENS_FILE", parseTokensPath, null),
    mayBeOpen: yield* read("OPEN", parseBoolean, defaults.mayBeOpen ?? false),
    allowedOrigins: yield* read("ALLOWED_ORIGINS", parseOrigins, []),
    publicUrl: yield* read<string | null>("PUBLIC_URL", parsePublicUrl, null),
    scriptsDir: yield* directory("SCRIPTS_DIR", null),
    egressAllow: yield* read<ReadonlyArray<string>>("EGRESS_ALLOW", parseCidrs, []),
    drainTimeoutMs: yield* withDefault("DRAIN_TIMEOUT_MS", parseInteger(0, 3_600_000)),
    heartbeatUrl: yield* read<Redacted.Redacted<URL> | null>("HEARTBEAT_URL", parseSecretUrl, null),
    tracing: yield* readTracing,
  }

  const { apiToken, tokensFile } = environment
  if (tokensFile !== null && !skipsSecrets) {
    const tokens = yield* Effect.result(readTokens(tokensFile))
    if (Result.isFailure(tokens))
      problems.push(`${PREFIX}TOKENS_FILE is ${JSON.stringify(tokensFile)}: ${tokens.failure}`)
  }
  if (environment.allowedOrigins.length > 0 && apiToken === null && tokensFile === null && !skipsSecrets) {
    problems.push(`${PREFIX}ALLOWED_ORIGINS needs a token: set ${PREFIX}API_TOKEN`)
  }

  const { isOn, http, https } = yield* readProxySettings
  for (const proxy of [http, https]) if (isOn && proxy?.url === null) problems.push(unusableProxy(proxy))

  const cluster = yield* readCluster(problems, ignored, invalid.has("DATABASE_URL") ? null : environment.database)
  const names = [...Object.keys(VARIABLES), ...SECRETS.map((name) => `${name}_FILE`)]
  yield* warnOfUnknown([...names.map((name) => PREFIX + name), ...DEVNET_URLS], ignored)
  for (const message of ignored.values()) yield* Effect.logWarning(message)
  if (problems.length > 0) return yield* new EnvironmentRefused({ problems })
  const complete: Environment = { ...environment, ...(cluster && { cluster }), ...(ignored.size > 0 && { ignored }) }
  return complete
})

/** The candidate that a mistyped name most likely meant, or null if none is near. */
const closest = (name: string, candidates: ReadonlyArray<string>): string | null => {
  const [best] = candidates
    .map((candidate) => ({ candidate, edits: editDistance(name, candidate) }))
    .toSorted((a, b) => a.edits - b.edits)
  return best !== undefined && best.edits <= 4 ? best.candidate : null
}

/** Warns of unknown names. Those that seem to concern access or storage go into `ignored`, and so are faults too. */
const warnOfUnknown = Effect.fnUntraced(function* (known: ReadonlyArray<string>, ignored: Map<string, string>) {
  const provider = yield* ConfigProvider.ConfigProvider
  for (const name of yield* namesUnder(provider, [PREFIX.slice(0, -1)])) {
    if (known.includes(name)) continue
    const suggestion = closest(name, known)
    const message = `${name} is set but is not a known variable${suggestion === null ? "" : `; did you mean ${suggestion}?`}`
    if (/TOKEN|CLUSTER|DATABASE/.test(suggestion ?? "")) ignored.set(name, message)
    else yield* Effect.logWarning(message)
  }
})

const namesUnder = (
  provider: ConfigProvider.ConfigProvider,
  path: ReadonlyArray<string>,
): Effect.Effect<ReadonlyArray<string>, ConfigProvider.SourceError> =>
  Effect.gen(function* () {
    const node = yield* provider.load(path)
    if (node === undefined) return []
    const name = path.join("_")
    const own = node.value === undefined || isServiceLink(name, node.value) ? [] : [name]
    const segments = node._tag === "Record" ? [...node.keys] : []
    const below = yield* Effect.forEach(segments, (segment) => namesUnder(provider, [...path, segment]))
    return [...own, ...below.flat()]
  })
