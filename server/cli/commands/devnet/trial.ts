import { join, relative } from "node:path"
import { Effect, FileSystem } from "effect"
import { shellWord } from "../../../../core/base/for-server.ts"
import type { Seed } from "../../../../core/definitions/for-server.ts"
import { Resources } from "../../../../core/index.ts"
import type { Devnet } from "../../../devnet/devnet.ts"
import { untilReserveIsRead } from "../../../devnet/reserve-watch.ts"
import { RESERVE_ADDRESS } from "../../../devnet/reserve.ts"
import { packageRoot } from "../../../package.ts"
import { seedFile, writeNewFiles } from "../../files/new-files.ts"
import { idOf, readSeeds } from "../../runtime/offline.ts"

const SINK = "console"
const ROUTE = { id: "all-to-console", match: {}, sinks: [SINK] }

/** Gives the server each monitor and watch that appears in the directory or changes there. */
const followTrial = Effect.fnUntraced(function* (directory: string) {
  const resources = yield* Resources
  const hashes = new Map<string, string>()
  // Derived monitors name no sinks, so their matches need a route.
  const ensureRoute = Effect.flatMap(resources.routes, (routes) =>
    routes.length === 0 ? Effect.asVoid(resources.putRoute(ROUTE)) : Effect.void,
  )
  const put = ({ kind, input }: Seed): Effect.Effect<unknown, { readonly message: string }> =>
    kind === "monitor"
      ? resources.putMonitor({ sinks: [SINK], ...input })
      : Effect.andThen(resources.putWatch(input), ensureRoute)
  while (true) {
    yield* Effect.sleep("1 second")
    const { all } = yield* readSeeds(directory)
    for (const seed of [...all("monitor"), ...all("watch")]) {
      if (hashes.get(seed.path) === seed.hash) continue
      hashes.set(seed.path, seed.hash)
      yield* Effect.matchEffect(put(seed), {
        onSuccess: () => Effect.logInfo(`devnet: the ${seed.kind} ${idOf(seed)} now runs`),
        onFailure: ({ message }) => Effect.logWarning(`devnet: ${message}`),
      })
    }
  }
})

/**
 * Commands to try on the demo chain. They get temporary seeds, so that they need no variable for the node's URL, and
 * leave no monitors of a chain that is gone in the package's seeds or the user's.
 */
export const makeTrial = Effect.fnUntraced(function* ({ url, chainId, protocol, startedAt }: Devnet) {
  const { gold, vault, feed } = protocol
  const directory = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped({ prefix: "devnet-" })
  const config = { chain_id: chainId, urls: [url], confirmations: 0 }
  yield* writeNewFiles(directory, [
    seedFile("networks/devnet.yaml", [{ definition: { id: "devnet", module: "evm-rpc", config } }]),
    seedFile(`sinks/${SINK}.yaml`, [
      { definition: { id: SINK, module: "log", buffer: "DURABLE", config: { format: "message" } } },
    ]),
    seedFile("routes/all.yaml", [{ definition: ROUTE }]),
  ])
  const example = join(packageRoot, "seeds/monitors/large-transfers.json")
  const nearby = relative(".", example)
  const seeds = `--seeds ${shellWord(directory)}`
  return {
    contracts: [
      `  gold     ${gold}, an upgradeable token with an owner`,
      `  vault    ${vault}`,
      `  feed     ${feed}`,
      `  reserve  ${RESERVE_ADDRESS}, which devnet-theft steals from`,
    ],
    commands: [
      `npx blockwatcher devnet-theft --port ${new URL(url).port}`,
      `npx blockwatcher watch ${gold} ${seeds}`,
      `npx blockwatcher add ${gold} --preset large-mint --set amount=1e6 ${seeds}`,
      `npx blockwatcher backtest ${shellWord(nearby.startsWith("..") ? example : nearby)} --last 2d ${seeds}`,
    ],
    /** Completes when a theft would raise the alarm, or at once if the seeds do not watch the reserve. */
    untilReady: untilReserveIsRead(startedAt),
    follow: followTrial(directory),
  }
})

export type Trial = Effect.Success<ReturnType<typeof makeTrial>>
