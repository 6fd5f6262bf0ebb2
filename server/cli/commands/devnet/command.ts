import { join } from "node:path"
import { Config, ConfigProvider, Effect, Layer, Option, Predicate, type Scope } from "effect"
import { Command, Flag } from "effect/cli"
import type { NetworkInput } from "../../../../core/definitions/for-server.ts"
import type { Match, SinkEvent } from "../../../../core/model/for-server.ts"
import { QuietRollbacks } from "../../../../core/runtime/network/for-server.ts"
import { LogSinkWriter } from "../../../../plugins/sinks/log/writer.ts"
import { earlyBuildLayer } from "../../../console/build.ts"
import { USUAL_PORT } from "../../../devnet/address.ts"
import type { DevnetError } from "../../../devnet/error.ts"
import type { SimulatedOptions } from "../../../devnet/simulated/devnet.ts"
import { type Environment, type EnvironmentDefaults, readEnvironment } from "../../../environment.ts"
import { DEVNET_URLS } from "../../../environment/values.ts"
import { ReorgSchedule } from "../../../http/graphiql-countdown.ts"
import { originOf } from "../../../http/origin.ts"
import { printText } from "../../../logging/layer.ts"
import { packageRoot } from "../../../package.ts"
import { CommandFailed } from "../../client/command-failed.ts"
import { colour } from "../../terminal/colours.ts"
import { seedsOfDotEnv, unloadSettings } from "../../process/dot-env.ts"
import { withHelp } from "../../terminal/help.ts"
import { serveCommand } from "../../terminal/hints.ts"
import type { Demo } from "../serve/run.ts"
import { untilSignal } from "../../process/run-main.ts"
import { loadServer } from "../serve/command.ts"

/** The demo's defaults. Each run has a new chain, which makes earlier data useless, so the database is in memory. */
const defaultsWith = (seeds: string): EnvironmentDefaults => ({
  database: { kind: "memory" },
  seedsDir: join(packageRoot, seeds),
  opensDatabase: true,
  mayBeOpen: true,
})

/**
 * Lets the demo's messages link to its own console, unless the port is 0, which is resolved only after the engine is
 * built.
 */
const withLinks = (environment: Environment): Environment => {
  const { publicUrl, host, port } = environment
  return publicUrl !== null || port === 0 ? environment : { ...environment, publicUrl: originOf(host, port) }
}

/**
 * Ignores the settings of a `.env` whose seeds read other nodes, as that of `init`, which is for `serve`. With them,
 * the demo would take the server's port, send its heartbeat, and run what its database holds, even if it is given seeds
 * of its own.
 */
const withoutServersDotEnv = ConfigProvider.layer(
  Effect.gen(function* () {
    const current = yield* ConfigProvider.ConfigProvider
    const directory = seedsOfDotEnv(".")
    if (!directory) return current
    const { readSeeds } = yield* Effect.promise(() => import("../../runtime/offline.ts"))
    const networks = (yield* readSeeds(directory)).all("network").map(({ input }) => input)
    if (networks.length === 0 || JSON.stringify(networks).includes(`env:${DEVNET_URLS[0]}`)) return current
    yield* Effect.logInfo(
      `the demo ignores the settings in .env, because no network in ${directory} reads env:${DEVNET_URLS[0]}; to run those seeds, use ${serveCommand(directory, directory)}`,
    )
    unloadSettings()
    return ConfigProvider.fromEnv({ preserveEmptyStrings: true })
  }),
)

/** The flags. `printFirstLine` must know them too, because it runs before they are parsed. */
const flags = {
  simulated: Flag.Boolean("simulated").pipe(
    Flag.withDescription("Uses an in-memory chain and three unreliable nodes instead of a real node."),
    Flag.withDefault(false),
  ),
  faults: Flag.Literals("faults", ["none", "some", "all"]).pipe(
    Flag.withDescription(
      "With --simulated: how the nodes misbehave. some (default) means detectable faults at up to two nodes, and all means any fault " +
        "at any node.",
    ),
    Flag.optional,
  ),
  seed: Flag.Int("seed").pipe(
    Flag.withDescription("With --simulated: the random seed for the faults. By default one is chosen and logged."),
    Flag.optional,
  ),
  chainPort: Flag.Int("chain-port").pipe(
    Flag.withDescription(
      `The port of the chain's node; 0 picks a free one. By default it is ${USUAL_PORT}, or a free one if that is in use.`,
    ),
    Flag.optional,
  ),
}

/**
 * Loads the demo's ledger, or returns null if the user has chosen the seeds or a database. The ledger would leave its
 * table, monitor and sink in that database, where `serve` would report that their action is missing.
 */
const loadLedger = Effect.fnUntraced(function* ({ seedsDir, database }: Environment) {
  if (seedsDir !== join(packageRoot, "seeds") || database.kind !== "memory") return null
  const { idOf, readSeeds } = yield* Effect.promise(() => import("../../runtime/offline.ts"))
  const network = (yield* readSeeds(seedsDir)).all("network").find((seed) => idOf(seed) === "devnet")
  if (network === undefined) return null
  const { ledgerOn } = yield* Effect.promise(() => import("../../../devnet/ledger.ts"))
  // The runtime validates the definition.
  return ledgerOn(network.input as NetworkInput)
})

