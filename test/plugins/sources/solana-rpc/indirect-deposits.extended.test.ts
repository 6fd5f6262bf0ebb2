import { assert, describe, it } from "@effect/vitest"
import { getAllocateInstruction, getAssignInstruction } from "@solana-program/system"
import * as token from "@solana-program/token"
import { type Address, address, type Instruction } from "@solana/kit"
import { Effect, Stream } from "effect"
import type { Match } from "../../../../core/index.ts"
import { databaseFile } from "../../../support/runtime.ts"
import { choices, seed } from "../../../support/seed.ts"
import { addressOf, type Mint, signer, SOL, transferSol, transferTokens } from "../../../support/solana-ledger.ts"
import { NodeError, type SolanaNode } from "../../../support/solana-node.ts"
import { close, handOver, open, start, sync, wrap } from "./wallets.ts"
import { alice, bob, carol } from "./watch.ts"

const WALLETS = [alice, bob, carol]

/** The node's index leaves out the transactions whose signatures are added to the result. */
const hiddenIn = (node: SolanaNode): Set<string> => {
  const hidden = new Set<string>()
  node.alter = ({ method }, result) =>
    method === "getSignaturesForAddress" ? result.filter(({ signature }: any) => !hidden.has(signature)) : result
  return hidden
}

describe("a side account", () => {
  const side = addressOf("side")

  it.live("is found although it was closed after the slots that are read", () =>
    Effect.gen(function* () {
      const { ledger, node, sol, generate, run } = yield* start
      const monitors = yield* generate(alice, { amount: "1" })
      ledger.send([...ledger.openAccount(side, alice, sol), ...wrap(bob, side, 2n * SOL)])
      const [paid, quiet] = [ledger.mine(), ledger.mine()]
      ledger.send([close(side, alice)])
      const watched = yield* run(monitors)
      assert.deepStrictEqual(watched.sol(), [2])
      const backtest = watched.resources.backtest(Object.values(monitors)[1]!, { from: paid, to: quiet })
      assert.deepInclude((yield* Stream.runCollect(backtest)).at(-1), { matches: 1 })
      assert.notInclude(node.slotsRead, quiet)
    }),
  )

  it.live.each(["too many", "not listed"])("is found in whole blocks if the accounts are %s", (cause) =>
    Effect.gen(function* () {
      const { ledger, node, sol, generate, run } = yield* start
      const monitors = yield* generate(alice, { amount: "1" })
      node.alter = ({ method }, result) => {
        if (cause === "not listed" && method === "getTokenAccountsByOwner") throw new NodeError(-32601)
        return result
      }
      for (let i = 0; i < 40; i++) ledger.send(ledger.openAccount(addressOf(`spam ${i}`), alice, sol))
      ledger.send([...ledger.openAccount(side, alice, sol), ...wrap(bob, side, 2n * SOL)])
      assert.deepStrictEqual((yield* run(monitors)).sol(), [2])
      assert.isFalse(node.calls.some(({ params }) => params[0] === side))
    }),
  )

  it.live("shows by its balance a last payment that the index never names, also after a restart", () =>
    Effect.gen(function* () {
      const { ledger, node, sol, a, generate, run } = yield* start
      const [monitors, path, hidden] = [yield* generate(alice, { amount: "1" }), yield* databaseFile, hiddenIn(node)]
      yield* Effect.scoped(run(monitors, {}, path))
      hidden.add(ledger.send(wrap(bob, a.wrapped, SOL)))
      ledger.mine()
      const watched = yield* run(monitors, {}, path)
      hidden.add(ledger.send([...ledger.openAccount(side, alice, sol), ...wrap(bob, side, 2n * SOL)]))
      yield* watched.reached(ledger.mine())
      assert.deepStrictEqual(watched.sol(), [1, 2])
      hidden.clear()
      yield* watched.reached(ledger.mine())
      assert.deepStrictEqual(watched.sol(), [1, 2])
    }),
  )

  it.live("reports a fault if it was never listed, and the index names its end too late", () =>
    Effect.gen(function* () {
      const { ledger, node, sol, generate, run } = yield* start
      const [monitors, hidden] = [yield* generate(alice, { amount: "1" }), hiddenIn(node)]
      ledger.send([...ledger.openAccount(side, alice, sol), ...wrap(bob, side, 2n * SOL)])
      ledger.mine()
      hidden.add(ledger.send([close(side, alice)]))
      const { resources, reached } = yield* run(monitors)
      hidden.clear()
      yield* reached(ledger.mine())
      assert.include((yield* resources.monitors)[1]!.error ?? "", side)
    }),
  )

  it.live.each(["usd", "sol"] as const)("of %s leaves its former owner no way to take a deposit back", (name) =>
    Effect.gen(function* () {
      const { ledger, b, generate, run, [name]: mint } = yield* start
      const monitors = yield* generate(alice)
      const [own, owner] = [name === "usd" ? b.usd : b.wrapped, signer(bob)]
      const authorityType = token.AuthorityType.CloseAccount
      ledger.send([
        ...wrap(bob, b.wrapped, SOL),
        ...ledger.openAccount(side, bob, mint),
        token.getApproveInstruction({ source: side, delegate: bob, owner, amount: SOL }),
        token.getSetAuthorityInstruction({ owned: side, owner, authorityType, newAuthority: bob }),
        handOver(side, bob, alice),
      ])
      ledger.send([transferTokens(mint, own, bob, side, 5n)])
      for (const attempt of [transferTokens(mint, side, bob, own, 5n), close(side, bob)])
        ledger.send([attempt], { fails: true })
      const credited = (yield* run(monitors)).events.map(({ received }) => received)
      assert.deepStrictEqual([credited, ledger.tokensIn(side)!.amount], [["5"], 5n])
    }),
  )
})

