import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { endOf } from "../../../core/model/cursor.ts"
import webhook from "../../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { countsSystemLogs } from "../../../server/devnet/simulated/faults/numbering.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../server/devnet/simulated/transfer.ts"
import { LEDGER_SECRET, startReleasedReceiver } from "../../support/guide-receiver.ts"
import { releaseNewDatabase } from "../../support/hold.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { startProcess } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"

it.live(
  "the receiver of 0.9.0 turns payments on while matches wait, and stays right through a backfill, fork and rewind",
  () =>
    Effect.gen(function* () {
      const chain = new SimulatedChain()
      const [folder, receiver, node] = yield* Effect.all([temporaryFolder, startReleasedReceiver, simulatedNode(chain)])
      yield* writeFiles(folder, { secret: LEDGER_SECRET })
      const selector = { kind: "event", address: addressOf(1), event: TRANSFER }
      const monitor = { id: "deposits", network: "net", selector, sinks: ["ledger"] }
      const config = {
        chain_id: 1,
        urls: [node.url],
        confirmations: 0,
        start: 1,
        poll_interval_ms: 20,
        abi_services: false,
      }
      const sink = { url: receiver.url, signing_secrets: [`file:${folder}/secret`] }
      const { runtime, resources, storage } = yield* startProcess(":memory:", {
        plugins: [evmRpc, webhook],
        resources: {
          networks: [{ id: "net", module: "evm-rpc", config }],
          sinks: [{ id: "ledger", module: "webhook", buffer: "DURABLE", confirmations: 2, config: sink }],
          monitors: [monitor],
        },
      })
      yield* releaseNewDatabase(runtime)
      const amounts = Effect.map(receiver.deposits, (rows) => rows.map(({ amount }) => Number(amount)))
      /** Mines a block for each amount, and compares the ledger once the last expected amount has arrived. */
      const pay = Effect.fnUntraced(function* (values: ReadonlyArray<number>, expected: Array<number>) {
        for (const value of values) chain.mine(1, [transfer(1, 2, 3, value)])
        yield* waitForCheckpoint(runtime, "net", chain.head.number)
        yield* waitFor("the last is credited", amounts, (all) => all.includes(expected.at(-1)!))
        yield* waitFor("the sink has no backlog", storage.countBacklog({}), ({ undelivered }) => undelivered === 0)
        assert.sameMembers(yield* amounts, expected)
      })

      yield* pay([1, 2, 3, 4], [1, 2])
      const withPayments = { ...monitor, selector: { ...selector, include: ["payment"] }, predicate: "has(payment)" }
      yield* resources.putMonitor(withPayments)
      yield* pay([5], [1, 2, 3])

      const mend = node.misbehave(countsSystemLogs())
      yield* resources.backfillMonitor("deposits", { from: 1, sinks: ["ledger"] })
      yield* waitFor("the backfill has ended", resources.backfills, ([job]) => job?.state === "DONE")
      mend()
      yield* resources.putMonitor({ ...withPayments, id: "second" })
      yield* pay([6, 7, 8], [1, 2, 3, 4, 5, 6])

      chain.reorg(5, { length: 3 })
      yield* pay([9, 10, 11], [1, 2, 3, 9])
      yield* resources.rewindNetwork("net", endOf(1))
      yield* pay([12], [1, 2, 3, 9, 10])
    }),
)
