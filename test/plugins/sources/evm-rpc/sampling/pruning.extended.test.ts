import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { layerPostgres, Storage } from "../../../../../core/index.ts"
import type { Owner } from "../../../../../core/storage/storage.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { noArchive } from "../../../../../server/devnet/simulated/faults/state.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { waitForCheckpoint } from "../../../../support/network.ts"
import { runOver } from "../../../../support/runtime.ts"
import { newDatabase } from "../../../../support/shared-postgres.ts"
import { quick } from "../driver.ts"
import { countingChain, monitorOf, Receiver, stateOf } from "./watch.ts"

const [AGO, JOURNAL] = [30, 4]

describe("the samples for ago on PostgreSQL", () => {
  it.live("outlive pruning, forks and restarts for as long as they are needed", () =>
    Effect.gen(function* () {
      // Blocks come twelve times as fast as is estimated.
      const chain = countingChain({ timestampOf: (number) => 1_700_000_000 + number }).mine(10)
      const node = yield* simulatedNode(chain)
      const storage = Context.get(yield* Layer.build(layerPostgres({ url: yield* newDatabase })), Storage)
      const receiver = new Receiver()
      let owner: Owner
      const putAnswers: typeof storage.putAnswers = (by, answers) => storage.putAnswers((owner = by), answers)
      const resources = {
        networks: [{ id: "net", module: "evm-rpc", config: { ...quick, url: node.url } }],
        sinks: [{ id: "mine", deliver: receiver.deliver }],
        monitors: [monitorOf("m", stateOf({ ago: `${AGO}s` }))],
      }
      const kept = { journalDepth: JOURNAL, feedRetention: 0, actionRetention: 0, limit: 500 }
      for (let life = 0; life < 4; life++)
        yield* Effect.gen(function* () {
          const runtime = yield* runOver({ ...storage, putAnswers }, { plugins: [evmRpc], resources })
          for (let step = 0; step < 3; step++) {
            chain.reorg(2, { length: 12 })
            yield* waitForCheckpoint(runtime, "net", chain.head.number)
            while (yield* storage.prune(owner, kept)) continue
            node.misbehave(noArchive(16))
          }
        }).pipe(Effect.scoped)

      assert.isNotEmpty(receiver.retracted)
      assert.sameMembers(
        receiver.of("m").map(({ block, previous }) => `${block.hash} ${previous?.block.hash}`),
        chain.fromGenesis.map(({ hash }, i, all) => `${hash} ${all[i - AGO]?.hash}`),
      )
      assert.isAtMost((yield* storage.answers("net", ["state:m"], 0, chain.head.number)).length, 3 * AGO)
    }),
  )
})
