import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { graphqlData } from "../../../support/graphql.ts"
import { NODE_PASSWORD, type NodeKind, nodeKinds, payTwice, type RegtestNode } from "../../../support/regtest-nodes.ts"
import { startServe, temporaryFolder, writeFiles } from "../../../support/process.ts"
import { startReceiver } from "../../../support/receiver.ts"
import { contentOf, run } from "../../../support/setup.ts"
import { waitFor } from "../../../support/wait.ts"
import { eventsAt, heldAt, watch } from "./support.ts"

const KEY = "0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798"

/** Returns one address of each kind, and a wallet that watches them. `track` adds another address to that wallet. */
const everyAddress = Effect.fnUntraced(function* ({ title, addressTypes }: NodeKind, node: RegtestNode) {
  const own = yield* Effect.forEach(addressTypes, (type) => node.newAddress(type))
  const multisig = yield* node.call("createmultisig", 1, [KEY], "bech32")
  // Taproot, and a future version of SegWit.
  const scripts = yield* Effect.forEach([`5120${KEY.slice(2)}`, `5210${KEY.slice(2, 34)}`], (script) =>
    node.call("decodescript", script),
  )
  const addresses: Array<string> = []
  const wallet = yield* node.newWallet("watcher", { isWatchOnly: true })
  const track = Effect.fnUntraced(function* (address: string) {
    addresses.push(address)
    if (title === "Litecoin") return yield* wallet("importaddress", address, "", true)
    const { descriptor } = yield* node.call("getdescriptorinfo", `addr(${address})`)
    yield* wallet("importdescriptors", [{ desc: descriptor, timestamp: 0 }])
  })
  yield* Effect.forEach([...own, multisig.address, ...scripts.map((one) => one.address ?? one.addresses[0])], track)
  return { addresses, wallet, track }
})

/** What a wallet reports as received in blocks. */
const receivedBy = Effect.fnUntraced(function* (wallet: RegtestNode["call"], addresses: ReadonlyArray<string>) {
  const all = yield* wallet<ReadonlyArray<any>>("listtransactions", "*", 10_000, 0, true)
  return all
    .filter((one) => one.category === "receive" && one.confirmations > 0 && addresses.includes(one.address))
    .map((one) => `${one.blockhash} ${one.txid} ${one.vout} ${one.address} ${Math.round(one.amount * 1e8)}`)
    .toSorted()
})

const startWalletWatch = Effect.fnUntraced(function* (kind: NodeKind) {
  const node = yield* kind.start()
  const hook = yield* startReceiver()
  const cwd = yield* temporaryFolder
  const { addresses, wallet, track } = yield* everyAddress(kind, node)
  const config = { chain: kind.chain, urls: [node.url], start: 100, poll_interval_ms: 50 }
  const selector = { kind: "output", to: { list: "wallets" } }
  yield* writeFiles(cwd, {
    "seeds/networks/coins.json": { id: "coins", module: "bitcoin-rpc", config },
    "seeds/sinks/hook.json": { id: "hook", module: "webhook", config: { url: hook.origin } },
    "seeds/lists/wallets.json": { id: "wallets", values: addresses },
    "seeds/monitors/deposits.json": { id: "deposits", network: "coins", selector, sinks: ["hook"] },
  })
  const serve = startServe({ SEEDS_DIR: "seeds", DATABASE_URL: `sqlite:${join(cwd, "data.db")}` }, { cwd })
  const held = Effect.sync(() =>
    heldAt(hook)
      .map(
        ({ event }) => `${event.block.hash} ${event.transaction.hash} ${event.output.index} ${event.to} ${event.value}`,
      )
      .toSorted(),
  )
  const hasRead = Effect.fnUntraced(function* (url: string) {
    const height = `${yield* node.height}`
    const network = Effect.promise(() =>
      graphqlData(url, `{ network(id: "coins") { checkpoint { cursor { primary } } error } }`),
    )
    yield* waitFor(
      `block ${height} is read`,
      network,
      (data) => `${data.network.checkpoint?.cursor.primary}` === height,
    )
  })
  /** Waits until the webhook holds what the node reports, and returns how many payments that is. */
  const agrees = Effect.fnUntraced(function* (url: string) {
    yield* hasRead(url)
    yield* node.call("syncwithvalidationinterfacequeue")
    const expected = yield* receivedBy(wallet, addresses)
    return (yield* waitFor(`the webhook holds ${expected.join("\n")}`, held, (now) => isDeepStrictEqual(now, expected)))
      .length
  })
  const add = (url: string, values: ReadonlyArray<string>, since?: Date) =>
    Effect.promise(() =>
      graphqlData(
        url,
        `mutation ($values: [String!], $since: DateTime) { changeList(id: "wallets", add: $values, since: $since) { id } }`,
        { values, since },
      ),
    )
  const server = yield* serve
  return { node, hook, addresses, track, serve, server, hasRead, agrees, add }
})

