import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import * as token from "@solana-program/token"
import type { Address, Instruction } from "@solana/kit"
import { Effect, Stream } from "effect"
import type { Match } from "../../../../core/index.ts"
import { fundsLeaving } from "../../../../plugins/sources/solana-rpc/funds/preset.ts"
import type { Inspected } from "../../../../plugins/sources/solana-rpc/inspect.ts"
import { temporaryFolder } from "../../../support/process.ts"
import {
  addressOf,
  associatedAccountOf,
  signer,
  SOL,
  SolanaLedger,
  transferSol,
  transferTokens,
} from "../../../support/solana-ledger.ts"
import { NodeError, solanaNode } from "../../../support/solana-node.ts"
import { waitFor } from "../../../support/wait.ts"
import { handOver, open } from "./wallets.ts"
import { alice, bob as cold, carol as thief, watch } from "./watch.ts"

const USD = 10n ** 6n
const HOURS = 3600
const network = { names: { [alice]: "Alice", [thief]: "Thief" }, journalDepth: 10 }

/** Alice has 100 SOL and 1,000 USDC. */
const start = Effect.gen(function* () {
  const ledger = new SolanaLedger()
  const usdc = ledger.createMint("EPjFWdd5AufqSSqeM2qN1xzybapC8G4wEGGkZwyTDt1v", 6)
  const give = (owner: Address, amount: bigint, mint = usdc) => Effect.promise(() => ledger.mintTo(mint, owner, amount))
  const accounts = { own: yield* give(alice, 1000n * USD), cold: yield* give(cold, 0n), thief: yield* give(thief, 0n) }
  ledger.setBalance(alice, 100n * SOL)
  ledger.setBalance(thief, SOL)
  ledger.mine()
  const node = yield* solanaNode(ledger)
  const { resources } = yield* watch({ ...node.config, poll_interval_ms: 60_000 }, {}, { network })
  const generate = Effect.fnUntraced(function* (address: string, values: object = {}) {
    const inspection = yield* resources.inspectAddress("sol", address)
    return (yield* resources.generateMonitors(inspection, "funds-leaving", values)).map(({ definition }) => definition)
  })
  return {
    ledger,
    node,
    usdc,
    accounts,
    give,
    resources,
    generate,
    /** Mines a transaction so many seconds after the last block. */
    after: (seconds: number, ...instructions: ReadonlyArray<Instruction>) => {
      ledger.time += seconds - 1
      if (instructions.length > 0) ledger.send(instructions, { payer: thief })
      return ledger.mine()
    },
    pay: (to: Address, dollars: bigint, from = accounts.own) => transferTokens(usdc, from, alice, to, dollars * USD),
    backtest: (monitors: ReadonlyArray<object>) =>
      Effect.map(Stream.runCollect(resources.backtest(monitors, { from: 1, to: ledger.head })), (items) =>
        items.flatMap((item) => (item._tag === "BacktestMatch" ? [item.match] : [])),
      ),
  }
})

const summaryOf = ({ alert, event }: Pick<Match, "event"> & { readonly alert?: Match["alert"] | null }) =>
  `${event["mint"] === null ? "SOL" : "token"} ${alert!.update ? "update" : alert!.status} ${event["percent"]}`

const byId = (monitors: ReadonlyArray<{ readonly id: string }>) =>
  Object.fromEntries(monitors.map((monitor) => [monitor.id, { ...monitor, sinks: ["out"] }]))

