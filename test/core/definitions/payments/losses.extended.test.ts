import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Resources } from "../../../../core/index.ts"
import { evmDeposits } from "../../../../plugins/sources/evm-rpc/index.ts"
import { transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { databaseFile, networkNow } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"
import { ALICE, BOB, DAI, scenario, seedOf, SOLANA_USDC, SOLANA_USDT, tokenDeposits, USDC } from "./support.ts"

const ADDRESS_LOST = /so payments to (it|them) are not credited/
const TOKEN_LOST = /no longer watch(es)? the token/

const BITCOIN_ADDRESSES = ["1A1zP1eP5QGefi2DMPTfTL5SLmv7DivfNa", "bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4"]
const SOLANA_WALLETS = ["9WzDXwBbmkg8ZTbNMqUxvQRAyrZzDsGYdLVL9zYtAWWM", "5Q544fKrFoe6tsEbD7S8EmxGTJYAKtTVhAW5Q5pge4j1"]

const onSolana = (selector: object) => ({
  id: "sol",
  network: "solana",
  sinks: ["ledger"],
  selector: { kind: "token_balance", mint: SOLANA_USDC, owner: SOLANA_WALLETS, include: ["payment"], ...selector },
})

describe("an address that an edit takes from a payment monitor while its network waits for confirmations", () => {
  it.live(
    "is warned of if it leaves the selector, the monitor takes another list, or it leaves the predicate, but not if it leaves a list",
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
      assert.match(warning!, ADDRESS_LOST)
      assert.include(warning, BOB)
      assert.notInclude(warning, ALICE)

      yield* resources.putMonitor(tokenDeposits({ args: undefined }, { predicate: "payment.to in list('customers')" }))
      assert.isUndefined((yield* resources.changeList("customers", { remove: [BOB] })).warning)
      const inPredicate = (...addresses: ReadonlyArray<string>) =>
        resources.putMonitor(
          tokenDeposits({ args: undefined }, { predicate: `args.to in ${JSON.stringify(addresses)}` }),
        )
      assert.isNull((yield* inPredicate(ALICE, BOB)).warning)
      assert.include((yield* inPredicate(ALICE)).warning, BOB)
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
      const monitors = [onBitcoin(BITCOIN_ADDRESSES), onSolana({})]
      const { resources } = yield* start({ resources: { networks: [btc(), solana], sinks: [ledger], monitors } })
      assert.include((yield* resources.putMonitor(onBitcoin(BITCOIN_ADDRESSES[0]))).warning, BITCOIN_ADDRESSES[1]!)
      assert.include((yield* resources.putMonitor(onSolana({ owner: SOLANA_WALLETS[0] }))).warning, SOLANA_WALLETS[1]!)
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
      const [coin, tokens] = evmDeposits({ network: "eth", list: "customers", tokens: [USDC], own: [] })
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

describe("the backfill that a warning names delivers the deposit that was missed", () => {
  type Step = (resources: Resources["Service"]) => Effect.Effect<{ readonly warning?: string | null }, unknown>
  const changes: Record<string, { readonly lose: Step; readonly undo: Step }> = {
    "after an address has left": {
      lose: (resources) => resources.putMonitor(tokenDeposits({ args: { to: ALICE } })),
      undo: (resources) => resources.putMonitor(tokenDeposits()),
    },
    "after a minimum was raised": {
      lose: (resources) => resources.putMonitor(tokenDeposits({}, { predicate: "payment.amount >= 1000" })),
      undo: (resources) => resources.putMonitor(tokenDeposits()),
    },
    "after a token has left": {
      lose: (resources) => resources.putMonitor(tokenDeposits({ address: DAI })),
      undo: (resources) => resources.putMonitor(tokenDeposits()),
    },
  }
  for (const [title, { lose, undo }] of Object.entries(changes)) {
    it.live(
      title,
      scenario(function* ({ start, sound, chain, receiver }) {
        const log = transfer(1, 2, 3, 700)
        const receiverTopic = `0x${BOB.slice(2).toLowerCase().padStart(64, "0")}`
        chain.mine(1, [{ ...log, address: USDC.toLowerCase(), topics: log.topics.with(2, receiverTopic) }])
        const { resources, runtime } = yield* start({ resources: sound }, { reads: true })
        const readTo = (block: number) =>
          waitFor(
            `block ${block}`,
            networkNow(runtime, "eth"),
            ({ checkpoint }) => checkpoint?.cursor.primary === block,
          )
        yield* readTo(19)
        const { warning } = yield* lose(resources)
        assert.include(warning, "the blocks 20 to 31")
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