const explain = (url: string, transaction: string) =>
  Effect.promise(async () => {
    const query = `query ($transaction: String) { explain(monitor: "deposits", transaction: $transaction) { verdict text summary } }`
    return JSON.stringify((await graphqlData(url, query, { transaction })).explain)
  })

const KINDS = nodeKinds()

for (const kind of KINDS)
  describe.skipIf(kind.isMissing)(
    `a webhook holds what a ${kind.title} node reports as received`,
    { timeout: 240_000 },
    () => {
      it.live("for every kind of address, through forks and a restart", () =>
        Effect.gen(function* () {
          const { node, hook, addresses, serve, server, agrees } = yield* startWalletWatch(kind)
          for (const address of addresses) yield* node.pay(address, "0.29000001")
          const twice = yield* payTwice(node, addresses[2]!)
          assert.include(yield* explain(server.url, twice), "is pending")
          const other = yield* node.pay(yield* node.newAddress(), "1.5")
          yield* node.mine()
          assert.strictEqual(yield* agrees(server.url), addresses.length + 2)
          assert.include(yield* explain(server.url, twice), `0.5 ${kind.unit} to ${kind.segwitPrefix}`)
          assert.match(
            yield* explain(server.url, other),
            new RegExp(`NOT_SELECTED.*The transaction pays .*1\\.5 ${kind.unit}`),
          )

          yield* node.fork(1)
          assert.strictEqual(yield* agrees(server.url), 0)
          yield* node.mine()
          assert.strictEqual(yield* agrees(server.url), addresses.length + 2)
          const minedTwice = eventsAt(hook).flatMap((one) =>
            one.type === "match" && JSON.stringify(one).includes(twice) ? [one.id] : [],
          )
          assert.strictEqual(new Set(minedTwice).size, 4)

          const payInBlocks = Effect.fnUntraced(function* (blocks: number) {
            for (let i = 0; i < blocks; i++) {
              if (i < 2 || i === blocks - 1) yield* node.pay(addresses[i % addresses.length]!, "0.01")
              yield* node.mine()
            }
          })
          for (const depth of [2, 3, 6, 13, 20]) {
            yield* payInBlocks(depth + 1)
            const before = yield* agrees(server.url)
            yield* node.fork(depth)
            assert.isBelow(yield* agrees(server.url), before)
          }
          let running = server
          for (const depth of [1, 20]) {
            yield* payInBlocks(depth + 1)
            yield* agrees(running.url)
            yield* running.kill
            yield* node.fork(depth)
            yield* payInBlocks(1)
            running = yield* serve
            yield* agrees(running.url)
          }

          const delivered = hook.requests.length
          const recheck = `mutation { recheckNetwork(id: "coins", last: 50) { checked found } }`
          const { recheckNetwork } = yield* Effect.promise(() => graphqlData(running.url, recheck))
          assert.deepStrictEqual(recheckNetwork, { checked: 50, found: 0 })
          assert.lengthOf(hook.requests, delivered)
          assert.notInclude(JSON.stringify(server.output), NODE_PASSWORD)
        }),
      )

      it.live("when clocks go back", () =>
        Effect.gen(function* () {
          const { node, track, server, hasRead, agrees, add } = yield* startWalletWatch(kind)
          const now = Math.floor(Date.now() / 1000)
          const mineAt = (seconds: number) => Effect.andThen(node.call("setmocktime", seconds), node.mine())
          const late = yield* node.newAddress()
          yield* node.mine(5)
          yield* node.pay(late, "2")
          // The address is given out before this block. The next blocks claim to be earlier than that.
          const [paid] = yield* mineAt(now + 3000)
          for (let i = 0; i < 3; i++) yield* mineAt(now - 1000)
          const tip = yield* node.call("getblockheader", yield* node.call("getbestblockhash"))
          assert.isBelow(tip.time, (yield* node.call("getblockheader", paid)).time)
          yield* hasRead(server.url)
          yield* track(late)
          yield* add(server.url, [late], new Date((now + 2000) * 1000))
          assert.strictEqual(yield* agrees(server.url), 1)
        }),
      )

      if (kind.title === "Litecoin")
        it.live("for coins that come out of MWEB", () =>
          Effect.gen(function* () {
            const { node, hook, addresses } = yield* startWalletWatch(kind)
            yield* node.mine(431 - (yield* node.height))
            yield* node.pay(yield* node.newAddress("mweb"), "10")
            yield* node.mine(8)
            const hidden = (yield* node.call<ReadonlyArray<any>>("listunspent")).filter(
              ({ vout }) => vout === undefined,
            )
            const spendable = (yield* node.call<ReadonlyArray<any>>("listunspent")).filter(
              ({ vout }) => vout !== undefined,
            )
            assert.isNotEmpty(hidden)
            yield* node.call(
              "lockunspent",
              false,
              spendable.map(({ txid, vout }) => ({ txid, vout })),
            )
            const sent = yield* node.pay(addresses[2]!, "3")
            const [hash] = yield* node.mine()
            // The wallet reports this payment under the sender's txid, which is in no block.
            const last = (yield* node.call("getblock", hash, 2)).tx.at(-1)
            const { n } = last.vout.find(({ value }: { value: number }) => value === 3)
            yield* hook.waitUntil((requests) => requests.length === 1)
            const { event } = heldAt(hook)[0]!
            assert.deepStrictEqual(
              [event.to, event.value, event.transaction.hash, event.output.index],
              [addresses[2], "300000000", last.txid, n],
            )
            assert.notStrictEqual(last.txid, sent)

            // Output 0 of that transaction is the pool of MWEB, with what is left of the 10 coins.
            assert.isAbove(last.vout[0].value, 6)
            const large = yield* watch([node], {
              config: { chain: kind.chain, start: 433 },
              monitor: { selector: { kind: "output", min_value: "100000000" } },
            })
            yield* large.holds(300_000_000)
          }),
        )
    },
  )

