/*
 * Reads full Bitcoin blocks with 100,000 watched addresses, without and with the selector `spend`:
 * `node bench/bitcoin.ts`. The node shares the process.
 */
import { hash } from "node:crypto"
import { Console, Effect } from "effect"
import { addressOfScript } from "../plugins/sources/bitcoin-rpc/address.ts"
import { CHAINS } from "../plugins/sources/bitcoin-rpc/chains.ts"
import bitcoinRpc from "../plugins/sources/bitcoin-rpc/index.ts"
import webhook from "../plugins/sinks/webhook/index.ts"
import { keyOf, makeSpend, makeTransaction, type Payment, SCRIPTS } from "../test/support/bitcoin-blocks.ts"
import { extended, startBitcoinNode } from "../test/support/bitcoin-node.ts"
import { startReceiver } from "../test/support/receiver.ts"
import { networkNow, startOver } from "../test/support/runtime.ts"
import { waitFor } from "../test/support/wait.ts"

const [ADDRESSES, BLOCKS, TRANSACTIONS, DEPOSITS] = [100_000, 40, 3000, 10]

const KINDS = Object.values(SCRIPTS)
const scriptOf = (n: number) => KINDS[n % KINDS.length]!(n)

let unwatched = ADDRESSES
const payment = (n: number): Payment => [scriptOf(n), 100_000n]

const coinOf = (n: number) => ({ txid: hash("sha256", `${n}`) })

/** With 2.5 outputs each, and for spends as many inputs. The first ones pay a watched address, and spend its old coin. */
const transactionsOf = (block: number, spends: boolean) =>
  Array.from({ length: TRANSACTIONS }, (_, i) => {
    const first = i < DEPOSITS ? 1 + block * DEPOSITS + i : ++unwatched
    const all = [first, ...Array.from({ length: 1 + (i % 2) }, () => ++unwatched)]
    return spends
      ? makeSpend(all.map(coinOf), all.map(payment), keyOf(first).key)
      : makeTransaction(`${block} ${i}`, all.map(payment))
  })

/** The answer of `scantxoutset`: each address has a coin. */
const scanAt = (bestblock: string) => {
  const unspents = values.map((_, n) => ({ ...coinOf(n + 1), vout: 0, scriptPubKey: scriptOf(n + 1), amount: 0.001 }))
  return { result: { success: true, height: 0, bestblock, unspents } }
}

const values = Array.from({ length: ADDRESSES }, (_, n) =>
  addressOfScript(CHAINS.bitcoin, Buffer.from(scriptOf(n + 1), "hex"))!,
)

const measure = Effect.fnUntraced(function* (spends: boolean) {
  const chain = extended(undefined, ...Array.from({ length: BLOCKS }, (_, block) => transactionsOf(block, spends)))
  const list = { list: "wallets" }
  const selectors = [{ kind: "output", to: list }, ...(spends ? [{ kind: "spend", from: list }] : [])]
  const node = yield* startBitcoinNode(chain.slice(0, 1))
  node.state.fault = (method, _params, honest) => (method === "scantxoutset" ? scanAt(chain[0]!.hash) : honest)
  const hook = yield* startReceiver()
  const config = { chain: "bitcoin", urls: [node.url], confirmations: 0, start: 1, poll_interval_ms: 10 }
  const { runtime, storage } = yield* startOver(() => ({}), {
    plugins: [bitcoinRpc, webhook],
    resources: {
      lists: [{ id: "wallets", values }],
      sinks: [{ id: "hook", module: "webhook", config: { url: hook.origin } }],
      networks: [{ id: "btc", module: "bitcoin-rpc", config }],
      monitors: selectors.map((selector) => ({ id: selector.kind, network: "btc", selector, sinks: ["hook"] })),
    },
  })
  yield* waitFor("the network runs", networkNow(runtime, "btc"), ({ head }) => head !== null)
  const last = values.at(-1)!
  const stored = storage.records("btc", { after: { key: "scanned", value: last.slice(0, -1) }, limit: 1 })
  if (spends) yield* waitFor("the scan is stored", Effect.orDie(stored), ([record]) => record?.value === last, 300_000)
  const [began, cpu] = [performance.now(), process.cpuUsage()]
  node.state.chain = chain
  yield* hook.waitUntil((requests) => requests.length === BLOCKS * DEPOSITS * selectors.length, 300_000)
  const [seconds, { user, system }] = [(performance.now() - began) / 1000, process.cpuUsage(cpu)]
  const megabytes = (chain[1]!.hex.length / 2e6).toFixed(1)
  yield* Console.log(
    `bitcoin${spends ? " with spend" : ""}: blocks of ${megabytes} MB and ${TRANSACTIONS * 2.5} outputs: ${(BLOCKS / seconds).toFixed(1)} per second, ` +
      `${(BLOCKS / ((user + system) / 1e6)).toFixed(1)} per second of CPU (target ${spends ? 3 : 5})`,
  )
})

for (const spends of [false, true]) await Effect.runPromise(Effect.scoped(measure(spends)))
