import { Deferred, Effect, Fiber, Layer, Redacted } from "effect"
import { longestStopMs, makeShutdown, shellWord, Shutdown } from "../../../../core/base/for-server.ts"
import { makeTrouble } from "../../../../core/plugin/for-server.ts"
import { shownAddress } from "../../../../core/storage/for-server.ts"
import { keepLocalToken, prepareTokensFolder } from "../../../access/local-token.ts"
import { acceptingTokenIn } from "../../../access/tokens.ts"
import { newToken } from "../../../access/tokens-file.ts"
import type { Environment } from "../../../environment.ts"
import { EnvironmentRefused } from "../../../environment/refused.ts"
import { tokenPath } from "../../../environment/token-file.ts"
import type { Database } from "../../../environment/values.ts"
import { GRAPHQL_PATH } from "../../../graphql/yoga.ts"
import { GraphqlServer } from "../../../http.ts"
import { isLoopback } from "../../../http/guard.ts"
import { originOf } from "../../../http/origin.ts"
import { printText } from "../../../logging/layer.ts"
import { followSeeds } from "../../../seeds.ts"
import { seedStatusLayer } from "../../../seeds/status.ts"
import type { TracingEnvironment } from "../../../tracing/environment.ts"
import { ignoredDatabaseOfDotEnv, unreadDotEnv } from "../../process/dot-env.ts"
import { survivePluginErrors } from "../../process/uncaught.ts"
import type { Engine } from "../../runtime/engine.ts"
import { prepareRewinds } from "../devnet/old-chain.ts"
import { keepStatusLine } from "../devnet/status-line.ts"
import type { Trial } from "../devnet/trial.ts"

/** The share of the drain timeout that in-flight requests get at shutdown. */
const REQUEST_SHARE = 0.25

/** Ends the process after a time. It uses a plain timer, so that the exit does not depend on the Effect runtime. */
const forceExit = (afterMs: number): void =>
  void setTimeout(() => {
    console.error(`blockwatcher did not finish within ${afterMs} ms; forcing an exit`)
    process.exit(1)
  }, afterMs).unref()

/** Starts the countdown of the stop when the server is interrupted, and ends the process if the server overruns it. */
const stoppingWithin = (drainTimeoutMs: number) =>
  Effect.fnUntraced(function* <A, E, R>(server: Effect.Effect<A, E, R>) {
    const shutdown = yield* makeShutdown(drainTimeoutMs)
    // Forked, so that the countdown also starts while the server is in an uninterruptible write.
    const fiber = yield* Effect.forkScoped(Effect.provideService(server, Shutdown, shutdown))
    return yield* Effect.onInterrupt(Fiber.join(fiber), () =>
      Effect.gen(function* () {
        forceExit(longestStopMs(drainTimeoutMs))
        yield* shutdown.begin
        yield* Effect.logInfo("shutting down: finishing what is in flight (signal again to exit immediately)")
        yield* Fiber.interrupt(fiber)
        // Reports a defect in a finalizer.
        yield* Fiber.join(fiber)
      }),
    )
  }, Effect.scoped)

const makesToken = ({ apiToken, tokensFile, mayBeOpen, host }: Environment): boolean =>
  apiToken === null && tokensFile === null && !mayBeOpen && isLoopback(host)

/** Fails if a server has no token only because `.env` was not read, has none beyond loopback, or cannot keep its own. */
const checkAccess = Effect.fnUntraced(function* (environment: Environment) {
  const { apiToken, tokensFile, mayBeOpen, host } = environment
  if (apiToken !== null || tokensFile !== null) return
  const unread = unreadDotEnv()
  if (unread !== null) {
    const problem = `${unread}. It may hold the API token. Correct the file or its permissions, or remove it`
    return yield* new EnvironmentRefused({ problems: [problem] })
  }
  if (!isLoopback(host)) {
    const problem = `BLOCKWATCHER_HOST is ${JSON.stringify(host)}, where the server needs a token of yours${mayBeOpen ? ", even with BLOCKWATCHER_OPEN or in the demo" : ""}: set BLOCKWATCHER_API_TOKEN, for example to the output of \`openssl rand -hex 32\`, or listen on 127.0.0.1`
    return yield* new EnvironmentRefused({ problems: [problem] })
  }
  if (makesToken(environment)) yield* prepareTokensFolder
})