for (const kind of KINDS)
  describe.skipIf(kind.isMissing)("init and add", { timeout: 240_000 }, () => {
    it.live(`lead from a ${kind.title} node and an address to a message`, () =>
      Effect.gen(function* () {
        const node = yield* kind.start()
        const cwd = yield* temporaryFolder
        const address = yield* node.newAddress()
        yield* node.pay(address, "1.25")
        yield* node.mine()
        const init = yield* run(cwd, "init", "--yes", "--rpc-url", node.url)
        assert.include(init.text, `The node serves ${kind.title} regtest, at block 111`)
        const add = yield* run(cwd, "add", address, "--yes")
        assert.match(add.text, /^deposits +1 time/m)
        assert.match(add.text, /^funds-leaving /m)
        assert.match(add.text, /--preset NAME(\n .*)*\n +large-transfer needs --set amount=/)
        assert.notInclude(JSON.stringify(contentOf(join(cwd, "my-seeds"))) + init.text + add.text, NODE_PASSWORD)
        const server = yield* startServe({}, { cwd })
        yield* server.waitUntil("it is logged", () =>
          JSON.stringify(server.output).includes(`Deposit: 1.25 ${kind.unit} to ${kind.segwitPrefix}`),
        )
        const [{ txid, vout }] = yield* node.call("listunspent", 1, 9, [address])
        const raw = yield* node.call("createrawtransaction", [{ txid, vout }], { [yield* node.newAddress()]: "1.249" })
        yield* node.call("sendrawtransaction", (yield* node.call("signrawtransactionwithwallet", raw)).hex)
        yield* node.mine()
        yield* server.waitUntil("it alarms", () =>
          JSON.stringify(server.output).includes(`Of 1.25 ${kind.unit} spent in all`),
        )
      }),
    )
  })
