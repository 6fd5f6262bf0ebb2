import { hash } from "node:crypto"
import { isDeepStrictEqual } from "node:util"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import bitcoinRpc from "../../../../plugins/sources/bitcoin-rpc/index.ts"
import { type NodeKind, nodeKinds } from "../../../support/regtest-nodes.ts"
import { startReceiver } from "../../../support/receiver.ts"
import { databaseFile, networkNow, startProcess } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"
import { heldAt } from "./support.ts"

const SEEDS = process.env["SPEND_SEEDS"]?.split(",").map(Number) ?? [1, 2]
const [ROUNDS, STEPS, FEE] = [6, 8, 20_000]

const unitsOf = (coins: number) => Math.round(coins * 1e8)
const coinsOf = (units: number) => (units / 1e8).toFixed(8)

const play = Effect.fnUntraced(function* ({ title, chain, addressTypes: types, start }: NodeKind, seed: number) {
  let draws = 0
  const below = (limit: number) => hash("sha256", `${seed} ${draws++}`, "buffer").readUInt32LE() % limit
  const pick = <A>(all: ReadonlyArray<A>): A => all[below(all.length)]!
  const confirmations = seed % 2 === 0 ? 2 : 0

  // Without MWEB, Litecoin's chain can grow beyond block 431.
  const node = yield* start(title === "Litecoin" ? ["-vbparams=mweb:-2:0"] : [])
  const [hook, path] = [yield* startReceiver(), yield* databaseFile]
  const addresses = yield* Effect.forEach([...types, ...types], (type) => node.newAddress(type))
  const stranger = yield* node.newAddress()
  const synced = node.call("syncwithvalidationinterfacequeue")

  /** Smallest first, including those that are not mined yet. */
  const unspentOf = (owners: ReadonlyArray<string>) =>
    Effect.map(Effect.andThen(synced, node.call<ReadonlyArray<any>>("listunspent", 0, 9999, owners)), (all) =>
      all.filter(({ amount }) => amount > 0.01).toSorted((a, b) => a.amount - b.amount),
    )
  /** Pays a part of the coins to an address, and the rest to the stranger. */
  const send = Effect.fnUntraced(function* (coins: ReadonlyArray<any>, to: string) {
    const total = coins.reduce((sum, { amount }) => sum + unitsOf(amount), -FEE)
    const part = Math.floor(total / 4) + below(Math.floor(total / 4))
    const inputs = coins.map(({ txid, vout }) => ({ txid, vout }))
    const raw = yield* node.call("createrawtransaction", inputs, {
      [stranger]: coinsOf(total - part),
      [to]: coinsOf(part),
    })
    yield* node.call("sendrawtransaction", (yield* node.call("signrawtransactionwithwallet", raw)).hex)
  })
  const payTo = (address: string) => Effect.flatMap(unspentOf([]), (all) => send(all.slice(-1), address))
  const pay = Effect.suspend(() => payTo(pick(addresses)))
  const spend = Effect.flatMap(unspentOf(addresses), (all) =>
    all.length === 0 ? pay : send([...new Set([pick(all), pick(all)])], pick(addresses)),
  )
  /** The node makes one scan at a time, so this waits while the source makes one. */
  const balanceOf = Effect.fnUntraced(function* (address: string) {
    const scan = Effect.exit(node.call("scantxoutset", "start", [`addr(${address})`]))
    const { total_amount } = yield* Effect.flatten(waitFor("the node scans", scan, Exit.isSuccess))
    return unitsOf(total_amount)
  })

  yield* node.mine(10)
  for (let i = 0; i < 3; i++) yield* Effect.forEach(addresses, payTo)
  // These coins are then too old to be found in earlier blocks.
  yield* node.call("generatetoaddress", 300, (yield* node.call("decodescript", "51")).p2sh)

  const config = { chain, urls: [node.url], confirmations, start: 400, poll_interval_ms: 20 }
  const list = { list: "wallets" }
  const open = startProcess(path, { plugins: [bitcoinRpc, webhook] })
  let server = yield* open
  yield* server.resources.putList({ id: "wallets", values: [] })
  yield* server.resources.putSink({ id: "hook", module: "webhook", config: { url: hook.origin } })
  yield* server.resources.putNetwork({ id: "coins", module: "bitcoin-rpc", config })
  for (const selector of [
    { kind: "output", to: list },
    { kind: "spend", from: list },
  ])
    yield* server.resources.putMonitor({ id: selector.kind, network: "coins", selector, sinks: ["hook"] })

  /** The members, each with its balance after the block at which it was added. */
  const openings = new Map<string, { readonly height: number; readonly balance: number }>()
  const computed = Effect.sync(() =>
    Array.from(openings, ([address, { height, balance }]) =>
      heldAt(hook)
        .filter(({ event }) => (event.to ?? event.from) === address && event.block.number > height)
        .reduce((sum, { event }) => sum + (event.kind === "spend" ? -1 : 1) * Number(event.value), balance),
    ),
  )
  /** Mines until all is read, and until the older coins are scanned for. A node with `prevout` needs no scan. */
  const settle = Effect.gen(function* () {
    yield* node.mine(1 + confirmations)
    const isScanned = Effect.gen(function* () {
      const last = (yield* node.height) - confirmations
      yield* waitFor(
        `block ${last} is read`,
        networkNow(server.runtime, "coins"),
        ({ checkpoint }) => checkpoint?.cursor.primary === last,
      )
      if (title === "Bitcoin") return true
      const records = yield* server.storage.records("coins", { after: null, limit: 10_000 })
      if (openings.keys().every((address) => records.some(({ value }) => value === address))) return true
      return yield* Effect.as(node.mine(), false)
    })
    yield* waitFor("the members are scanned", Effect.orDie(isScanned), (is) => is)
  })

  for (let round = 0; round < ROUNDS; round++) {
    const height = yield* node.height
    const changed = round === 0 ? addresses.slice(0, 4) : [...new Set([pick(addresses), pick(addresses)])]
    const [add, remove] = [changed.filter((one) => !openings.has(one)), changed.filter((one) => openings.has(one))]
    for (const address of add) openings.set(address, { height, balance: yield* balanceOf(address) })
    for (const address of remove) openings.delete(address)
    yield* server.resources.changeList("wallets", { add, remove })
    yield* settle
    for (let step = 0; step < STEPS; step++) {
      const restarts = below(8) === 0
      if (restarts) yield* server.close
      for (let i = below(4); i > 0; i--) yield* pick([pay, spend])
      yield* node.mine()
      if (!restarts && below(2) === 0) yield* settle
      // It can reach below the scan, but not below the opening balances.
      if (below(3) === 0) yield* node.fork(Math.min(1 + below(6), (yield* node.height) - height))
      if (restarts) server = yield* open
    }
    yield* settle
    const reported = yield* Effect.forEach([...openings.keys()], balanceOf)
    yield* waitFor(`round ${round} ends with ${reported}`, computed, (now) => isDeepStrictEqual(now, reported))
  }
  assert.isAbove(heldAt(hook).filter(({ event }) => event.kind === "spend").length, 5)
  for (const { error } of yield* server.resources.monitors) assert.isNull(error)
})

for (const kind of nodeKinds())
  describe.skipIf(kind.isMissing)(
    `an opening balance plus outputs minus spends is what a ${kind.title} node reports`,
    { timeout: 240_000 },
    () => {
      for (const seed of SEEDS)
        it.live(`through payments, forks, restarts and changes of the list, with seed ${seed}`, () => play(kind, seed))
    },
  )