/** Shows ignored settings as faults. */
const reportIgnored = Effect.fnUntraced(function* (environment: Environment) {
  const ignored = new Map(environment.ignored)
  const ofDatabase = ignoredDatabaseOfDotEnv()
  if (ofDatabase !== null) yield* Effect.logWarning(ofDatabase)
  const ofDotEnv = [unreadDotEnv(), ofDatabase].filter((message) => message !== null)
  if (ofDotEnv.length > 0) ignored.set(".env", ofDotEnv.join("; "))
  for (const [setting, message] of ignored) (yield* makeTrouble({ setting }))("setting_ignored", message)
})

/** The database's location, without credentials. */
const locationOf = (database: Database): string => {
  if (database.kind === "memory") return "in memory, lost on exit"
  return database.kind === "sqlite" ? database.path : shownAddress(Redacted.value(database.url))
}

/** Shell code that expands to the token, so that the token itself is not printed. */
const tokenInShell = (setting: Redacted.Redacted | null): string =>
  setting === null || tokenPath(setting) === null
    ? "$BLOCKWATCHER_API_TOKEN"
    : `$(tr -cd '[:graph:]' < "\${BLOCKWATCHER_API_TOKEN_FILE:-\${BLOCKWATCHER_API_TOKEN#file:}}")`

/** The chain of the `devnet` command. */
export interface Demo {
  readonly urls: ReadonlyArray<string>
  readonly token: string
  /** The last block of the chain's made-up past. */
  readonly lastOfPast: number
  readonly trial?: Trial
  /** Starts the deposits that the demo's action credits. It is missing if the demo runs no action. */
  readonly startDeposits?: Effect.Effect<void>
}

/** The token that the server has made, and the file that holds it. */
interface LocalToken {
  readonly token: Redacted.Redacted
  readonly file: string
}

/** Where the console is, and how to sign in. Only a terminal gets the token, because others may read a log. */
const consoleLines = (consoleUrl: string, local: LocalToken | undefined): ReadonlyArray<string> => {
  const line = `  blockwatcher is up, and its console is at ${consoleUrl}`
  if (local === undefined) return [line]
  return process.stdout.isTTY
    ? [`${line}#token=${Redacted.value(local.token)}`, "  That link signs in to the console and GraphiQL."]
    : [line, `  To sign in, enter the token that is in ${local.file}`]
}

/** The text printed once the server is up. */
export const banner = (input: {
  readonly url: string
  readonly consoleUrl: string
  readonly environment: Environment
  readonly local?: LocalToken | undefined
  readonly devnet?: Demo | undefined
}): string => {
  const { url, consoleUrl, environment, local, devnet } = input
  const { apiToken, tokensFile, tracing } = environment
  const access = [
    ...(local === undefined ? [] : ["a new token at each start; set BLOCKWATCHER_API_TOKEN for one that lasts"]),
    ...(apiToken === null ? [] : ["BLOCKWATCHER_API_TOKEN"]),
    ...(tokensFile === null ? [] : [`the tokens in ${tokensFile}`]),
  ]
  const inShell = local === undefined ? tokenInShell(apiToken) : `$(cat ${shellWord(local.file)})`
  const lines = [
    "",
    ...consoleLines(consoleUrl, local),
    "",
    `  For GraphiQL, open ${url} in a browser.`,
    "  From a script:",
    `    curl ${url} -H 'content-type: application/json' \\`,
    ...(access.length === 0 ? [] : [`      -H "authorization: Bearer ${inShell}" \\`]),
    `      -d '{"query":"{ networks { id state } }"}'`,
    "",
    `  data     ${locationOf(environment.database)}`,
    `  seeds    ${environment.seedsDir ?? "none (BLOCKWATCHER_SEEDS_DIR)"}`,
    ...(devnet === undefined ? [] : [`  devnet   ${devnet.urls.join(", ")}`, `  token    contract ${devnet.token}`]),
    ...(devnet?.trial?.contracts ?? []),
    ...(devnet?.startDeposits === undefined
      ? []
      : ['  action   "credit" adds deposits to a ledger; see Actions in the console']),
    environment.publicUrl === null
      ? "  links    set BLOCKWATCHER_PUBLIC_URL to link messages to the console"
      : `  links    messages link to ${environment.publicUrl}/`,
    ...(tracing === null ? [] : [`  traces   ${tracing.endpoint.origin}${tracing.endpoint.pathname}`]),
    access.length === 0
      ? "  access   open: every user of this machine is an admin"
      : `  access   by ${access.join(" and ")}`,
    "  to stop  Ctrl-C",
    "",
    ...(devnet?.trial === undefined
      ? []
      : ["  Try in another terminal:", ...devnet.trial.commands.map((command) => `    ${command}`), ""]),
  ]
  return lines.join("\n")
}

