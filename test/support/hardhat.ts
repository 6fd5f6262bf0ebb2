import { mkdirSync, symlinkSync } from "node:fs"
import { request } from "node:http"
import { join } from "node:path"
import { Effect } from "effect"
import { createTestClient, http, publicActions, walletActions } from "viem"
import { foundry } from "viem/chains"
import { freePort } from "./free-port.ts"
import { listen } from "./listen.ts"
import { launchProgram, temporaryFolder, writeFiles } from "./process.ts"
import { programPath } from "./programs.ts"
import { StandardContracts } from "./standard-contracts.ts"
import { PATIENCE_MS } from "./wait.ts"

/** The rules before and after EIP-7708, from which on each payment of ETH logs a `Transfer`. */
export type Hardfork = "osaka" | "amsterdam"

/** The last block of another node's chain, which ran under the `osaka` rules. */
interface Parent {
  readonly url: string
  readonly blockNumber: number
}

/** Under `amsterdam`, storing a Safe's code takes more gas than Hardhat's usual cap for a transaction, so that is off. */
const GAS = 50_000_000n

const configOf = (hardfork: Hardfork, parent: Parent | undefined) => ({
  networks: {
    node: { type: "edr-simulated", hardfork, transactionGasCap: false, ...(parent && { forking: parent }) },
  },
  // A node that continues a chain runs calls at the older blocks under the rules that this history names.
  ...(parent && {
    chainDescriptors: { [foundry.id]: { name: "Hardhat", hardforkHistory: { osaka: { blockNumber: 0 } } } },
  }),
})

/**
 * Starts a real Hardhat 3 node on loopback, in an empty project, and returns its URL. It has the same accounts as anvil.
 * It calls no other host, because it has nothing to compile and its telemetry is off.
 */
const startNode = Effect.fnUntraced(function* (hardfork: Hardfork, parent?: Parent) {
  const installed = programPath("hardhat")
  const cwd = yield* temporaryFolder
  yield* writeFiles(cwd, {
    "package.json": { type: "module" },
    "hardhat.config.js": `export default ${JSON.stringify(configOf(hardfork, parent))}`,
  })
  // Hardhat refuses to run in a project that does not have it installed.
  mkdirSync(join(cwd, "node_modules"))
  symlinkSync(installed, join(cwd, "node_modules/hardhat"))

  const port = yield* Effect.promise(freePort)
  const { output, waitUntil } = yield* launchProgram(
    [process.execPath, join(installed, "dist/src/cli.js"), "node", "--hostname", "127.0.0.1", "--port", `${port}`],
    { cwd, env: { HOME: cwd, HARDHAT_DISABLE_TELEMETRY: "true" } },
  )
  yield* waitUntil("Hardhat listens", () => output.stdout.includes("Started HTTP"))
  return `http://127.0.0.1:${port}`
})

/**
 * Starts a chain on Hardhat 3, which begins under these rules.
 *
 * One Hardhat node cannot change its rules. So `upgrade` starts a second node that continues the chain of the first
 * under the `amsterdam` rules, and points `url` at it. The older blocks keep their hashes, logs and state.
 */
export const startHardhat = Effect.fnUntraced(function* (hardfork: Hardfork) {
  let nodeUrl = yield* startNode(hardfork)
  const url = yield* listen((incoming, response) => {
    const outgoing = request(nodeUrl, { method: "POST", headers: incoming.headers, agent: false }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
    )
    incoming.pipe(outgoing).on("error", () => response.destroy())
  })
  const transport = http(url, { retryCount: 0, timeout: PATIENCE_MS })
  const client = createTestClient({ mode: "hardhat", chain: foundry, transport, cacheTime: 0 })
    .extend(publicActions)
    .extend(walletActions)
  const head = Effect.promise(async () => Number(await client.getBlockNumber()))

  return {
    url,
    client,
    head,
    contracts: new StandardContracts({ client }, GAS),
    /** Puts the `amsterdam` rules in force from the next block on. */
    upgrade: Effect.gen(function* () {
      nodeUrl = yield* startNode("amsterdam", { url: nodeUrl, blockNumber: yield* head })
    }),
    /** Runs an effect, and then replaces the blocks that it has mined with a longer branch of empty ones. */
    orphan: Effect.fnUntraced(function* <E, R>(mineBlocks: Effect.Effect<unknown, E, R>) {
      const first = yield* head
      const id = yield* Effect.promise(() => client.snapshot())
      yield* mineBlocks
      const depth = (yield* head) - first
      yield* Effect.promise(async () => {
        await client.revert({ id })
        await client.mine({ blocks: depth + 1 })
      })
    }),
  }
})

export type Hardhat = Effect.Success<ReturnType<typeof startHardhat>>
