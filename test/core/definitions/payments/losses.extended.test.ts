import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { ALICE, BOB, DAI, scenario, SOLANA_USDC, tokenDeposits } from "./support.ts"

const ADDRESS_LOST = /so later payments to (it|them) are neither credited nor set aside/

const BITCOIN_ADDRESSES = ["1A1zP1eP5QGefi2DMPTfTL5SLmv7DivfNa", "bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4"]
const SOLANA_WALLETS = ["9WzDXwBbmkg8ZTbNMqUxvQRAyrZzDsGYdLVL9zYtAWWM", "5Q544fKrFoe6tsEbD7S8EmxGTJYAKtTVhAW5Q5pge4j1"]

const onSolana = (selector: object) => ({
  id: "sol",
  network: "solana",
  sinks: ["ledger"],
  selector: { kind: "token_balance", mint: SOLANA_USDC, owner: SOLANA_WALLETS, include: ["payment"], ...selector },
})

describe("an address that an edit takes from a payment monitor", () => {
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
