import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import bitcoinRpc, { bitcoinDeposits } from "../../../../../plugins/sources/bitcoin-rpc/index.ts"
import solanaRpc, { solanaDeposits } from "../../../../../plugins/sources/solana-rpc/index.ts"
import { paying, WATCHED } from "../../../../plugins/sources/bitcoin-rpc/support.ts"
import { alice, bob, payAlice } from "../../../../plugins/sources/solana-rpc/watch.ts"
import { extended, startBitcoinNode } from "../../../../support/bitcoin-node.ts"
import { lettersIn } from "../../../../support/dead-letters.ts"
import { releaseNewDatabase } from "../../../../support/hold.ts"
import { waitForCheckpoint } from "../../../../support/network.ts"
import { resourcesOf, type Runtime, startRuntime } from "../../../../support/runtime.ts"
import { SOL, SolanaLedger, transferSol } from "../../../../support/solana-ledger.ts"
import { solanaNode } from "../../../../support/solana-node.ts"
import { waitUntil } from "../../../../support/wait.ts"
import { allLetters, setAsideIn } from "./exchange.ts"
import { makeLedgers } from "./ledgers.ts"

const sendFirst = (runtime: Runtime) =>
  Effect.flatMap(allLetters(runtime), ([first]) => lettersIn(runtime).replay(first!.id))

it.live("a removed Bitcoin address keeps its waiting deposit, and a later one waits for an operator", () =>
  Effect.gen(function* () {
    const node = yield* startBitcoinNode(extended(undefined, [], [], paying(100)))
    const { sink, balances } = makeLedgers()
    const config = { chain: "bitcoin", urls: [node.url], confirmations: 2, start: 1, poll_interval_ms: 20 }
    const resources = {
      networks: [{ id: "btc", module: "bitcoin-rpc", config }],
      sinks: [sink],
      lists: [{ id: "customers", values: [WATCHED] }],
      monitors: bitcoinDeposits({ network: "btc", list: "customers" }).map((one) => ({ ...one, sinks: [sink.id] })),
    }
    const runtime = yield* startRuntime({ plugins: [bitcoinRpc], resources })
    yield* releaseNewDatabase(runtime)
    yield* waitForCheckpoint(runtime, "btc", 1)
    yield* resourcesOf(runtime).changeList("customers", { remove: [WATCHED] })
    node.state.chain = extended(node.state.chain, paying(7), [], [])
    yield* waitForCheckpoint(runtime, "btc", 4)
    assert.deepStrictEqual(balances(), { "btc-customers-coin": 100 })
    assert.deepStrictEqual(yield* setAsideIn(runtime), ["btc-customers-coin 7 former_recipient"])
    yield* sendFirst(runtime)
    yield* waitUntil("it is credited", () => balances()["btc-customers-coin"] === 107)
    assert.deepStrictEqual(yield* setAsideIn(runtime), [])
  }),
)

describe("on Solana", () => {
  const setUp = Effect.gen(function* () {
    const ledger = new SolanaLedger()
    ledger.time = Math.floor(Date.now() / 1000)
    ledger.setBalance(bob, 9000n * SOL)
    const node = yield* solanaNode(ledger)
    node.finalized = ledger.mine()
    const { sink, balances } = makeLedgers()
    const monitors = solanaDeposits({ network: "sol", list: "customers", own: ["own"] })
    const resources = {
      networks: [{ id: "sol", module: "solana-rpc", config: { ...node.config, start: 1 } }],
      sinks: [sink],
      lists: [
        { id: "customers", values: [alice] },
        { id: "own", values: [bob] },
      ],
      monitors: monitors.map((one) => ({ ...one, sinks: [sink.id] })),
    }
    const runtime = yield* startRuntime({ plugins: [solanaRpc], resources })
    yield* waitForCheckpoint(runtime, "sol", node.finalized)
    const solCredited = Effect.gen(function* () {
      node.finalized = Infinity
      yield* waitForCheckpoint(runtime, "sol", ledger.head)
      return (balances()["sol-customers-coin"] ?? 0) / Number(SOL)
    })
    return { ...resourcesOf(runtime), runtime, ledger, node, balances, solCredited }
  })

  it.live(
    "a removal leaves the slots alone that are not finalized yet, and a later payment waits for an operator",
    () =>
      Effect.gen(function* () {
        const { runtime, ledger, balances, changeList, solCredited } = yield* setUp
        payAlice(ledger, 100)
        ledger.send([transferSol(bob, alice, 5000n * SOL)])
        ledger.mine()
        yield* changeList("own", { remove: [bob] })
        yield* changeList("customers", { remove: [alice] })
        ledger.time = Math.ceil(Date.now() / 1000)
        payAlice(ledger, 7)
        assert.strictEqual(yield* solCredited, 100)
        assert.deepStrictEqual(yield* setAsideIn(runtime), [`sol-customers-coin ${7n * SOL} former_recipient`])
        yield* sendFirst(runtime)
        yield* waitUntil("it is credited", () => balances()["sol-customers-coin"] === Number(107n * SOL))
        assert.deepStrictEqual(yield* setAsideIn(runtime), [])
      }),
  )

  it.live("a removal during a pause sets the unread payments aside", () =>
    Effect.gen(function* () {
      const { runtime, ledger, node, changeList, pauseNetwork, resumeNetwork, solCredited } = yield* setUp
      yield* pauseNetwork("sol")
      payAlice(ledger, 100)
      yield* changeList("customers", { remove: [alice] })
      ledger.time = Math.ceil(Date.now() / 1000) + 1
      node.finalized = payAlice(ledger, 7)
      ledger.mine()
      yield* resumeNetwork("sol")
      assert.strictEqual(yield* solCredited, 0)
      const inDoubt = [100n, 7n].map((sol) => `sol-customers-coin ${sol * SOL} list_change_unsure`)
      assert.deepStrictEqual(yield* setAsideIn(runtime), inDoubt)
    }),
  )
})