describe("plain SOL that is sent to an account of wrapped SOL", () => {
  it.live.each([{}, { amount: "1" }])("is credited once, unless it is the wallet's own, with %j", (values) =>
    Effect.gen(function* () {
      const { ledger, node, sol, a, b, generate, run } = yield* start
      const [monitors, hidden] = [yield* generate(alice, values), hiddenIn(node)]
      const send = (...instructions: Array<Instruction>) => [ledger.send(instructions), ledger.mine()] as const
      const pay = (from: Address, amount: bigint) => transferSol(from, a.wrapped, amount * SOL)
      const rent = ledger.balanceOf(a.wrapped)
      const [paid] = send(pay(bob, 1n))
      send(pay(alice, 20n))
      hidden.add(send(pay(carol, 2n))[0])
      const [synced] = send(sync(a.wrapped))
      send(pay(bob, 3n))
      send(sync(a.wrapped), transferTokens(sol, a.wrapped, alice, b.wrapped, 26n * SOL))
      send(pay(bob, 4n))
      send(close(a.wrapped, alice))
      send(open(a.wrapped, alice, sol, alice), pay(bob, 5n))
      send(handOver(a.wrapped, alice, carol))
      send(pay(bob, 30n))
      send(handOver(a.wrapped, carol, alice))
      send(close(a.wrapped, alice))
      send(transferSol(bob, a.wrapped, 6n * SOL + rent))
      send(open(a.wrapped, alice, sol, alice))
      send(close(a.wrapped, alice))
      send(open(a.wrapped, alice, sol, bob), pay(bob, 7n))
      send(sync(a.wrapped))
      const { texts, events } = yield* run(monitors)
      assert.deepStrictEqual(
        yield* texts,
        [1, 2, 3, 4, 5, 6, 7].map(
          (n) =>
            `Deposit: Alice received ${n} wrapped SOL from ${n === 2 ? "Carol" : "Bob"}, sent earlier as plain SOL`,
        ),
      )
      assert.deepStrictEqual([events[0].paid_in.hash, events[0].transaction.hash], [paid, synced])
      const plain = yield* run({ ...monitors, plain: { kind: "token_balance", owner: alice, direction: "in" } })
      assert.deepStrictEqual(
        plain.eventsOf("plain").map(({ value }) => value / 1e9),
        [23, 6, 7],
      )
    }),
  )

  it.live("is not taken for rent because it is a multiple of the account's 293 bytes", () =>
    Effect.gen(function* () {
      const { ledger, a, generate, run } = yield* start
      ledger.send([transferSol(bob, a.wrapped, 293n * SOL)])
      ledger.send([sync(a.wrapped)])
      const { events } = yield* run(yield* generate(alice))
      assert.deepStrictEqual(
        events.map(({ received }) => received / 1e9),
        [293],
      )
    }),
  )

  it.live("keeps the payer's memo, so that whoever syncs cannot claim it", () =>
    Effect.gen(function* () {
      const { ledger, a, generate, run } = yield* start
      const programAddress = address("MemoSq4gqABAXKb96qnH8TysNcWxMyWCqXgDLGmfcHr")
      const memo = (text: string) => ({ programAddress, data: Buffer.from(text) })
      ledger.send([transferSol(bob, a.wrapped, 2n * SOL), memo("for Bob")])
      ledger.send([transferSol(bob, a.wrapped, 3n * SOL)])
      ledger.send([...wrap(carol, a.wrapped, SOL), memo("for Carol")])
      const { events } = yield* run(yield* generate(alice))
      assert.deepStrictEqual(
        events.map(({ received, transaction }) => [received / 1e9, ...transaction.memos]),
        [[2, "for Bob"], [3], [1, "for Carol"]],
      )
    }),
  )

  it.live("counts in full if it came before the account was opened, unless the payer took it back", () =>
    Effect.gen(function* () {
      const { ledger, sol, a, b, generate, run } = yield* start
      const rent = ledger.balanceOf(a.wrapped)
      const sweep = transferTokens(sol, a.wrapped, alice, b.wrapped, 6n * SOL)
      for (const next of [sweep, transferSol(carol, a.wrapped, 5n * SOL)]) {
        ledger.send([close(a.wrapped, alice)])
        ledger.send([transferSol(bob, a.wrapped, 6n * SOL + rent)])
        ledger.send([open(a.wrapped, alice, sol, alice), next])
        ledger.send([sync(a.wrapped)])
      }
      const side = addressOf("side")
      ledger.send([transferSol(bob, side, 50n * SOL + rent)])
      ledger.send([
        transferSol(side, bob, 49n * SOL),
        getAllocateInstruction({ newAccount: signer(side), space: 165 }),
        getAssignInstruction({ account: signer(side), programAddress: sol.program }),
        token.getInitializeAccount3Instruction({ account: side, mint: sol.address, owner: alice }),
      ])
      const { events } = yield* run(yield* generate(alice))
      assert.deepStrictEqual(
        // Up to 0.0021 SOL can be taken for rent.
        events.map(({ received }) => Math.round(received / 1e7) / 100),
        [6, 6, 5, 1],
      )
    }),
  )

  it.live("is found long after it was sent, although the index does not know the sync yet", () =>
    Effect.gen(function* () {
      const { ledger, node, a, c, generate, run } = yield* start
      ledger.send([transferSol(bob, a.wrapped, 2n * SOL), transferSol(bob, c.wrapped, 30n * SOL)])
      for (let i = 0; i < 70; i++) ledger.mine()
      const late = [ledger.send([handOver(c.wrapped, carol, alice)])]
      ledger.mine()
      late.push(ledger.send([sync(a.wrapped), sync(c.wrapped)]))
      node.alter = ({ method, params }, result) => {
        if (method !== "getSignaturesForAddress") return result
        return late.includes(params[1].before) ? [] : result.filter(({ signature }: any) => !late.includes(signature))
      }
      assert.deepStrictEqual((yield* run(yield* generate(alice), { start: ledger.head })).sol(), [2])
    }),
  )

  it.live("costs one request for its block, however many accounts it went to", () =>
    Effect.gen(function* () {
      const { ledger, node, sol, generate, run } = yield* start
      const sides = [0, 1, 2, 3].map((i) => addressOf(`side ${i}`))
      for (const side of sides) ledger.send(ledger.openAccount(side, alice, sol))
      ledger.send(sides.map((side) => transferSol(bob, side, SOL)))
      const [paid, quiet] = [ledger.mine(), ledger.mine()]
      for (const side of sides) {
        ledger.mine()
        ledger.send([sync(side)])
      }
      assert.deepStrictEqual((yield* run(yield* generate(alice), { start: quiet + 1 })).sol(), [1, 1, 1, 1])
      assert.lengthOf(
        node.slotsRead.filter((slot) => slot === paid),
        1,
      )
    }),
  )

  it.live("reports a fault for the uncertain part if the wallet and someone else both spent", () =>
    Effect.gen(function* () {
      const { ledger, a, generate, run } = yield* start
      ledger.send([transferSol(bob, a.wrapped, 5n * SOL), transferSol(alice, carol, 2n * SOL)])
      ledger.send([sync(a.wrapped)])
      const { resources, sol } = yield* run(yield* generate(alice))
      const [coin, tokens] = yield* resources.monitors
      assert.deepStrictEqual([sol(), coin!.error], [[3], null])
      assert.include(tokens!.error ?? "", `2000000000 lamports reached ${a.wrapped}`)
    }),
  )

  it.live("reports a fault that survives a restart if the node has pruned the payment", () =>
    Effect.gen(function* () {
      const { ledger, node, a, generate, run } = yield* start
      const [monitors, path] = [yield* generate(alice), yield* databaseFile]
      ledger.send([transferSol(bob, a.wrapped, 2n * SOL)])
      yield* Effect.scoped(run(monitors, {}, path))
      node.first = ledger.mine()
      ledger.send([sync(a.wrapped)])
      const check = Effect.gen(function* () {
        const { resources, matches } = yield* run(monitors, {}, path)
        const [coin, tokens] = yield* resources.monitors
        assert.deepStrictEqual([matches, coin!.error], [[], null])
        assert.include(tokens!.error ?? "", `2000000000 lamports reached ${a.wrapped}`)
      })
      for (let i = 0; i < 2; i++) yield* Effect.scoped(check)
    }),
  )
})

