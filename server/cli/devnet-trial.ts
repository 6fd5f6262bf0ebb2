import { join, relative } from "node:path"
import { Effect, FileSystem } from "effect"
import { shellWord } from "../../core/base/text.ts"
import type { Seed } from "../../core/definitions/seeds/read.ts"
import { Resources } from "../../core/index.ts"
import type { Protocol } from "../devnet/protocol.ts"
import { RESERVE_ADDRESS } from "../devnet/reserve.ts"
import { packageRoot } from "../package.ts"
import { seedFile, writeNewFiles } from "./new-files.ts"
import { idOf, readSeeds } from "./offline.ts"

const SINK = "console"

/** Gives the server each monitor and watch that appears in the directory or changes there. */
const followTrial = Effect.fnUntraced(function* (directory: string) {
  const resources = yield* Resources
  const hashes = new Map<string, string>()
  const put = ({ kind, input }: Seed): Effect.Effect<unknown, { readonly message: string }> =>
    kind === "monitor"
      ? resources.putMonitor({ sinks: [SINK], ...input })
      : Effect.andThen(
          resources.putWatch(input),
          resources.putRoute({ id: input["id"], match: { watches: [input["id"]] }, sinks: [SINK] }),
        )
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
export const makeTrial = Effect.fnUntraced(function* (url: string, chainId: number, { gold, vault, feed }: Protocol) {
  const directory = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped({ prefix: "devnet-" })
  const config = { chain_id: chainId, urls: [url], confirmations: 0 }
  yield* writeNewFiles(directory, [
    seedFile("networks/devnet.yaml", [{ definition: { id: "devnet", module: "evm-rpc", config } }]),
    seedFile(`sinks/${SINK}.yaml`, [
      { definition: { id: SINK, module: "log", buffer: "DURABLE", config: { format: "message" } } },
    ]),
    seedFile("routes/all.yaml", [{ definition: { id: "all", match: {}, sinks: [SINK] } }]),
  ])
  const example = join(packageRoot, "seeds/monitors/large-transfers.json")
  const nearby = relative(".", example)
  const seeds = `--seeds ${shellWord(directory)}`
  return {
    contracts: [
      `  gold     owned, upgradeable token ${gold}`,
      `  vault    ${vault}`,
      `  feed     ${feed}`,
      `  reserve  ${RESERVE_ADDRESS}, which the theft robs`,
    ],
    commands: [
      `npx blockwatcher add ${gold} ${seeds}`,
      `npx blockwatcher backtest ${shellWord(nearby.startsWith("..") ? example : nearby)} --last 2d ${seeds}`,
      `npx blockwatcher add ${RESERVE_ADDRESS} --yes ${seeds}`,
      `npx blockwatcher devnet-theft --port ${new URL(url).port}`,
    ],
    follow: followTrial(directory),
  }
})

export type Trial = Effect.Success<ReturnType<typeof makeTrial>>
