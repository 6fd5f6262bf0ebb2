import { assert, describe, it } from "@effect/vitest"
import * as token from "@solana-program/token"
import type { Address, Instruction } from "@solana/kit"
import { Effect } from "effect"
import { choices, seed } from "../../../support/seed.ts"
import { addressOf, type Mint, signer, SOL, transferSol, transferTokens } from "../../../support/solana-ledger.ts"
import { close, handOver, open, start, wrap } from "./wallets.ts"
import { alice, bob, carol } from "./watch.ts"

const WALLETS = [alice, bob, carol]

describe("a side account", () => {
  const side = addressOf("side")

  it.live("of wrapped SOL that the preset does not name is reported when it is unwrapped", () =>
    Effect.gen(function* () {
      const { ledger, sol, a, generate, run } = yield* start
      const monitors = yield* generate(alice, { amount: "1" })
      ledger.send(ledger.openAccount(side, alice, sol))
      for (const account of [side, a.wrapped]) {
        ledger.mine()
        ledger.send(wrap(bob, account, 2n * SOL))
        ledger.mine()
        ledger.send([close(account, alice)])
      }
      const [coin, wrapped] = yield* (yield* run(monitors)).resources.monitors
      assert.isNull(coin!.warning)
      assert.include(wrapped!.warning ?? "", side)
      assert.notInclude(wrapped!.warning, a.wrapped)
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

it.live("plain SOL that is sent to a token account is reported when a later transaction wraps it", () =>
  Effect.gen(function* () {
    const { ledger, a, c, generate, run } = yield* start
    const monitors = { ...(yield* generate(alice)), ...(yield* generate(carol)) }
    ledger.send(wrap(bob, c.wrapped, SOL))
    for (const step of wrap(bob, a.wrapped, 2n * SOL)) ledger.send([step])
    const warnings = (yield* (yield* run(monitors)).resources.monitors).flatMap(({ warning }) => warning ?? [])
    assert.lengthOf(warnings, 1)
    assert.include(warnings[0], `2000000000 lamports that had reached ${a.wrapped}`)
  }),
)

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
        Object.assign(ofFew, yield* generate(own.owner, { amount: "0.000000001" }), yield* generate(own.usd))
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
          return wrap(someone, account, amount)
        }
        const to = pick(accounts.filter((one) => one.mint === mint && ledger.tokensIn(one.account))).account
        const amount = pick([held.amount, upTo(held.amount)])
        note(owner, ledger.tokensIn(to)!.owner, mint, amount)
        return [transferTokens(mint, account, owner, to, amount)]
      }

      const [expected, expectedOfFew] = [new Map<string, bigint>(), new Map<string, bigint>()]
      /** Where a wallet gains and an account is used that the few monitors do not name, they may see only a part. */
      const partial = new Set<string>()
      const quiet = [ledger.mine(), ledger.mine(), ledger.mine()][1]
      for (let i = 0; i < 200; i++) {
        payments = []
        const fails = random.chance(0.05)
        const instructions = [...useAccount(), ...(random.chance(0.4) ? paySol() : [])]
        const hash = ledger.send([...instructions, ...(fails ? [transferSol(bob, alice, SOL * SOL)] : [])], { fails })
        const listed = new Set(instructions.flatMap((one) => one.accounts!.map(({ address }) => address)))
        for (const wallet of fails ? [] : WALLETS)
          for (const mint of [usd, sol]) {
            const total = (side: "from" | "to") =>
              payments.reduce((sum, one) => (one[side] === wallet && one.mint === mint ? sum + one.amount : sum), 0n)
            const [key, gain] = [`${hash} ${wallet} ${mint.address}`, total("to") - total("from")]
            if (gain <= 0n) continue
            expected.set(key, gain)
            const unnamed = accounts.filter((one) => one.mint === mint && one.owner !== wallet)
            if (unnamed.some(({ account }) => listed.has(account) && ledger.tokensIn(account)?.owner === wallet))
              partial.add(key)
            else expectedOfFew.set(key, gain)
          }
        if (random.chance(0.2)) ledger.mine()
        if (random.chance(0.05)) ledger.skip(2)
      }

      const credited = ({ events }: { readonly events: ReadonlyArray<any> }) => {
        const sums = new Map<string, bigint>()
        for (const { transaction, owner, address, mint = sol.address, received } of events) {
          const key = `${transaction.hash} ${owner ?? address} ${mint}`
          sums.set(key, (sums.get(key) ?? 0n) + BigInt(received))
        }
        return sums
      }
      const bySignatures = yield* run(ofFew)
      assert.notInclude(node.slotsRead, quiet)
      assert.isAbove(expectedOfFew.size, 30)
      assert.deepStrictEqual(new Map([...credited(bySignatures)].filter(([key]) => !partial.has(key))), expectedOfFew)
      assert.deepStrictEqual((yield* run(ofFew, { whole_blocks: true })).matches, bySignatures.matches)
      assert.deepStrictEqual(credited(yield* run(ofWallets)), expected)
    }),
  )
})
