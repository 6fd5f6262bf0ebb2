/* What only Bitcoin's own node can show. The other slow tests of this folder run on it too. */
import { isDeepStrictEqual } from "node:util"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { findBitcoind } from "../../../support/bitcoind-program.ts"
import { temporaryFolder } from "../../../support/process.ts"
import { copyChain, type RegtestNode, startBitcoind } from "../../../support/regtest-nodes.ts"
import { run } from "../../../support/setup.ts"
import { waitFor } from "../../../support/wait.ts"
import { eventsAt, heldAt, watch } from "./support.ts"

const PROGRAM = findBitcoind()
const CHAIN = "bitcoin-regtest"

/** The x coordinate of a key that no wallet here has. */
const FOREIGN_KEY = "50929b74c1a04954b78b4b6035e97a5e078a5a0f28ec96d547bfee9ace803ac0"

/** The private key 1, as regtest writes it. */
const SCRIPT_KEY = "cMahea7zqjxrtgAbB7LSGbcQUr1uX1ojuat9jZodMN87JcbXMTcA"

const unitsOf = (coins: number) => Math.round(coins * 1e8)

/** Makes a Taproot address from which the wallet can spend only through a script. */
const scriptPathAddress = Effect.fnUntraced(function* (wallet: RegtestNode["call"]) {
  const text = `tr(${FOREIGN_KEY},pk(${SCRIPT_KEY}))`
  const { checksum, descriptor } = yield* wallet("getdescriptorinfo", text)
  yield* wallet("importdescriptors", [{ desc: `${text}#${checksum}`, timestamp: "now" }])
  return (yield* wallet<ReadonlyArray<string>>("deriveaddresses", descriptor))[0]!
})

/** Watches the outputs and spends of all addresses of a wallet from the next block on, and keeps a ledger of them. */
const startLedger = Effect.fnUntraced(function* (
  node: RegtestNode,
  wallet: RegtestNode["call"],
  addresses: ReadonlyArray<string>,
) {
  const walletCoins = Effect.gen(function* () {
    yield* node.call("syncwithvalidationinterfacequeue")
    const coins = yield* wallet<ReadonlyArray<any>>("listunspent", 1)
    return coins.map(({ txid, vout, address, amount }) => `${txid}:${vout} ${address} ${unitsOf(amount)}`).toSorted()
  })
  const opening = yield* walletCoins
  const start = yield* node.height
  const list = { list: "wallet" }
  const network = yield* watch([node], {
    config: { chain: CHAIN, start },
    monitor: { selector: { kind: "output", to: list } },
    lists: [{ id: "wallet", values: [...addresses] }],
  })
  const selector = { kind: "spend", from: list }
  yield* network.reaches(start)
  yield* network.resources.putMonitor({ id: "spends", network: "btc", selector, sinks: ["hook"] })

  /** The opening coins and those received, without those spent. A spend of an unknown coin is listed too. */
  const ledgerCoins = Effect.sync(() => {
    const events = heldAt(network.hook).map(({ event }) => event)
    const coins = [...opening]
    for (const { kind, transaction, output, to, value } of events)
      if (kind === "output") coins.push(`${transaction.hash}:${output.index} ${to} ${value}`)
    for (const { outpoint, from, value } of events.filter(({ kind }) => kind === "spend")) {
      const coin = `${outpoint.hash}:${outpoint.index} ${from} ${value}`
      if (coins.includes(coin)) coins.splice(coins.indexOf(coin), 1)
      else coins.push(`spent but never held: ${coin}`)
    }
    return coins.toSorted()
  })
  /** Waits until the ledger holds exactly the wallet's coins, and returns their number. */
  const agrees = Effect.gen(function* () {
    yield* network.reaches(yield* node.height)
    const expected = yield* walletCoins
    yield* waitFor(`the ledger holds ${expected.join("\n")}`, ledgerCoins, (now) => isDeepStrictEqual(now, expected))
    return expected.length
  })
  return { ...network, agrees }
})

