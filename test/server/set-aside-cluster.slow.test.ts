import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import evmRpc, { evmDeposits } from "../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { addressOf, transfer } from "../../server/devnet/simulated/transfer.ts"
import { makeHarness } from "../core/runtime/cluster/harness.ts"
import { serveRuntime } from "../support/advice.ts"
import { graphqlData } from "../support/graphql.ts"
import { releaseNewDatabase } from "../support/hold.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { postgresServer } from "../support/postgres-server.ts"

const postgres = postgresServer()

const [TOKEN, PAYER, ALICE, BOB, CAROL] = [0x1001, 0x1002, 0x1003, 0x1004, 0x1005]

const LETTERS = `{
  deadLetters(network: "net", sink: "(feed)") { nodes { setAside { code paymentId asset amount sender recipient } } }
  faults { code resource action }
}`

const REPLAY = `mutation ($recipient: String, $paymentId: ID) {
  replayDeadLetters(sink: "(feed)", recipient: $recipient, paymentId: $paymentId) { delivered skipped }
}`

describe("payments that are set aside for the feed, in a cluster,", () => {
  it.live("are listed and sent through a server that does not own their network", () =>
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(2)
      const node = yield* simulatedNode(chain)
      const { start } = yield* makeHarness(postgres.server, 0)
      const { resources, runtime } = yield* start({ plugins: [evmRpc] })
      const caughtUp = Effect.suspend(() => waitForCheckpoint(runtime, "net", chain.head.number - 1))
      const config = { chain_id: chain.chainId, urls: [node.url], start: 1, poll_interval_ms: 20, confirmations: 1 }
      yield* resources.putNetwork({ id: "net", module: "evm-rpc", config })
      yield* resources.putList({ id: "customers", values: [ALICE, BOB, CAROL].map(addressOf) })
      const [deposits] = evmDeposits({ network: "net", list: "customers", tokens: [addressOf(TOKEN)], coin: false })
      yield* resources.putMonitor({ ...deposits!, sinks: [] })
      yield* Effect.andThen(releaseNewDatabase(runtime), caughtUp)
      yield* resources.changeList("customers", { remove: [BOB, CAROL].map(addressOf) })
      chain.mine(3)
      yield* caughtUp
      chain.mine(1, [transfer(TOKEN, PAYER, BOB, 20), transfer(TOKEN, PAYER, CAROL, 300)]).mine(1)
      yield* caughtUp

      const url = yield* serveRuntime((yield* start({ plugins: [evmRpc] })).runtime)
      const ask = (query: string, variables = {}) => Effect.promise(() => graphqlData(url, query, variables))
      const replay = (variables = {}) => Effect.map(ask(REPLAY, variables), (data) => data.replayDeadLetters)
      const { deadLetters, faults } = yield* ask(LETTERS)
      const [{ paymentId, ...ofBob }, ofCarol] = deadLetters.nodes.map(({ setAside }: any) => setAside)
      const [asset, sender, recipient] = [TOKEN, PAYER, BOB].map(addressOf)
      assert.deepStrictEqual(ofBob, { code: "former_recipient", asset, amount: "20", sender, recipient })
      assert.deepInclude(faults, { code: "former_recipient", resource: "(feed)", action: "DEAD_LETTERS" })

      assert.deepStrictEqual(yield* replay(), { delivered: 0, skipped: 2 })
      assert.deepStrictEqual(yield* replay({ paymentId }), { delivered: 1, skipped: 0 })
      assert.deepStrictEqual((yield* ask(LETTERS)).deadLetters.nodes, [{ setAside: ofCarol }])
      assert.deepStrictEqual(yield* replay({ recipient: ofCarol.recipient }), { delivered: 1, skipped: 0 })
      assert.isEmpty((yield* ask(LETTERS)).deadLetters.nodes)
      const { auditLog } = yield* ask("{ auditLog(last: 2) { nodes { arguments } } }")
      assert.deepInclude(auditLog.nodes[0].arguments, { paymentId })
      assert.deepInclude(auditLog.nodes[1].arguments, { recipient: ofCarol.recipient })
    }),
  )
})
