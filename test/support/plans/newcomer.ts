/* The README's path in virtual time. It changes the working directory, so it needs a process of its own. */
import { globSync, readFileSync, writeFileSync } from "node:fs"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { ConfigProvider, Console, Context, Effect, Layer, Logger } from "effect"
import { Command } from "effect/cli"
import { parseDocument } from "yaml"
import { Seeds } from "../../../core/index.ts"
import { LogSinkWriter } from "../../../plugins/sinks/log/writer.ts"
import { add } from "../../../server/cli/commands/add/command.ts"
import { init } from "../../../server/cli/commands/init/command.ts"
import { watch } from "../../../server/cli/commands/watch/command.ts"
import { engineLayer } from "../../../server/cli/runtime/engine.ts"
import { offlineEnvironment } from "../../../server/cli/runtime/offline.ts"
import { readSeeds } from "../../../server/seeds.ts"
import { type Plan, type PlanName, startProvider } from "../plans.ts"
import { temporaryFolder } from "../process.ts"
import { type ChainName, type Deployment, PACES } from "./deployment.ts"
import { PacedChain } from "./paced-chain.ts"
import type { VirtualTime } from "./virtual-time.ts"

const LATENCY_MS = 60
const SEEDS = "my-seeds"

/** Starts a provider before a chain, for the scope. */
export const provide = (time: Pick<VirtualTime, "now" | "delayRequest">, plan: PlanName | Plan, chain: PacedChain) =>
  Effect.acquireRelease(
    Effect.promise(() => startProvider(plan, chain.serve, time.now, () => time.delayRequest(LATENCY_MS))),
    ({ stop }) => Effect.promise(stop),
  )

/** A chain of that pace behind a provider. */
export const startNode = Effect.fnUntraced(function* (
  time: Pick<VirtualTime, "now" | "delayRequest">,
  plan: PlanName | Plan,
  name: ChainName,
  deployment: Deployment,
) {
  const chain = new PacedChain(PACES[name], deployment, time.now)
  const { url, meter } = yield* provide(time, plan, chain)
  return { chain, url, meter }
})

const withEnv = (variables: Readonly<Record<string, string>>) =>
  Effect.provide([
    NodeServices.layer,
    ConfigProvider.layer(ConfigProvider.fromEnvRecord({ BLOCKWATCHER_PORT: "0", ...variables })),
  ])

/** Sets keys of the network that `init` has written. An undefined value removes its key. */
export const configureNetwork = (config: Readonly<Record<string, unknown>>): void => {
  const [network] = globSync(`${SEEDS}/networks/*`) as [string]
  const seed = parseDocument(readFileSync(network, "utf8"))
  for (const [key, value] of Object.entries(config))
    if (value === undefined) seed.deleteIn(["config", key])
    else seed.setIn(["config", key], value)
  writeFileSync(network, String(seed))
}

/** Runs `init --for alerts`, and these calls of `watch` and `add` with `--yes`, in a new working directory. Returns what they print. */
export const setUp = Effect.fnUntraced(function* (url: string, calls: ReadonlyArray<ReadonlyArray<string>>) {
  process.chdir(yield* temporaryFolder)
  const printed: Array<string> = []
  const print = (...parts: ReadonlyArray<unknown>) => void printed.push(parts.join(" "))
  yield* Effect.gen(function* () {
    yield* Command.runWith(init, { version: "" })(["--rpc-url", "env:RPC_URL", "--for", "alerts", "--yes"])
    // The chain has a public id, so its network must say whether to look up ABIs.
    configureNetwork({ abi_services: false })
    const commands = Command.make("blockwatcher").pipe(Command.withSubcommands([watch, add]))
    for (const call of calls) yield* Command.runWith(commands, { version: "" })([...call, "--yes", "--seeds", SEEDS])
  }).pipe(withEnv({ RPC_URL: url }), Effect.provideService(Console.Console, { ...console, log: print, error: print }))
  return printed.join("\n")
})

/** Runs the server's engine on the seeds of `setUp`. `messages` grows by what its sink gets, and `log` by the rest. */
export const serve = Effect.fnUntraced(function* (time: VirtualTime, url: string) {
  const messages: Array<{ readonly at: number; readonly line: string }> = []
  const log: Array<string> = []
  const engine = yield* Effect.gen(function* () {
    const built = yield* Layer.build(engineLayer(yield* offlineEnvironment)(Effect.void))
    yield* Context.get(built, Seeds).apply(yield* Effect.provideContext(readSeeds(SEEDS), built))
    return built
  }).pipe(
    withEnv({ RPC_URL: url }),
    Effect.provideService(LogSinkWriter, (_, line) => Effect.sync(() => void messages.push({ at: time.now(), line }))),
    Effect.provideService(
      Logger.CurrentLoggers,
      new Set([Logger.make(({ message }) => log.push(`${new Date(time.now()).toISOString()} ${String(message)}`))]),
    ),
  )
  return { messages, log, engine }
})
