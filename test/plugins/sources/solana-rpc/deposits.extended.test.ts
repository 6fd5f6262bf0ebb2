import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { SOL, transferSol, transferTokens } from "../../../support/solana-ledger.ts"
import { close, handOver, open, start, wrap } from "./wallets.ts"
import { alice, bob, carol, payAlice, toAlice, watch } from "./watch.ts"

describe("deposits on Solana", () => {
  it.live("are not made by a change of owner, which a field marks", () =>
    Effect.gen(function* () {
      const { ledger, usd, a, b, generate, run } = yield* start
      const monitors = yield* generate(a.usd)
      ledger.send([handOver(a.usd, alice, carol)])
      ledger.send([handOver(a.usd, carol, alice), transferTokens(usd, b.usd, bob, a.usd, 5_000_000n)])
      assert.deepStrictEqual(yield* (yield* run(monitors)).texts, [
        "Deposit: Alice received 5 USD from Bob, and the token account changed its owner",
      ])
      const { events } = yield* run({ all: { kind: "token_balance", account: a.usd } })
      assert.deepStrictEqual(
        events.map((one) => `${one.direction} ${one.value / 1e6} ${one.received / 1e6} ${one.owner_changed}`),
        ["out 1000 0 true", "in 1000 0 true", "out 1000 0 true", "in 1005 5 true"],
      )
    }),
  )

  it.live.each([{}, { amount: "0.001" }])("count wrapped SOL once, and no rent, with %j", (values) =>
    Effect.gen(function* () {
      const { ledger, sol, a, generate, run } = yield* start
      const monitors = yield* generate(alice, values)
      ledger.send(wrap(bob, a.wrapped, 2n * SOL))
      ledger.send([close(a.wrapped, alice)], { payer: alice })
      ledger.send([open(a.wrapped, alice, sol, bob), ...wrap(alice, a.wrapped, SOL)], { payer: alice })
      for (const step of wrap(alice, a.wrapped, SOL)) ledger.send([step])
      ledger.send([close(a.wrapped, alice), transferSol(carol, alice, 3n * SOL)])
      ledger.send([open(a.wrapped, alice, sol, alice), ...wrap(bob, a.wrapped, 4n * SOL)], { payer: alice })
      assert.deepStrictEqual(yield* (yield* run(monitors)).texts, [
        "Deposit: Alice received 2 wrapped SOL from Bob",
        "Deposit: Alice received 3 SOL from Carol, besides funds of its own",
        "Deposit: Alice received 4 wrapped SOL from Bob",
      ])
    }),
  )

  it.live("have signers and other changes only if they include them, and no sender if it is in doubt", () =>
    Effect.gen(function* () {
      const { ledger, usd, b, c, run } = yield* start
      ledger.send([transferSol(bob, alice, SOL), transferTokens(usd, c.usd, carol, b.usd, 7n)], { payer: bob })
      ledger.send([transferSol(bob, alice, SOL), transferSol(carol, ledger.payer, 2n * SOL)])
      const { eventsOf } = yield* run({ plain: toAlice, full: { ...toAlice, include: ["signers", "changes"] } })
      const [{ sender, transaction, ...rest }, doubtful] = eventsOf("full")
      const { signers, changes, ...plain } = transaction
      assert.deepStrictEqual([sender, doubtful.sender, signers], [bob, null, [bob, carol]])
      assert.sameDeepMembers(changes, [
        { owner: bob, account: bob, mint: null, decimals: 9, direction: "out", value: `${SOL + 10_000n}` },
        { owner: carol, account: c.usd, mint: usd.address, decimals: 6, direction: "out", value: "7" },
        { owner: bob, account: b.usd, mint: usd.address, decimals: 6, direction: "in", value: "7" },
      ])
      assert.deepStrictEqual(eventsOf("plain")[0], { ...rest, transaction: plain })
    }),
  )

  it.live("wait for a node that has the token balances, without which unwrapping looks like a payment", () =>
    Effect.gen(function* () {
      const { ledger, node, generate } = yield* start
      const [coin] = Object.values(yield* generate(alice))
      node.alter = (_, result) => {
        for (const { meta } of result?.transactions ?? []) meta.preTokenBalances = null
        return result
      }
      const { stuck } = yield* watch({ ...node.config, start: payAlice(ledger, 1) }, { coin })
      yield* stuck(/has not recorded the token balances/)
    }),
  )

  it.live("warn of a monitor of the preset that does not test `received`", () =>
    Effect.gen(function* () {
      const { resources, generate } = yield* start
      const [coin] = Object.values(yield* generate(alice))
      const { predicate: _, ...old } = { ...coin!, selector: toAlice }
      assert.include((yield* resources.putMonitor(old)).warning, "received > 0")
      assert.include((yield* resources.putMonitor({ ...old, id: "renamed" })).warning, "received > 0")
      for (const fine of [coin, { ...old, predicate: "received > 0" }, { ...old, id: "rise", message: "It rose" }])
        assert.isNull((yield* resources.putMonitor(fine)).warning)
    }),
  )

  it.live("are no loss when they are wrapped, until that account is handed to a thief", () =>
    Effect.gen(function* () {
      const { ledger, a, generate, run } = yield* start
      const monitors = yield* generate(alice, {}, "funds-leaving")
      ledger.send(wrap(alice, a.wrapped, 905n * SOL))
      const theft = ledger.send([handOver(a.wrapped, alice, carol)])
      assert.deepStrictEqual(
        (yield* run(monitors)).events.map(({ transaction, percent, receiver }) => [
          transaction.hash,
          percent,
          receiver,
        ]),
        [[theft, 90, carol]],
      )
    }),
  )
})