describe("funds-leaving on Solana", () => {
  it.live("reports each theft alike by signatures across a restart, by whole blocks and in a backtest", () =>
    Effect.gen(function* () {
      const { ledger, node, accounts, generate, after, pay, backtest, resources } = yield* start
      const monitors = yield* generate(alice, { percent: "20" })
      const path = join(yield* temporaryFolder, "funds.db")
      const run = Effect.fnUntraced(function* (config: object, path: string) {
        const { reached, matches, resources } = yield* watch(config, byId(monitors), { network, path })
        yield* reached(ledger.head)
        return { matches, messages: yield* Effect.forEach(matches, (match) => resources.message(match)) }
      }, Effect.scoped)

      after(2 * HOURS, pay(accounts.thief, 150n))
      // The first step leaves the journal.
      for (let slot = 0; slot < 20; slot++) after(6)
      assert.isEmpty((yield* run(node.config, path)).matches)
      after(120, pay(accounts.thief, 100n))
      after(60, pay(accounts.thief, 11n))
      after(300, pay(accounts.thief, 669n))
      const [quiet] = Array.from({ length: 12 }, () => after(HOURS / 6))
      after(72 * HOURS, pay(accounts.thief, 70n))
      after(1, transferSol(alice, thief, 93n * SOL))
      after(60, transferSol(thief, alice, 93n * SOL))

      const { matches, messages } = yield* run(node.config, path)
      const by = "left in a transaction by Thief, whose largest receiver is Thief"
      assert.deepStrictEqual(
        messages.map(({ text }) => text.replace(/20\d\d-.* UTC/, "TIME")),
        [
          `The balance of Alice fell 25 % in 4 min, from 1,000 USDC to 750 USDC. The last 100 USDC ${by}`,
          `New since the alert of TIME: The balance of Alice fell 93 % in 10 min, from 1,000 USDC to 70 USDC. The last 669 USDC ${by}`,
          "No further change beyond the limit, so the alert ends after 1 h 16 min: The balance of Alice is 70 USDC",
          `The balance of Alice fell 100 %, from 70 USDC to 0 USDC. It ${by}`,
          `The balance of Alice fell 93 %, from 100 SOL to 7 SOL. It ${by}`,
          "Resolved after 1 min: The balance of Alice is 100 SOL",
        ],
      )
      assert.isTrue(messages.every(({ severity }) => severity === "critical"))
      assert.notInclude(node.slotsRead, quiet)
      assert.deepStrictEqual((yield* run({ ...node.config, whole_blocks: true }, ":memory:")).matches, matches)
      assert.deepStrictEqual(
        (yield* backtest(monitors)).map(({ id, event }) => [id, event]),
        matches.map(({ id, event }) => [id, event]),
      )
      const inspection = (yield* resources.inspectAddress("sol", alice)) as unknown as Inspected
      const advice = fundsLeaving.advise!(inspection, [matches[0]!.event])!
      assert.include(advice.text, `${thief} (once)`)
      assert.deepStrictEqual(advice.values, {})
    }),
  )

  it.live("warns of a fifth and pages for half in one alert, also for a drain of a quarter an hour", () =>
    Effect.gen(function* () {
      const { accounts, generate, after, pay, backtest, resources } = yield* start
      const monitors = yield* generate(alice)
      for (const sol of [25n, 30n]) after(60, transferSol(alice, thief, sol * SOL))
      for (const dollars of [250n, 188n, 141n]) after(HOURS + 60, pay(accounts.thief, dollars))
      const matches = (yield* backtest(monitors)).filter(({ alert }) => alert!.status === "firing")
      const messages = yield* Effect.forEach(matches, (match) => resources.message(match))
      assert.deepStrictEqual(
        matches.map((match, i) => `${summaryOf(match)} ${messages[i]!.severity}`),
        [
          "SOL firing 25 warning",
          "SOL update 55 critical",
          "token firing 25 warning",
          "token firing 25 warning",
          "token firing 25 critical",
        ],
      )
      assert.include(messages.at(-1)!.text, "In all, it fell 57.9 % in 2 h 2 min, from 1,000 USDC to 421 USDC")
    }),
  )

  it.live("suggests trust only in a wallet that has a key, and warns of any other", () =>
    Effect.gen(function* () {
      const { give, generate, after, pay, backtest, resources, usdc } = yield* start
      const wallet = "9xQeWvG816bUx9EPjHmaT23yvVM2ZWbrrpZb9PusVFin" as Address
      const pool = yield* Effect.promise(() => associatedAccountOf(addressOf("exchange"), usdc))
      const receivers = [yield* give(wallet, 0n), yield* give(pool, 0n)]
      const monitors = yield* generate(alice)
      for (const [i, dollars] of [300n, 200n, 150n, 100n].entries()) after(2 * HOURS, pay(receivers[i % 2]!, dollars))
      const fired = (yield* backtest(monitors)).map(({ event }) => event)
      const inspection = yield* resources.inspectAddress("sol", alice)
      const advice = yield* resources.advise(inspection, "funds-leaving", fired)
      assert.deepStrictEqual(advice!.values, { trusted: wallet })
      const cautionOf = (trusted: string) =>
        Effect.map(resources.generateMonitors(inspection, "funds-leaving", { trusted }), ([first]) => first!.caution)
      for (const own of [wallet, receivers[0]!]) assert.isUndefined(yield* cautionOf(own))
      for (const other of [pool, receivers[1]!]) assert.include(yield* cautionOf(other), other)
    }),
  )

  it.live("a watch of a wallet reports its theft", () =>
    Effect.gen(function* () {
      const { node, accounts, after, pay } = yield* start
      const { resources, matches } = yield* watch(node.config, {})
      yield* resources.putWatch({ id: "w", addresses: [{ network: "sol", address: alice }] })
      yield* resources.putRoute({ id: "r", match: {}, sinks: ["out"] })
      const monitors = Effect.andThen(
        Effect.sync(() => after(1)),
        resources.monitors,
      )
      yield* waitFor("its monitors run", monitors, (all) => all.length > 0 && all.every((one) => one.effectiveFrom))
      after(1, pay(accounts.thief, 900n))
      yield* waitFor("the alarm came", monitors, () => matches.length > 0)
      assert.deepInclude(yield* resources.message(matches[0]!), { severity: "critical" })
    }),
  )

  it.live("ignores wrapping, own and trusted accounts, slow spending and dust, but not a theft of what is left", () =>
    Effect.gen(function* () {
      const { ledger, usdc, accounts, generate, after, pay, backtest } = yield* start
      const [monitors, wary] = [yield* generate(alice, { trusted: [cold] }), yield* generate(alice)]
      const [wrapped, second] = [addressOf("wrapped"), addressOf("second")]
      const sol = ledger.createMint("So11111111111111111111111111111111111111112", 9)
      after(1, ...ledger.openAccount(wrapped, alice, sol))
      // Only a transaction that lists a token program shows whose account gets the SOL.
      after(1, transferSol(alice, wrapped, 90n * SOL), ...ledger.openAccount(second, alice, usdc))
      after(1, token.getSyncNativeInstruction({ account: wrapped }))
      for (let i = 0; i < 2; i++) after(HOURS + 1, pay(accounts.thief, 150n))
      after(2 * HOURS, pay(accounts.cold, 600n))
      after(1, pay(second, 100n))
      assert.isEmpty(yield* backtest(monitors))
      assert.deepStrictEqual((yield* backtest(wary)).map(summaryOf), ["token firing 85"])

      after(1, pay(accounts.thief, 95n, second))
      after(1, token.getCloseAccountInstruction({ account: wrapped, destination: thief, owner: signer(alice) }))
      after(2 * HOURS, pay(accounts.thief, 5n, second), transferSol(alice, cold, 10n * SOL - SOL / 200n))
      ledger.send([transferSol(alice, addressOf("rent"), 2_039_280n)], { payer: alice })
      after(1)
      assert.sameMembers((yield* backtest(monitors)).map(summaryOf), [
        "token firing 95",
        "SOL firing 90",
        "token resolved 0",
        "SOL resolved 0",
      ])
    }),
  )

  it.live("counts SOL that goes to the wallet's associated account after that was handed over", () =>
    Effect.gen(function* () {
      const { ledger, generate, after, backtest } = yield* start
      const sol = ledger.createMint("So11111111111111111111111111111111111111112", 9)
      const wrapped = yield* Effect.promise(() => associatedAccountOf(alice, sol))
      after(1, open(wrapped, alice, sol, thief))
      const monitors = yield* generate(alice)
      after(1, handOver(wrapped, alice, thief))
      after(2 * HOURS, transferSol(alice, wrapped, 90n * SOL))
      assert.deepStrictEqual((yield* backtest(monitors)).map(summaryOf), ["SOL firing 90"])
    }),
  )

  it.live("counts a change of owner, and a delegate's theft of a named token that was not held yet", () =>
    Effect.gen(function* () {
      const { ledger, accounts, give, generate, after, backtest } = yield* start
      const later = ledger.createMint("later", 2, 0)
      const monitors = [...(yield* generate(alice, { tokens: later.address })), ...(yield* generate(accounts.own))]
      const [source, loot] = [yield* give(alice, 100n, later), yield* give(thief, 0n, later)]
      const owner = signer(alice)
      after(
        1,
        token.getApproveInstruction({ source, delegate: thief, owner, amount: 50n }, { programAddress: later.program }),
      )
      after(1, transferTokens(later, source, thief, loot, 50n))
      const authorityType = token.AuthorityType.AccountOwner
      after(1, token.getSetAuthorityInstruction({ owned: accounts.own, owner, authorityType, newAuthority: thief }))
      const matches = yield* backtest(monitors)
      assert.deepStrictEqual(matches.map(summaryOf), ["token firing 50", "token firing 100", "token firing 100"])
      assert.isTrue(matches.every(({ event }) => event["receiver"] === thief))
    }),
  )

  it.live("watches many tokens by few addresses, and a small account that has a delegate", () =>
    Effect.gen(function* () {
      const { ledger, node, usdc, accounts, give, generate, after, pay, backtest } = yield* start
      const thefts: Array<Instruction> = []
      for (let i = 0; i < 22; i++) {
        const mint = ledger.createMint(`token ${i}`, 2)
        thefts.push(transferTokens(mint, yield* give(alice, 100n, mint), alice, yield* give(thief, 0n, mint), 100n))
      }
      const sides = [0, 1, 2, 3, 4].map((i) => addressOf(`side ${i}`))
      for (const [i, side] of sides.entries())
        after(1, ...ledger.openAccount(side, alice, usdc), pay(side, BigInt(100 + i)))
      const source = sides[0]!
      after(1, token.getApproveInstruction({ source, delegate: thief, owner: signer(alice), amount: 100n * USD }))
      const monitors = yield* generate(alice)
      const quiet = [after(1), after(1), after(1)][1]
      after(2 * HOURS, transferTokens(usdc, source, thief, accounts.thief, 100n * USD))
      for (const theft of thefts) after(1, theft)
      const robbed = (yield* backtest(monitors)).filter(({ event }) => event["receiver"] === thief)
      assert.deepStrictEqual(robbed.map(summaryOf), Array(23).fill("token firing 100"))
      assert.notInclude(node.slotsRead, quiet)
    }),
  )

  it.live("shows holdings, says what it leaves out, and refuses what would be blind", () =>
    Effect.gen(function* () {
      const { ledger, node, usdc, give, generate, resources, backtest } = yield* start
      const [forged, nft, real] = [
        ledger.createMint("forged", 6, 0),
        ledger.createMint("nft", 0),
        ledger.createMint("real", 2),
      ]
      const spam = Array.from({ length: 12 }, (_, i) => ledger.createMint(`spam ${i}`, 6))
      for (const mint of [forged, ...spam]) yield* give(alice, 10n ** 15n, mint)
      for (const mint of [nft, real, real]) yield* give(alice, 1n, mint)
      ledger.mine()
      node.alter = ({ params }, result) => {
        if (params[0] === forged.address)
          result.value.data.parsed.info.extensions = [{ extension: "permanentDelegate", state: { delegate: thief } }]
        return result
      }
      const { holdings, blindSpots } = yield* resources.inspectAddress("sol", alice)
      assert.deepStrictEqual(holdings!.slice(0, 3), [
        "100 SOL",
        `1,000 USDC (mint ${usdc.address})`,
        `0.02 tokens (mint ${real.address})`,
      ])
      assert.match(
        blindSpots!.join(),
        new RegExp(`NFTs.*${nft.address}.*take back.*${forged.address}.*beyond.*acquires later`),
      )

      node.alter = ({ method }, result) => {
        if (method === "getTokenAccountsByOwner") throw new NodeError(-32601)
        return result
      }
      assert.include((yield* resources.inspectAddress("sol", alice)).blindSpots![0], "could not be listed")
      assert.lengthOf(yield* generate(alice, { tokens: usdc.address }), 2)
      assert.include((yield* Effect.flip(generate(alice, { tokens: thief }))).message, "as the mint of a token")
      const selector = { kind: "funds", owner: alice, mint: usdc.address, window: "8d", trusted: "0x1" }
      const { message } = yield* Effect.flip(backtest([{ id: "m", network: "sol", selector }]))
      assert.match(message, /account.*is missing[^]*window[^]*trusted/)
    }),
  )
})