describe.skipIf(PROGRAM === undefined)("a ledger holds the coins of bitcoind's wallet", { timeout: 240_000 }, () => {
  it.live("through spends of Taproot by key and by script, also of coins that are older than the network", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoind()
      const wallet = yield* node.newWallet("exchange")
      const byKey = yield* wallet<string>("getnewaddress", "", "bech32m")
      const byScript = yield* scriptPathAddress(wallet)
      const change = yield* wallet<string>("getrawchangeaddress", "bech32m")
      const payBoth = Effect.forEach([byKey, byScript], (address) => node.pay(address, "1"))
      yield* Effect.andThen(payBoth, node.mine(2))
      const { agrees, resources } = yield* startLedger(node, wallet, [byKey, byScript, change])
      yield* Effect.andThen(payBoth, node.mine())
      assert.strictEqual(yield* agrees, 4)

      // This needs all four coins.
      const payment = { [yield* node.newAddress()]: "3.5" }
      const { txid } = yield* wallet("send", payment, null, "unset", 2, { change_address: change })
      const { vin } = yield* node.call("getrawtransaction", txid, true)
      assert.sameMembers(
        vin.map(({ txinwitness }: any) => txinwitness.length),
        [1, 1, 3, 3],
      )
      yield* node.mine()
      assert.strictEqual(yield* agrees, 1)
      for (const { error } of yield* resources.monitors) assert.isNull(error)
    }),
  )

  it.live("when payments are replaced by fee, before they are mined and after a fork", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoind()
      const wallet = yield* node.newWallet("exchange")
      const address = yield* wallet<string>("getnewaddress", "", "bech32m")
      const { agrees, hook } = yield* startLedger(node, wallet, [address])
      const bump = (txid: string, options: object = {}) =>
        Effect.map(node.call("bumpfee", txid, options), (replacement): string => replacement.txid)
      const credited = () => heldAt(hook).map(({ event }) => event.transaction.hash)

      const replaced = yield* node.pay(address, "1")
      const first = yield* bump(replaced)
      yield* node.mine()
      assert.strictEqual(yield* agrees, 1)
      assert.deepStrictEqual(credited(), [first])
      assert.notInclude(JSON.stringify(eventsAt(hook)), replaced)

      /** Has a payment credited, and then orphans its block, so that the sender can replace it. */
      const payAndOrphan = Effect.gen(function* () {
        const txid = yield* node.pay(address, "2")
        yield* Effect.andThen(node.mine(), agrees)
        assert.include(credited(), txid)
        yield* node.fork(1)
        yield* node.call("syncwithvalidationinterfacequeue")
        return txid
      })
      const second = yield* bump(yield* payAndOrphan)
      yield* node.mine()
      assert.strictEqual(yield* agrees, 2)
      assert.deepStrictEqual(credited(), [first, second])

      // The sender takes this payment back.
      yield* bump(yield* payAndOrphan, { outputs: { [yield* node.newAddress()]: "2" }, fee_rate: 100 })
      yield* node.mine()
      assert.strictEqual(yield* agrees, 2)
      assert.deepStrictEqual(credited(), [first, second])
    }),
  )

  it.live("on a pruned node, which init reports, and whose missing blocks are never skipped", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoind(["-prune=1", "-fastprune"])
      const wallet = yield* node.newWallet("exchange")
      const address = yield* wallet<string>("getnewaddress", "", "bech32m")
      yield* node.pay(address, "1")
      const [paid] = yield* node.mine()
      // A node keeps its last 288 blocks, and prunes only whole files of about 250.
      yield* node.call("generatetodescriptor", 700, "raw(51)")
      yield* node.call("syncwithvalidationinterfacequeue")
      yield* node.call("pruneblockchain", 500)
      const { pruneheight } = yield* node.call("getblockchaininfo")
      assert.isAbove(pruneheight, (yield* node.call("getblockheader", paid)).height)

      const { text } = yield* run(yield* temporaryFolder, "init", "--yes", "--rpc-url", node.url)
      assert.include(text.replaceAll(/\s+/g, " "), `It has pruned the blocks before ${pruneheight}.`)

      const blocks = { selector: { kind: "block" } }
      const tooEarly = yield* watch([node], { config: { chain: CHAIN, start: pruneheight - 1 }, monitor: blocks })
      yield* tooEarly.says(new RegExp(`lacks block ${pruneheight - 1}, .*below its pruneheight ${pruneheight}`))
      assert.isEmpty(tooEarly.hook.requests)
      const earliest = yield* watch([node], {
        config: { chain: CHAIN, start: "earliest" },
        monitor: { ...blocks, predicate: `block.number <= ${pruneheight}` },
      })
      yield* earliest.hook.waitUntil((requests) => requests.length > 0)
      assert.strictEqual(heldAt(earliest.hook)[0]!.event.block.number, pruneheight)

      // The block that made this coin is gone, and its spend does not show its address.
      const { agrees, resources } = yield* startLedger(node, wallet, [address])
      assert.strictEqual(yield* agrees, 1)
      yield* wallet("sendall", [yield* node.newAddress()])
      yield* node.mine()
      assert.strictEqual(yield* agrees, 0)
      for (const { error } of yield* resources.monitors) assert.isNull(error)
    }),
  )
})

describe.skipIf(!PROGRAM?.isKnots)("Bitcoin Knots with its fork", { timeout: 240_000 }, () => {
  const FORK = ["-testactivationheight=blake2b@120", "-blake2b_headline=x"]
  const NAMED = /serves the BLAKE2b chain of Bitcoin Knots.*Bitcoin Core/s

  it.live("is named by init and by the network, and two such nodes do not outvote one without the fork", () =>
    Effect.gen(function* () {
      const nodes = yield* Effect.all([startBitcoind(FORK), startBitcoind(FORK), startBitcoind()], { concurrency: 3 })
      const [knots, second, bitcoin] = nodes
      const to = yield* bitcoin.newAddress()
      yield* Effect.andThen(bitcoin.pay(to, "0.001"), bitcoin.mine(9))
      for (const node of [knots, second]) yield* copyChain(bitcoin, node, 1)
      const options = { config: { chain: CHAIN, start: 111 }, monitor: { selector: { kind: "output", to } } }
      const [alone, together] = [yield* watch([knots], options), yield* watch(nodes, options)]
      for (const { holds } of [alone, together]) yield* holds(100_000)

      // The longer chain is that of Knots.
      yield* knots.mine(5)
      yield* copyChain(knots, second, 120)
      yield* Effect.andThen(bitcoin.pay(to, "0.002"), bitcoin.mine())
      yield* alone.says(NAMED)
      yield* together.holds(100_000, 200_000)
      for (const { url } of [knots, second]) yield* together.hasFault(url, NAMED)
      assert.lengthOf(together.hook.requests, 2)

      const { text } = yield* run(yield* temporaryFolder, "init", "--yes", "--rpc-url", knots.url)
      assert.match(text.replaceAll(/\s+/g, " "), NAMED)
    }),
  )
})
