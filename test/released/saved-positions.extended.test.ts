/* The program of the guide to consuming matches runs on the real 0.13.0, and then on today's code. */
import { cpSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { Feed, InvalidPosition } from "blockwatcher"
import evmRpc, { evmEvent } from "blockwatcher/plugins/evm-rpc"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { TRANSFER, transfer } from "../../server/devnet/simulated/transfer.ts"
import { sql } from "../core/storage/backup/databases.ts"
import { Table } from "../core/streams/service.ts"
import { launchNode, temporaryFolder } from "../support/process.ts"
import { startRuntime } from "../support/runtime.ts"
import { checkOut, isInHistory } from "./checkout.ts"
import { recorded } from "./releases.ts"

const GUIDE = recorded("0.13.0", "manual/consuming")

/** The guide's token, and its monitor. */
const TOKEN = "0x5FbDB2315678afecb367f032d93F642f64180aa3"
const transfers = evmEvent({ id: "transfers", network: "local", address: TOKEN, event: TRANSFER, sinks: [] })

it.live.skipIf(!isInHistory("0.13.0"))("the programs of 0.13.0's guides carry on from their saved positions", () =>
  Effect.gen(function* () {
    const chain = new SimulatedChain({ chainId: 31_337 })
    const { url } = yield* simulatedNode(chain)
    const pay = (...values: ReadonlyArray<number>) => {
      for (const value of values) chain.mine(1, [{ ...transfer(1, 8, 9, value), address: TOKEN.toLowerCase() }])
    }
    const cwd = yield* temporaryFolder
    const savedPosition = () => sql(join(cwd, "balances.db"), "select position from progress")[0]!["position"] as string

    /** Runs the program in a folder until it has counted a transfer, and returns the items that it has printed. */
    const runUntil = Effect.fnUntraced(function* (folder: string, last: number) {
      const args = ["--conditions=blockwatcher-source", join(folder, "main.ts")]
      const { output, waitUntil, stop } = yield* launchNode(args, { cwd, env: { RPC_URL: url } })
      yield* waitUntil(`it has counted ${last}`, () => output.stdout.includes(`match: ${last} `))
      yield* stop
      return output.stdout.match(/^(match|retracted): \d+/gm)
    })

    const released = join(yield* checkOut("0.13.0"), "guide")
    cpSync(GUIDE, released, { recursive: true })
    pay(1, 2, 3)
    assert.deepStrictEqual(yield* runUntil(released, 3), ["match: 1", "match: 2", "match: 3"])
    const after = savedPosition()

    chain.reorg(1)
    pay(4, 5)
    assert.deepStrictEqual(yield* runUntil(GUIDE, 5), ["retracted: 3", "match: 4", "match: 5"])

    // Its next release keeps the table with Feed.batches.
    const config = { chain_id: chain.chainId, url, start: 1, confirmations: 0 }
    const runtime = yield* startRuntime({
      path: join(cwd, "data/watch.db"),
      plugins: [evmRpc],
      resources: { networks: [{ id: "local", module: "evm-rpc", config }], monitors: [transfers] },
    })
    for (const position of [after, savedPosition()]) {
      const table = new Table()
      table.position = position
      const build = (ifChanged?: "rebuild" | "continue") =>
        Feed.batches([transfers], { from: "beginning", after: position, ifChanged }).pipe(
          Stream.takeUntil(({ live }) => live),
          Stream.runForEach((batch) => Effect.sync(() => assert.isTrue(table.apply(batch)))),
          Effect.provideContext(runtime),
        )
      for (const ifChanged of [undefined, "continue"] as const) {
        const error = yield* Effect.flip(build(ifChanged))
        assert.instanceOf(error, InvalidPosition)
        assert.match(error.message, /does not say which blocks you have.*`ifChanged: "rebuild"`/)
      }
      assert.isEmpty(table.batches)
      yield* build("rebuild")
      assert.deepStrictEqual([table.undos, table.values], [[-1], [1, 2, 4, 5]])
    }
  }),
)