describe("deposits in a random history", () => {
  it.live(`are each transaction's net gain from others, in both ways of reading (seed ${seed})`, () =>
    Effect.gen(function* () {
      const { ledger, node, usd, sol, a, b, c, generate, run } = yield* start
      const random = choices(50)
      const pick = <A>(items: ReadonlyArray<A>): A => items[random.between(0, items.length - 1)]!
      const upTo = (most: bigint) => BigInt(random.between(0, Number(most)))
      const [ofWallets, ofFew] = [{}, {}]
      for (const own of [a, b, c]) {
        Object.assign(ofWallets, yield* generate(own.owner))
        Object.assign(
          ofFew,
          yield* generate(own.owner, { amount: "0.000000001" }),
          yield* generate(own.owner, { token: usd.address }),
        )
      }
      const standard = [a, b, c].flatMap(({ owner, ...own }) => [
        { owner, account: own.usd, mint: usd },
        { owner, account: own.wrapped, mint: sol },
      ])
      const sides = [usd, usd, sol, sol].map((mint, i) => ({ owner: null, account: addressOf(`side ${i}`), mint }))
      const accounts = [...standard, ...sides]

      // The oracle notes whom each step means to pay. It compares no balances.
      let payments: Array<{ from: Address; to: Address; mint: Mint; amount: bigint }> = []
      const note = (from: Address, to: Address, mint: Mint, amount: bigint) =>
        from !== to && payments.push({ from, to, mint, amount })
      const paySol = () => {
        const [from, to, amount] = [pick(WALLETS), pick(WALLETS), upTo(SOL)]
        note(from, to, sol, amount)
        return [transferSol(from, to, amount)]
      }
      const useAccount = (): ReadonlyArray<Instruction> => {
        const { account, mint, owner: usual } = pick(accounts)
        const [held, someone] = [ledger.tokensIn(account), pick(WALLETS)]
        if (held === null)
          return usual ? [open(account, usual, mint, ledger.payer)] : ledger.openAccount(account, someone, mint)
        const { owner } = held
        if (random.chance(0.15)) return [handOver(account, owner, someone)]
        if ((mint === sol || held.amount === 0n) && random.chance(0.3)) {
          const to = pick([owner, someone])
          note(owner, to, sol, ledger.balanceOf(account))
          return [close(account, owner, to)]
        }
        if (mint === sol && random.chance(0.6)) {
          const amount = upTo(SOL)
          note(someone, owner, sol, amount)
          return random.chance(0.5) ? wrap(someone, account, amount) : [transferSol(someone, account, amount)]
        }
        if (mint === sol && random.chance(0.3)) return [sync(account)]
        const to = pick(accounts.filter((one) => one.mint === mint && ledger.tokensIn(one.account))).account
        const amount = pick([held.amount, upTo(held.amount)])
        note(owner, ledger.tokensIn(to)!.owner, mint, amount)
        return [transferTokens(mint, account, owner, to, amount)]
      }

      const expected = new Map<string, bigint>()
      /** Empty blocks, which signatures do not choose. */
      const quiet: Array<number> = []
      const step = () => {
        payments = []
        const fails = random.chance(0.05)
        const instructions = [...useAccount(), ...(random.chance(0.4) ? paySol() : [])]
        const hash = ledger.send([...instructions, ...(fails ? [transferSol(bob, alice, SOL * SOL)] : [])], { fails })
        for (const wallet of fails ? [] : WALLETS)
          for (const mint of [usd, sol]) {
            const total = (side: "from" | "to") =>
              payments.reduce((sum, one) => (one[side] === wallet && one.mint === mint ? sum + one.amount : sum), 0n)
            const [key, gain] = [`${hash} ${wallet} ${mint.address}`, total("to") - total("from")]
            if (gain > 0n) expected.set(key, gain)
          }
        if (random.chance(0.5)) quiet.push([ledger.mine(), ledger.mine()][1]!)
        if (random.chance(0.05)) ledger.skip(2)
      }

      // One network follows the history, and is down for half of it.
      const path = yield* databaseFile
      const followed: Array<Match> = []
      const follow = Effect.gen(function* () {
        for (let i = 0; i < 40; i++) step()
        const { matches, reached } = yield* run(ofFew, {}, path)
        for (let i = 1; i <= 40; i++) {
          step()
          if (i % 10 === 0) yield* reached(ledger.mine())
        }
        followed.push(...matches)
      })
      for (let i = 0; i < 3; i++) yield* Effect.scoped(follow)
      for (const { account, mint } of accounts)
        if (mint === sol && ledger.tokensIn(account)) ledger.send([sync(account)])
      followed.push(...(yield* Effect.scoped(run(ofFew, {}, path))).matches)

      const credited = ({ events }: { readonly events: ReadonlyArray<any> }) => {
        const sums = new Map<string, bigint>()
        for (const { transaction, paid_in, owner, address, mint = sol.address, received } of events) {
          const key = `${(paid_in ?? transaction).hash} ${owner ?? address} ${mint}`
          sums.set(key, (sums.get(key) ?? 0n) + BigInt(received))
        }
        return sums
      }
      const bySignatures = yield* run(ofFew)
      assert.isEmpty(node.slotsRead.filter((slot) => quiet.includes(slot)))
      assert.isAbove(expected.size, 60)
      assert.isTrue(bySignatures.events.some(({ paid_in }) => paid_in))
      assert.deepStrictEqual(credited(bySignatures), expected)
      assert.deepStrictEqual(followed, bySignatures.matches)
      assert.deepStrictEqual((yield* run(ofFew, { whole_blocks: true })).matches, bySignatures.matches)
      assert.deepStrictEqual(credited(yield* run(ofWallets)), expected)
    }),
  )
})