/** Keeps the token that the server has made, and returns it with the server's URLs. */
const publish = Effect.fnUntraced(function* (token: Redacted.Redacted | null) {
  const { address, url, consoleUrl } = yield* GraphqlServer
  if (token === null) return { url, consoleUrl }
  // A name such as localhost could lead the token to the other address of loopback, where somebody else may listen.
  const origin = originOf(address.host, address.port)
  const local = { token, file: yield* keepLocalToken(origin, token) }
  return { url: origin + GRAPHQL_PATH, consoleUrl: `${origin}/`, local }
})

/**
 * Runs the engine, the seed files and the control plane until interrupted, then drains. Networks start only after the
 * server listens and the seeds are applied, so a failed start changes nothing. Forces an exit if the drain times out.
 *
 * @param makeEngine builds the engine, whose networks wait for `startAfter`
 */
export const runServer = <E>(
  environment: Environment,
  makeEngine: (startAfter: Effect.Effect<void>) => Layer.Layer<Engine, E>,
  devnet?: Demo,
) =>
  Effect.flatMap(Deferred.make<void>(), (ready) => {
    const madeToken = makesToken(environment) ? Redacted.make(newToken()) : null
    return Effect.gen(function* () {
      const published = yield* publish(madeToken)
      if (environment.seedsDir !== null) yield* followSeeds(environment.seedsDir)
      const leaveOldChain = devnet === undefined ? Effect.void : yield* prepareRewinds(devnet.lastOfPast)
      yield* Deferred.succeed(ready, undefined)
      yield* leaveOldChain
      // The demo's banner offers a theft, which must not come before the watch can see it.
      if (devnet?.trial !== undefined) yield* devnet.trial.untilReady
      if (devnet?.startDeposits !== undefined) yield* devnet.startDeposits
      yield* printText(banner({ ...published, environment, devnet }))
      if (devnet !== undefined) yield* Effect.forkScoped(keepStatusLine(published.consoleUrl))
      return yield* devnet?.trial?.follow ?? Effect.never
    }).pipe(
      Effect.scoped,
      Effect.provide(
        GraphqlServer.layer({
          host: environment.host,
          port: environment.port,
          token: madeToken ?? environment.apiToken,
          open: environment.mayBeOpen,
          tokensFile: environment.tokensFile,
          authenticate: environment.secondTokenFile ? acceptingTokenIn(environment.secondTokenFile) : undefined,
          allowedOrigins: environment.allowedOrigins,
          closeTimeoutMs: environment.drainTimeoutMs * REQUEST_SHARE,
        }).pipe(
          Layer.provideMerge(seedStatusLayer),
          Layer.provideMerge(makeEngine(Deferred.await(ready))),
          Layer.provide(
            environment.pluginsDir === null
              ? Layer.empty
              : Layer.effectDiscard(survivePluginErrors(environment.pluginsDir)),
          ),
          Layer.provide(Layer.effectDiscard(reportIgnored(environment))),
          // Before the engine, so that a refused start does not upgrade the database.
          Layer.provide(Layer.effectDiscard(checkAccess(environment))),
          // Closed last, so that the drain is traced too.
          Layer.provide(environment.tracing === null ? Layer.empty : loadTracing(environment.tracing)),
        ),
      ),
      stoppingWithin(environment.drainTimeoutMs),
    )
  })

/** The layer that exports traces. It is loaded lazily, so that a server without tracing starts faster. */
const loadTracing = (environment: TracingEnvironment) =>
  Layer.unwrap(
    Effect.map(
      Effect.promise(() => import("../../../tracing/layer.ts")),
      ({ tracingLayer }) => tracingLayer(environment),
    ),
  )