const startReal = Effect.fnUntraced(function* (hasLedger: boolean, chainPort: number | undefined) {
  const { REORG_PERIOD, startDevnetThatReorganises } = yield* Effect.promise(() => import("../../../devnet/devnet.ts"))
  const { makeTrial } = yield* Effect.promise(() => import("./trial.ts"))
  const chain = yield* startDevnetThatReorganises(REORG_PERIOD, chainPort)
  return {
    urls: [chain.url],
    token: chain.token,
    lastOfPast: chain.lastOfPast,
    trial: yield* makeTrial(chain),
    ...(hasLedger && { startDeposits: chain.startDeposits }),
  } satisfies Demo
})

const startSimulated = Effect.fnUntraced(function* (
  options: SimulatedOptions,
): Effect.fn.Return<Demo, DevnetError, Scope.Scope> {
  const { startSimulatedDevnet } = yield* Effect.promise(() => import("../../../devnet/simulated/devnet.ts"))
  const running = yield* startSimulatedDevnet(options)
  yield* Effect.logInfo(`devnet: simulated nodes, --faults ${options.faults} --seed ${options.seed}`)
  return running
})

const WIDTH = 80
const ID_LENGTH = 6

/** One line of at most 80 characters for each match or retraction in a sink event. */
export const shortLines = (event: SinkEvent): string => {
  if (event.type === "retracted") return `RETRACTED ${event.match_id.slice(0, ID_LENGTH)}`
  return (event.type === "digest" ? event.matches : [event]).map(lineOf).join("\n")
}

const lineOf = ({ id, monitor, event, alert }: Match): string => {
  const { block, args } = event
  const number = Predicate.hasProperty(block, "number") ? [`#${String(block.number)}`] : []
  const status = alert === undefined ? [] : [alert.status.toUpperCase()]
  const fields = Object.entries(Predicate.isObject(args) ? args : event).flatMap(([name, value]) =>
    typeof value === "object" ? [] : [`${name}=${String(value).replace(/^(0x[\da-f]{4})[\da-f]{36,}$/i, "$1…")}`],
  )
  // Text from the chain must not control the terminal.
  const line = [id.slice(0, ID_LENGTH), ...number, monitor.padEnd(15), ...status, ...fields]
    .join(" ")
    .replaceAll(/\p{C}/gu, "?")
  return line.length > WIDTH ? `${line.slice(0, WIDTH - 1)}…` : line
}

/** Matches the link to the console in a message, which would double the length of each line. */
const CONSOLE_LINK = / \S+\/#\/matches\/\w+$/gm

/** Lets a critical message stand out from the demo's traffic. */
const highlighted = (line: string): string => {
  if (line.startsWith("[critical]")) return `\n${colour.heading(colour.bad(line))}\n`
  return line.startsWith("[info]") ? colour.faint(line) : line
}

/** Log sinks print messages without the console's link and JSON as short lines, unless the user chose a log format. */
const shortOutput = Layer.effect(
  LogSinkWriter,
  Effect.gen(function* () {
    const inFull = yield* LogSinkWriter
    const format = yield* Config.String("BLOCKWATCHER_LOG_FORMAT").pipe(Config.withDefault(""))
    const short: typeof inFull = (level, line) => {
      if (level === "Debug") return inFull(level, line)
      return printText(
        line.startsWith("{")
          ? shortLines(JSON.parse(line) as SinkEvent)
          : highlighted(line.replaceAll(CONSOLE_LINK, "")),
      )
    }
    return format === "" ? short : inFull
  }),
)

export const devnet = Command.make("devnet", flags, ({ simulated, faults, seed, chainPort: chosenPort }) =>
  Effect.gen(function* () {
    if (!simulated && (Option.isSome(faults) || Option.isSome(seed)))
      return yield* new CommandFailed({ reason: "--faults and --seed go with --simulated" })
    const chainPort = Option.getOrUndefined(chosenPort)
    if (chainPort !== undefined && (chainPort < 0 || chainPort > 65_535))
      return yield* new CommandFailed({ reason: "--chain-port must be from 0 to 65535" })
    const environment = withLinks(
      yield* readEnvironment(defaultsWith(simulated ? "server/devnet/simulated/seeds" : "seeds")),
    )
    const earlyBuild = yield* Layer.build(earlyBuildLayer(packageRoot))
    const { engineLayer, runtimeOptions, runServer } = yield* loadServer
    const ledger = simulated ? null : yield* loadLedger(environment)
    const node = yield* simulated
      ? startSimulated({
          faults: Option.getOrElse(faults, () => "some" as const),
          seed: Option.getOrElse(seed, () => Math.floor(Math.random() * 1_000_000)),
          chainPort,
        })
      : startReal(ledger !== null, chainPort)
    const urlVariables = ConfigProvider.fromUnknown(
      Object.fromEntries(node.urls.map((url, i) => [DEVNET_URLS[i]!, url])),
    )
    const engine = engineLayer(environment, { ...runtimeOptions(environment), ...ledger })
    return yield* runServer(environment, engine, node).pipe(
      Effect.provide(ConfigProvider.layerAdd(urlVariables, { asPrimary: true })),
      Effect.provide(earlyBuild),
    )
  }).pipe(
    Effect.scoped,
    Effect.provideService(ReorgSchedule, { dueAt: 0 }),
    Effect.provideService(QuietRollbacks, true),
    Effect.provide(shortOutput),
    Effect.provide(withoutServersDotEnv),
    untilSignal,
  ),
).pipe(
  withHelp({
    summary: "Runs the demo: a local chain, a watch, monitors, an action and the server.",
    examples: ["devnet"],
  }),
)
