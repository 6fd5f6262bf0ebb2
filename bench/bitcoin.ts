/* Reads full Bitcoin blocks with 100,000 watched addresses: `npx node bench/bitcoin.ts`. The node shares the process. */
import { Console, Effect } from "effect"
import { addressOfScript } from "../plugins/sources/bitcoin-rpc/address.ts"
import { CHAINS } from "../plugins/sources/bitcoin-rpc/chains.ts"
import bitcoinRpc from "../plugins/sources/bitcoin-rpc/index.ts"
import webhook from "../plugins/sinks/webhook/index.ts"
import { makeTransaction, type Payment, SCRIPTS } from "../test/support/bitcoin-blocks.ts"
import { extended, startBitcoinNode } from "../test/support/bitcoin-node.ts"
import { startReceiver } from "../test/support/receiver.ts"
import { networkNow, startRuntime } from "../test/support/runtime.ts"
import { waitFor } from "../test/support/wait.ts"

const [ADDRESSES, BLOCKS, TRANSACTIONS, DEPOSITS] = [100_000, 40, 3000, 10]

const KINDS = Object.values(SCRIPTS)
const scriptOf = (n: number) => KINDS[n % KINDS.length]!(n)

let unwatched = ADDRESSES
const payment = (n: number): Payment => [scriptOf(n), 100_000n]

/** With 2.5 outputs each. The first ones pay a watched address. */
const transactionsOf = (block: number) =>
  Array.from({ length: TRANSACTIONS }, (_, i) =>
    makeTransaction(`${block} ${i}`, [
      payment(i < DEPOSITS ? 1 + block * DEPOSITS + i : ++unwatched),
      ...Array.from({ length: 1 + (i % 2) }, () => payment(++unwatched)),
    ]),
  )

const values = Array.from({ length: ADDRESSES }, (_, n) =>
  addressOfScript(CHAINS.bitcoin, Buffer.from(scriptOf(n + 1), "hex"))!,
)
const chain = extended(undefined, ...Array.from({ length: BLOCKS }, (_, block) => transactionsOf(block)))

const measure = Effect.gen(function* () {
  const node = yield* startBitcoinNode(chain.slice(0, 1))
  const hook = yield* startReceiver()
  const config = { chain: "bitcoin", urls: [node.url], confirmations: 0, start: 1, poll_interval_ms: 10 }
  const runtime = yield* startRuntime({
    plugins: [bitcoinRpc, webhook],
    resources: {
      lists: [{ id: "wallets", values }],
      sinks: [{ id: "hook", module: "webhook", config: { url: hook.origin } }],
      networks: [{ id: "btc", module: "bitcoin-rpc", config }],
      monitors: [
        { id: "deposits", network: "btc", selector: { kind: "output", to: { list: "wallets" } }, sinks: ["hook"] },
      ],
    },
  })
  yield* waitFor("the network runs", networkNow(runtime, "btc"), ({ head }) => head !== null)
  const [began, cpu] = [performance.now(), process.cpuUsage()]
  node.state.chain = chain
  yield* hook.waitUntil((requests) => requests.length === BLOCKS * DEPOSITS, 300_000)
  const [seconds, { user, system }] = [(performance.now() - began) / 1000, process.cpuUsage(cpu)]
  const megabytes = (chain[1]!.hex.length / 2e6).toFixed(1)
  yield* Console.log(
    `bitcoin: blocks of ${megabytes} MB and ${TRANSACTIONS * 2.5} outputs: ${(BLOCKS / seconds).toFixed(1)} per second, ` +
      `${(BLOCKS / ((user + system) / 1e6)).toFixed(1)} per second of CPU (target 5)`,
  )
})

await Effect.runPromise(Effect.scoped(measure))
