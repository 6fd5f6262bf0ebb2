import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Resources } from "../../../../core/index.ts"
import { evmDeposits } from "../../../../plugins/sources/evm-rpc/index.ts"
import { solanaDeposits } from "../../../../plugins/sources/solana-rpc/index.ts"
import { transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { databaseFile, networkNow } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"
import { ALICE, BOB, DAI, scenario, seedOf, SOLANA_USDC, SOLANA_USDT, tokenDeposits, USDC } from "./support.ts"

const ADDRESS_LOST = /still wait for confirmations/
const TOKEN_LOST = /no longer watch(es)? the token/

const BITCOIN_ADDRESSES = ["1A1zP1eP5QGefi2DMPTfTL5SLmv7DivfNa", "bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4"]
const SOLANA_WALLETS = ["9WzDXwBbmkg8ZTbNMqUxvQRAyrZzDsGYdLVL9zYtAWWM", "5Q544fKrFoe6tsEbD7S8EmxGTJYAKtTVhAW5Q5pge4j1"]

const onSolana = (selector: object) => ({
  id: "sol",
  network: "solana",
  sinks: ["ledger"],
  selector: { kind: "token_balance", mint: SOLANA_USDC, owner: SOLANA_WALLETS, include: ["payment"], ...selector },
})

describe("an address that leaves a payment monitor while its network waits for confirmations", () => {
  it.live(
    "is named in the log and in the result, with a backfill from the first unread block",
    scenario(function* ({ start, sound, logged }) {
      const { resources, runtime, serve } = yield* start({ resources: sound }, { reads: true })
      yield* waitFor("block 18", networkNow(runtime, "eth"), ({ checkpoint }) => checkpoint?.cursor.primary === 18)
      const ask = yield* serve
      const { changeList } = yield* ask(`mutation { changeList(id: "customers", remove: ["${BOB}"]) { warning } }`)
      assert.include(changeList.warning, BOB)
      assert.include(changeList.warning, "afterHead: true")
      assert.include(changeList.warning, "`blockwatcher backfill deposits --from 19 --sink ledger`")
      assert.deepStrictEqual(logged(ADDRESS_LOST), [`Warn: ${changeList.warning}`])

      assert.include((yield* resources.putList({ id: "customers", values: [BOB] })).warning, ALICE)
      assert.lengthOf(logged(ADDRESS_LOST), 1)

      const later = yield* ask("{ lists { warning } monitors { warning } faults { code } }")
      assert.deepStrictEqual(later, {
        lists: [{ warning: null }],
        monitors: [{ warning: null }],
        faults: [],
      })
    }),
  )

  it.live(
    "is not warned of if afterHead is set, also when it then leaves its seed file",
    scenario(function* ({ start, sound, customers, logged }) {
      const { resources, seeds } = yield* start({ resources: sound }, { reads: true })
      const first = yield* resources.changeList("customers", { remove: [ALICE], afterHead: true })
      const second = yield* resources.changeList("customers", { remove: [BOB], afterHead: false })
      yield* seeds.apply([seedOf("list", { ...customers, values: [DAI] })])
      assert.deepStrictEqual([first.warning, second.warning], [undefined, undefined])
      assert.isEmpty(logged(ADDRESS_LOST))
    }),
  )

  it.live(
    "is not warned of if nothing can be lost",
    scenario(function* ({ start, sound, eth, ledger, logged }) {
      const lists = ["customers", "own", "alarmed"].map((id) => ({ id, values: [ALICE, BOB] }))
      const monitors = [
        tokenDeposits({}, { predicate: "!(args.from in list('own'))" }),
        tokenDeposits({ include: [], args: { to: { list: "alarmed" } } }, { id: "alarm" }),
        tokenDeposits({ args: { to: { list: "alarmed" } } }, { id: "disabled", enabled: false }),
      ]
      const { resources } = yield* start({ resources: { ...sound, lists, monitors } })
      yield* resources.changeList("own", { remove: [ALICE] })
      yield* resources.changeList("alarmed", { remove: [ALICE] })
      yield* resources.changeList("customers", { add: [DAI], remove: [USDC] })
      // The matches that wait at a sink are stored already.
      yield* resources.putSink({ ...ledger, confirmations: 12 })
      yield* resources.putNetwork(eth({ confirmations: 0 }))
      yield* resources.changeList("customers", { remove: [ALICE] })
      assert.isEmpty(logged(ADDRESS_LOST))
    }),
  )

  it.live(
    "is warned of by `resources` and seeds at a start, by a reload and by apply",
    scenario(function* ({ start, sound, logged }) {
      const path = yield* databaseFile
      const listOf = (...values: ReadonlyArray<string>) => ({ id: "customers", values })
      yield* Effect.scoped(start({ path, resources: { ...sound, lists: [listOf(ALICE, BOB, USDC, DAI)] } }))
      assert.isEmpty(logged(ADDRESS_LOST))
      yield* Effect.scoped(start({ path, resources: { ...sound, lists: [listOf(ALICE, BOB, USDC)] } }))
      assert.include(logged(ADDRESS_LOST).join(), DAI)
      const { resources, seeds } = yield* start({ path, seeds: [seedOf("list", listOf(ALICE, BOB))] })
      assert.include(logged(ADDRESS_LOST).join(), USDC)
      yield* seeds.apply([seedOf("list", listOf(ALICE))])
      assert.include(logged(ADDRESS_LOST).join(), BOB)

      const files = [seedOf("list", listOf(BOB))]
      assert.include((yield* resources.applySeeds(files, { dryRun: true })).warnings.join(), ALICE)
      assert.isEmpty(logged(ADDRESS_LOST))
      assert.include((yield* resources.applySeeds(files)).warnings.join(), ALICE)
      assert.lengthOf(logged(ADDRESS_LOST), 1)
    }),
  )

  it.live(
    "is warned of if it leaves the selector, the monitor takes another list, or the list is in the predicate",
    scenario(function* ({ start, sound, customers }) {
      const { resources } = yield* start({
        resources: { ...sound, lists: [customers, { id: "few", values: [ALICE] }] },
      })
      const warningOf = (to: unknown) =>
        Effect.map(resources.putMonitor(tokenDeposits({ args: { to } })), ({ warning }) => warning)
      assert.isNull(yield* warningOf([BOB.toLowerCase(), ALICE]))
      assert.isNull(yield* warningOf([ALICE, BOB, DAI]))
      assert.include(yield* warningOf([ALICE, BOB]), DAI)
      assert.isNull(yield* warningOf({ list: "customers" }))
      const warning = yield* warningOf({ list: "few" })
      assert.include(warning, BOB)
      assert.notInclude(warning, ALICE)

      yield* resources.putMonitor(tokenDeposits({ args: undefined }, { predicate: "payment.to in list('customers')" }))
      assert.match((yield* resources.changeList("customers", { remove: [BOB] })).warning!, ADDRESS_LOST)
      const inPredicate = (...addresses: ReadonlyArray<string>) =>
        resources.putMonitor(
          tokenDeposits({ args: undefined }, { predicate: `args.to in ${JSON.stringify(addresses)}` }),
        )
      assert.isNull((yield* inPredicate(ALICE, BOB)).warning)
      assert.include((yield* inPredicate(ALICE)).warning, BOB)
    }),
  )

  it.live(
    "is not warned of if it leaves the own wallets of declared deposits",
    scenario(function* ({ start, sound, eth, solana, customers }) {
      const lists = [
        customers,
        { id: "sol", values: [] },
        { id: "own", values: [ALICE] },
        { id: "sol-own", values: SOLANA_WALLETS },
      ]
      const monitors = [
        ...evmDeposits({ network: "eth", list: "customers", tokens: [USDC], own: ["own"] }),
        ...solanaDeposits({ network: "solana", list: "sol", own: ["sol-own"] }),
      ]
      const { resources } = yield* start({ resources: { ...sound, networks: [eth(), solana], lists, monitors } })
      for (const id of ["own", "sol-own"]) assert.isUndefined((yield* resources.putList({ id, values: [] })).warning)
      const { warning } = yield* resources.changeList("customers", { remove: [BOB] })
      assert.include(warning, 'the monitors "eth-customers-coin", "eth-customers-tokens" no longer watch')
    }),
  )

  it.live(
    "is warned of on Bitcoin and Solana",
    scenario(function* ({ start, btc, solana, ledger }) {
      const onBitcoin = (to: unknown) => ({
        id: "btc",
        network: "btc",
        sinks: ["ledger"],
        selector: { kind: "output", to, include: ["payment"] },
      })
      const lists = [
        { id: "btc", values: BITCOIN_ADDRESSES },
        { id: "sol", values: SOLANA_WALLETS },
      ]
      const monitors = [onBitcoin(BITCOIN_ADDRESSES), onSolana({})]
      const { resources } = yield* start({ resources: { networks: [btc(), solana], sinks: [ledger], lists, monitors } })
      assert.include((yield* resources.putMonitor(onBitcoin(BITCOIN_ADDRESSES[0]))).warning, BITCOIN_ADDRESSES[1]!)
      assert.include((yield* resources.putMonitor(onSolana({ owner: SOLANA_WALLETS[0] }))).warning, SOLANA_WALLETS[1]!)
      yield* resources.putMonitor(onBitcoin({ list: "btc" }))
      yield* resources.putMonitor(onSolana({ owner: { list: "sol" } }))
      for (const { id, values } of lists)
        assert.match((yield* resources.changeList(id, { remove: values })).warning!, ADDRESS_LOST)
    }),
  )
})

describe("a payment monitor that loses a token", () => {
  it.live(
    "names the token and the backfill, whatever the network waits for",
    scenario(function* ({ start, sound, eth, logged }) {
      const networks = [eth({ chain_id: 31337, confirmations: 0 })]
      const { resources, seeds } = yield* start({ resources: { ...sound, networks } })
      assert.isNull((yield* resources.putMonitor(tokenDeposits({ address: [USDC, DAI] }))).warning)

      const tried = yield* resources.putMonitor(tokenDeposits(), { validateOnly: true })
      assert.match(tried.warning!, new RegExp(`${DAI}.*blockwatcher backfill deposits --from \\w+ --sink ledger`))
      assert.include(
        (yield* resources.applySeeds([seedOf("monitor", tokenDeposits())], { dryRun: true })).warnings.join(),
        DAI,
      )
      assert.isEmpty(logged(TOKEN_LOST))

      yield* seeds.apply([seedOf("monitor", tokenDeposits())])
      assert.deepStrictEqual(logged(TOKEN_LOST), [`Warn: ${tried.warning}`])
      assert.isNull((yield* resources.monitors)[0]!.warning)
    }),
  )

  it.live(
    "is warned of if the token leaves a list or the predicate, or is a mint",
    scenario(function* ({ start, sound, eth, solana, customers }) {
      const lists = [customers, { id: "tokens", values: [USDC, DAI] }]
      const monitors = [tokenDeposits({ address: { list: "tokens" } }), onSolana({ mint: [SOLANA_USDC, SOLANA_USDT] })]
      const { resources } = yield* start({ resources: { ...sound, networks: [eth(), solana], lists, monitors } })
      const { warning } = yield* resources.changeList("tokens", { remove: [DAI] })
      assert.match(warning!, TOKEN_LOST)
      assert.notMatch(warning!, ADDRESS_LOST)

      const inPredicate = (...tokens: ReadonlyArray<string>) =>
        resources.putMonitor(
          tokenDeposits({ address: undefined }, { predicate: `payment.asset in ${JSON.stringify(tokens)}` }),
        )
      assert.isNull((yield* inPredicate(USDC, DAI)).warning)
      assert.match((yield* inPredicate(USDC)).warning!, TOKEN_LOST)
      assert.include((yield* resources.putMonitor(onSolana({}))).warning, SOLANA_USDT)
    }),
  )

  it.live(
    "is warned of if the last declared token goes with its monitor, but not if that monitor is renamed",
    scenario(function* ({ start, sound, logged }) {
      const path = yield* databaseFile
      const deploy = (monitors: ReadonlyArray<any>) =>
        Effect.scoped(start({ path, prune: true, resources: { ...sound, monitors } }))
      const [coin, tokens] = evmDeposits({ network: "eth", list: "customers", tokens: [USDC] })
      yield* deploy([coin, tokens])
      yield* deploy([coin, { ...tokens, id: "renamed" }])
      assert.isEmpty(logged(TOKEN_LOST))
      yield* deploy([coin])
      assert.include(logged(TOKEN_LOST).join(), USDC)
    }),
  )

  it.live(
    "is not warned of if it is an alarm, or names its tokens for the first time",
    scenario(function* ({ start, sound, logged }) {
      const alarm = (address: ReadonlyArray<string>) => tokenDeposits({ address, include: [] }, { id: "alarm" })
      const monitors = [tokenDeposits({ address: undefined }), alarm([USDC, DAI])]
      const { resources } = yield* start({ resources: { ...sound, monitors } })
      assert.isNull((yield* resources.putMonitor(tokenDeposits())).warning)
      assert.isNull((yield* resources.putMonitor(alarm([USDC]))).warning)
      assert.isEmpty(logged(TOKEN_LOST))
    }),
  )
})

it.live(
  "a payment monitor that is disabled and enabled again names the backfill both times, and an alarm does not",
  scenario(function* ({ start, sound, logged }) {
    const monitors = [tokenDeposits(), tokenDeposits({ include: [] }, { id: "alarm" })]
    const { resources, runtime } = yield* start({ resources: { ...sound, monitors } }, { reads: true })
    yield* waitFor("block 18", networkNow(runtime, "eth"), ({ checkpoint }) => checkpoint?.cursor.primary === 18)
    const disabled = yield* resources.updateMonitor({ id: "deposits", enabled: false })
    assert.include(disabled.warning, "`blockwatcher backfill deposits --from 19 --sink ledger`")
    const enabled = yield* resources.updateMonitor({ id: "deposits", enabled: true })
    assert.match(enabled.warning!, /was disabled.*`blockwatcher backfill deposits --from \w+ --sink ledger`/)
    assert.isNull((yield* resources.updateMonitor({ id: "alarm", enabled: false })).warning)
    assert.isNull((yield* resources.updateMonitor({ id: "alarm", enabled: true })).warning)
    assert.deepStrictEqual(logged(/backfill/), [`Warn: ${disabled.warning}`, `Warn: ${enabled.warning}`])
    assert.isNull((yield* resources.updateMonitor({ id: "deposits", title: "Deposits" })).warning)
  }),
)

describe("the backfill that a warning names delivers the deposit that was missed", () => {
  type Step = (resources: Resources["Service"]) => Effect.Effect<{ readonly warning?: string | null }, unknown>
  const changes: Record<string, { readonly lose: Step; readonly undo: Step }> = {
    "after an address has left": {
      lose: (resources) => resources.changeList("customers", { remove: [BOB] }),
      undo: (resources) => resources.changeList("customers", { add: [BOB] }),
    },
    "after a token has left": {
      lose: (resources) => resources.putMonitor(tokenDeposits({ address: DAI })),
      undo: (resources) => resources.putMonitor(tokenDeposits()),
    },
    "after the monitor was disabled": {
      lose: (resources) => resources.updateMonitor({ id: "deposits", enabled: false }),
      undo: (resources) => resources.updateMonitor({ id: "deposits", enabled: true }),
    },
  }
  for (const [title, { lose, undo }] of Object.entries(changes)) {
    it.live(
      title,
      scenario(function* ({ start, sound, chain, receiver }) {
        const log = transfer(1, 2, 3, 700)
        const receiverTopic = `0x${BOB.slice(2).toLowerCase().padStart(64, "0")}`
        chain.mine(1, [{ ...log, address: USDC.toLowerCase(), topics: log.topics.with(2, receiverTopic) }])
        // The alarm keeps the network reading while the other monitor is disabled.
        const alarm = tokenDeposits({ include: [] }, { id: "alarm", sinks: [] })
        const program = { resources: { ...sound, monitors: [...sound.monitors, alarm] } }
        const { resources, runtime } = yield* start(program, { reads: true })
        const readTo = (block: number) =>
          waitFor(
            `block ${block}`,
            networkNow(runtime, "eth"),
            ({ checkpoint }) => checkpoint?.cursor.primary === block,
          )
        yield* readTo(19)
        const { warning } = yield* lose(resources)
        chain.mine(20)
        yield* readTo(39)
        assert.isEmpty(receiver.requests)

        yield* undo(resources)
        chain.mine(1)
        const [, monitor, from, sink] = /backfill (\S+) --from (\d+) --sink (\w+)/.exec(warning!)!
        yield* resources.backfillMonitor(monitor!, { from: Number(from), sinks: [sink!] })
        const [request] = yield* receiver.waitUntil(({ length }) => length > 0)
        assert.include(request!.body.toString(), '"amount":"700"')
      }),
    )
  }
})
