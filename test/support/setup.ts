/* For the tests of `init` and `add`. */
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { Effect } from "effect"
import { startAnvil } from "../../server/devnet/anvil.ts"
import { CYCLE, deployProtocol } from "../../server/devnet/protocol.ts"
import { makeWallet } from "../../server/devnet/wallet.ts"
import { BIN, launchNode } from "./process.ts"

/** With port 0, no command looks for a server. */
export const ENV = { BLOCKWATCHER_PORT: "0", NO_COLOR: "1" }

/** Runs a command to its end, without a terminal. */
export const run = Effect.fnUntraced(function* (cwd: string, ...args: ReadonlyArray<string>) {
  const { ended, output } = yield* launchNode([BIN, ...args], { cwd, env: ENV })
  return { code: yield* ended, text: output.stdout + output.stderr }
}, Effect.scoped)

/** The text of every file below a folder, by its path. */
export const contentOf = (folder: string): Record<string, string> =>
  Object.fromEntries(
    readdirSync(folder, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => [join(parentPath, name), readFileSync(join(parentPath, name), "utf8")]),
  )

/** A node with the demo's protocol, after one cycle of its events in two days. It changes only through `act`. */
export const startProtocolChain = Effect.gen(function* () {
  const { url } = yield* startAnvil({ port: 0, args: ["--no-mining"] })
  const wallet = makeWallet(url)
  const [first, second] = yield* wallet.accounts
  const mine = wallet.attempt(async (client) => {
    await client.request<any>({ method: "evm_increaseTime", params: [7200] })
    await client.request<any>({ method: "evm_mine", params: [] })
  })
  const deployed = yield* deployProtocol(wallet, first!, second!)
  const act = (step: number) => Effect.andThen(deployed.act(step), mine)
  yield* mine
  for (let step = 0; step < CYCLE; step++) yield* act(step)
  return { url, protocol: deployed.protocol, act }
})
