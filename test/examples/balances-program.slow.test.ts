import { it } from "@effect/vitest"
import { Effect } from "effect"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { transfer } from "../../server/devnet/simulated/transfer.ts"
import { launchNode, temporaryFolder } from "../support/process.ts"
import { examplePath } from "../support/user-files.ts"

const MAIN = examplePath("balances/main.ts")

it.live("the program continues where it was killed, and takes back what a reorg has dropped meanwhile", () =>
  Effect.gen(function* () {
    const chain = new SimulatedChain({ chainId: 31337 }).mine(2, (block) => [transfer(1, 3, 4, block)])
    const [cwd, node] = yield* Effect.all([temporaryFolder, simulatedNode(chain)])
    const runUntilItPrints = Effect.fnUntraced(function* (balance: string) {
      const program = yield* launchNode(["--conditions=blockwatcher-source", MAIN], { cwd, env: { RPC_URL: node.url } })
      yield* program.waitUntil(`it prints ${balance}`, () => program.output.stdout.includes(`'${balance}'`))
      yield* program.kill
    })
    yield* runUntilItPrints("3")
    chain.reorg(1, { length: 2, logs: [transfer(1, 3, 4, 50)] })
    yield* runUntilItPrints("101")
  }),
)
