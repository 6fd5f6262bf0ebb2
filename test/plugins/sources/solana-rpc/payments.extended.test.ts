import { hash } from "node:crypto"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { solanaDeposits } from "../../../../plugins/sources/solana-rpc/index.ts"
import { releaseNewDatabase } from "../../../support/hold.ts"
import { addressOf, SOL, transferSol, transferTokens } from "../../../support/solana-ledger.ts"
import { close, start, sync, wrap } from "./wallets.ts"
import { alice, bob, carol, payAlice, toAlice, watch } from "./watch.ts"

const include = ["payment"]

const paymentsIn = (events: ReadonlyArray<any>) => events.flatMap(({ payment }) => payment ?? [])

describe("a payment on Solana", () => {
  it.live.each([
    ["mainnet", "5eykt4UsFv8P8NJdTREpY1vzqKqZKvdpKuc147dw2N9d", "solana:5eykt4UsFv8P8NJdTREpY1vzqKqZKvdp"],
    ["devnet", "EtWTRABZaYq6iMfeYKouRu166VU2xqa1wcaWoxPkrZBG", "solana:EtWTRABZaYq6iMfeYKouRu166VU2xqa1"],
  ] as const)(
    "has its frozen id on %s, however the config names that, and changes no match's id",
    ([name, genesis, chain]) =>
      Effect.gen(function* () {
        const { ledger, node } = yield* start
        node.alter = ({ method }, result) => (method === "getGenesisHash" ? genesis : result)
        const transaction = ledger.send([transferSol(bob, alice, SOL)], { payer: bob })
        const slot = ledger.mine()
        const matchOf = Effect.fnUntraced(function* (config: object, coin: object) {
          const { runtime, reached, matches } = yield* watch({ url: node.url, start: slot, ...config }, { coin })
          yield* releaseNewDatabase(runtime)
          yield* reached(slot)
          return matches[0]!
        }, Effect.scoped)
        const plain = yield* matchOf({}, toAlice)
        const id = hash("sha256", `${chain} ${transaction} - ${alice} 1000000000 1`)
        const payment = { id, chain, asset: null, from: bob, to: alice, amount: "1000000000", transaction }
        for (const config of [{}, { chain: name }, { chain: genesis }]) {
          const match = yield* matchOf(config, { ...toAlice, include })
          assert.deepStrictEqual([match.id, match.payment_id, match.event], [plain.id, id, { ...plain.event, payment }])
        }
        assert.notProperty(plain, "payment_id")
      }),
  )

  it.live("has one id for its owner and its account, as SOL and as a token", () =>
    Effect.gen(function* () {
      const { ledger, usd, a, b, run } = yield* start
      const inTokens = ledger.send([transferTokens(usd, b.usd, bob, a.usd, 7n)])
      const split = ledger.send([...wrap(bob, a.wrapped, 2n * SOL), transferSol(bob, a.wrapped, 2n * SOL)])
      const unsynced = ledger.send([transferSol(carol, a.wrapped, 3n * SOL)])
      ledger.mine()
      ledger.send([sync(a.wrapped)])
      const beside = ledger.send([close(a.wrapped, alice), transferSol(carol, alice, 4n * SOL)])
      const { eventsOf, events, resources } = yield* run({
        wallet: { kind: "native_balance", address: alice, include },
        owner: { kind: "token_balance", owner: alice, include },
        accounts: { kind: "token_balance", account: [a.usd, a.wrapped], include: ["changes", "payment"] },
        natively: { kind: "native_balance", address: a.wrapped, include },
      })
      const payments = paymentsIn([...eventsOf("owner"), ...eventsOf("wallet")])
      assert.deepStrictEqual(
        payments.map(({ transaction, asset, from, to, amount }) => [transaction, asset, from, to, BigInt(amount)]),
        [
          [inTokens, usd.address, bob, alice, 7n],
          [split, null, bob, alice, 2n * SOL],
          [split, null, bob, alice, 2n * SOL],
          [unsynced, null, carol, alice, 3n * SOL],
          [beside, null, carol, alice, 4n * SOL],
        ],
      )
      assert.deepStrictEqual(paymentsIn(eventsOf("accounts")), paymentsIn(eventsOf("owner")))
      assert.deepStrictEqual(paymentsIn(eventsOf("natively")), [{ ...payments[3], to: a.wrapped }])
      assert.strictEqual(new Set(paymentsIn(events).map(({ id }) => id)).size, 5)
      assert.include(JSON.stringify(yield* resources.explain("owner", { transaction: inTokens })), payments[0].id)
    }),
  )

  it.live("waits for a node that has the token balances, without which unwrapping looks like one", () =>
    Effect.gen(function* () {
      const { ledger, node } = yield* start
      node.alter = (_, result) => {
        for (const { meta } of result?.transactions ?? []) meta.preTokenBalances = null
        return result
      }
      const { stuck } = yield* watch({ ...node.config, start: payAlice(ledger, 1) }, { coin: { ...toAlice, include } })
      yield* stuck(/has not recorded the token balances/)
    }),
  )
})

describe("solanaDeposits", () => {
  it.live("reports what strangers pay in the coin and the named tokens, and nothing that own wallets pay", () =>
    Effect.gen(function* () {
      const { ledger, node, usd, a, b, c } = yield* start
      const dave = addressOf("dave")
      ledger.setBalance(dave, 100n * SOL)
      ledger.send([transferSol(bob, alice, SOL)])
      ledger.send([transferTokens(usd, b.usd, bob, a.usd, 2n)])
      ledger.send(wrap(bob, a.wrapped, 3n * SOL))
      yield* Effect.promise(() => ledger.mintTo(usd, alice, 4n))
      ledger.send([transferSol(bob, a.wrapped, 2n * SOL), transferSol(ledger.payer, a.wrapped, 3n * SOL)])
      ledger.send([sync(a.wrapped)], { payer: carol })

      yield* Effect.promise(() => ledger.mintTo(ledger.createMint("spam", 6), alice, 9n))
      ledger.send([transferSol(carol, alice, 9n * SOL), transferTokens(usd, c.usd, carol, a.usd, 9n)])
      ledger.send([transferSol(dave, alice, 9n * SOL)])
      ledger.send([transferSol(carol, alice, 9n * SOL), transferSol(dave, alice, 9n * SOL)], { payer: carol })
      ledger.send([close(a.wrapped, alice)])
      const slot = ledger.mine()
      const [coin, tokens] = solanaDeposits({ network: "sol", list: "customers", tokens: [usd.address], own: ["hot"] })
      const lists = [
        { id: "customers", values: [alice, dave] },
        { id: "hot", values: [carol] },
      ]
      const { matches, reached } = yield* watch({ ...node.config, start: slot }, { coin, tokens }, { lists })
      yield* reached(slot)
      assert.deepStrictEqual(
        paymentsIn(matches.map(({ event }) => event)).map(({ asset, amount }) => [asset, BigInt(amount)]),
        [
          [null, SOL],
          [usd.address, 2n],
          [null, 3n * SOL],
          [usd.address, 4n],
          [null, 5n * SOL],
        ],
      )
      assert.lengthOf(matches, 5)
    }),
  )
})
