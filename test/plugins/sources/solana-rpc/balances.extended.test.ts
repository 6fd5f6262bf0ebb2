import { hash } from "node:crypto"
import { assert, describe, it } from "@effect/vitest"
import { base58 } from "@scure/base"
import * as token from "@solana-program/token"
import type { Address } from "@solana/kit"
import { Effect } from "effect"
import { isAssociated } from "../../../../plugins/sources/solana-rpc/associated-accounts.ts"
import { choices } from "../../../support/seed.ts"
import { addressOf, associatedAccountOf, memo, signer, SOL, SolanaLedger } from "../../../support/solana-ledger.ts"
import { TOKEN, TOKEN_2022, transferSol, transferTokens } from "../../../support/solana-ledger.ts"
import { solanaNode } from "../../../support/solana-node.ts"
import { handOver } from "./wallets.ts"
import { alice, bob, carol, watch } from "./watch.ts"

const NAMES: Readonly<Record<string, string>> = { [alice]: "alice", [bob]: "bob", [carol]: "carol" }

const brief = ({ owner, address, direction, value, associated }: any) =>
  `${NAMES[owner ?? address]} ${direction} ${value}${associated === false ? " aside" : ""}`

/** Alice has 10,000,000 units of a token, and Bob has an empty account for it. */
const funded = Effect.fnUntraced(function* (feeBasisPoints?: number) {
  const ledger = new SolanaLedger()
  const mint = ledger.createMint("mint", 6, feeBasisPoints)
  const from = yield* Effect.promise(() => ledger.mintTo(mint, alice, 10_000_000n))
  const to = yield* Effect.promise(() => ledger.mintTo(mint, bob, 0n))
  const start = ledger.mine() + 1
  /** Mines what was sent since, and returns what these selectors deliver. */
  const delivered = Effect.fnUntraced(function* (...selectors: ReadonlyArray<object>) {
    const slot = ledger.mine()
    const node = yield* solanaNode(ledger)
    const watched = yield* watch({ ...node.config, start }, Object.fromEntries(selectors.entries()))
    yield* watched.reached(slot)
    return selectors.map((_, i) => watched.eventsOf(`${i}`))
  })
  const pay = (amount: bigint, destination = to) => transferTokens(mint, from, alice, destination, amount)
  return { ledger, mint, from, to, pay, delivered }
})

const tokens = { kind: "token_balance", owner: [alice, bob, carol] }

describe("balances", () => {
  it.live("gives the fields of a deposit whose transaction does not list the owner", () =>
    Effect.gen(function* () {
      const { ledger, mint, to, pay, delivered } = yield* funded()
      ledger.send([transferSol(ledger.payer, alice, SOL)])
      const hash = ledger.send([pay(990_000n), memo("customer 7 ✓")], { version: "legacy" })
      const [deposits] = yield* delivered({ kind: "token_balance", owner: bob, mint: [mint.address], direction: "in" })
      const block = ledger.blocks.get(ledger.head)!
      assert.notInclude(block.transactions[1]!.keys, bob)
      assert.deepStrictEqual(deposits, [
        {
          kind: "token_balance",
          direction: "in",
          owner: bob,
          owner_changed: false,
          account: to,
          associated: true,
          mint: mint.address,
          decimals: 6,
          value: "990000",
          received: "990000",
          balance: "990000",
          transaction: { hash, index: 1, fee_payer: ledger.payer, fee: "10000", memos: ["customer 7 ✓"] },
          block: { number: block.slot, hash: block.blockhash, timestamp: block.blockTime },
        },
      ])
    }),
  )

  it.live("finds batches, lookup tables and version 1, and nothing in a failed transaction or a round trip", () =>
    Effect.gen(function* () {
      const { ledger, mint, from, to, pay, delivered } = yield* funded()
      ledger.send([token.getBatchInstruction([pay(1n), pay(2n)])])
      ledger.send([pay(10n), transferSol(ledger.payer, carol, SOL)], { lookUp: [mint.address, carol, to] })
      ledger.send([pay(100n)], { version: 1 })
      ledger.send([pay(1000n), pay(10n ** 9n)], { fails: true })
      ledger.send([pay(5n), transferTokens(mint, to, bob, from, 5n)])
      const [toBob, large, native] = yield* delivered(
        { ...tokens, direction: "in" },
        { ...tokens, min_value: "100" },
        { kind: "native_balance", address: carol },
      )
      assert.deepStrictEqual(toBob!.map(brief), ["bob in 3", "bob in 10", "bob in 100"])
      assert.sameMembers(large!.map(brief), ["alice out 100", "bob in 100"])
      assert.deepStrictEqual(native!.map(brief), [`carol in ${SOL}`])
    }),
  )

  it.live("reports what arrives after the fee that Token-2022 withholds", () =>
    Effect.gen(function* () {
      const { ledger, pay, delivered } = yield* funded(100)
      ledger.send([pay(1_000_000n)])
      const [events] = yield* delivered(tokens)
      assert.sameMembers(events!.map(brief), ["alice out 1000000", "bob in 990000"])
    }),
  )

  it.live("follows accounts that are opened, handed over and closed", () =>
    Effect.gen(function* () {
      const { ledger, mint, to, pay, delivered } = yield* funded()
      const account = addressOf("another account")
      ledger.send([...ledger.openAccount(account, bob, mint), pay(7n, account)])
      const rent = ledger.balanceOf(account)
      ledger.send([handOver(account, bob, carol)])
      // The token program moves the rent without any instruction to the system program.
      const close = token.getCloseAccountInstruction({ account, destination: carol, owner: signer(carol) })
      ledger.send([transferTokens(mint, account, carol, to, 7n), close])
      const [events, native] = yield* delivered({ ...tokens, account }, { kind: "native_balance", address: carol })
      assert.deepStrictEqual(events!.map(brief), [
        "bob in 7 aside",
        "bob out 7 aside",
        "carol in 7 aside",
        "carol out 7 aside",
      ])
      assert.deepStrictEqual(native!.map(brief), [`carol in ${rent}`])
    }),
  )

  it.live("reports wrapped SOL as a token, and as the wallet's SOL only when it is unwrapped", () =>
    Effect.gen(function* () {
      const { ledger, delivered } = yield* funded()
      const [account, mint] = [
        addressOf("wrapped"),
        ledger.createMint("So11111111111111111111111111111111111111112", 9),
      ]
      ledger.send(ledger.openAccount(account, carol, mint))
      const rent = ledger.balanceOf(account)
      ledger.send([transferSol(ledger.payer, account, SOL), token.getSyncNativeInstruction({ account })])
      ledger.send([token.getCloseAccountInstruction({ account, destination: carol, owner: signer(carol) })])
      const [events, native] = yield* delivered(tokens, { kind: "native_balance", address: carol })
      assert.deepStrictEqual(events!.map(brief), [`carol in ${SOL} aside`, `carol out ${SOL} aside`])
      assert.deepStrictEqual(native!.map(brief), [`carol in ${SOL + rent}`])
    }),
  )

  it.live("is exact above 2^53 lamports, where rounding would hide a payment", () =>
    Effect.gen(function* () {
      const { ledger, delivered } = yield* funded()
      ledger.setBalance(bob, 2n ** 62n)
      ledger.send([transferSol(ledger.payer, bob, 1n), memo('"preBalances":[12345678901234567]')])
      ledger.send([transferSol(bob, carol, 2n ** 53n + 1n)], { payer: bob })
      const [events] = yield* delivered({ kind: "native_balance", address: [bob, carol] })
      assert.deepStrictEqual(events!.map(brief), [
        "bob in 1",
        `bob out ${2n ** 53n + 5001n}`,
        `carol in ${2n ** 53n + 1n}`,
      ])
      assert.strictEqual(events![0].balance, `${2n ** 62n + 1n}`)
      assert.strictEqual(events![1].transaction.fee, "5000")
    }),
  )

  it.live("delivers amounts that add up to the change of every balance", () =>
    Effect.gen(function* () {
      const random = choices(35)
      const pick = <A>(items: ReadonlyArray<A>): A => items[random.between(0, items.length - 1)]!
      const ledger = new SolanaLedger()
      const wallets = Array.from({ length: 5 }, (_, i) => addressOf(`wallet ${i}`))
      const mints = [ledger.createMint("plain", 6), ledger.createMint("with fees", 9, 250)]
      const accounts: Array<Address> = []
      for (const wallet of wallets) {
        ledger.send([transferSol(ledger.payer, wallet, 100n * SOL)])
        for (const mint of mints) accounts.push(yield* Effect.promise(() => ledger.mintTo(mint, wallet, 2n ** 58n)))
      }
      for (let i = 0; i < 120; i++) {
        const source = pick(accounts)
        const { owner, mint: of } = ledger.tokensIn(source)!
        const mint = mints.find(({ address }) => address === of)!
        const destination = pick(accounts.filter((account) => ledger.tokensIn(account)!.mint === of))
        const fails = random.chance(0.15)
        const instructions = [
          transferTokens(mint, source, owner, destination, BigInt(random.between(0, 2 ** 30))),
          transferSol(pick(wallets), pick(wallets), BigInt(random.between(0, 2 ** 20))),
          ...(mint.program === TOKEN && random.chance(0.2) ? [handOver(source, owner, pick(wallets))] : []),
          ...(fails ? [transferSol(owner, ledger.payer, 1000n * SOL)] : []),
        ]
        const payer = fails ? ledger.payer : pick(wallets)
        ledger.send(instructions, { fails, payer, ...(random.chance(0.3) && { lookUp: accounts }) })
        if (random.chance(0.5)) ledger.mine()
        if (random.chance(0.2)) ledger.skip(random.between(1, 3))
      }
      const slot = ledger.mine()
      const node = yield* solanaNode(ledger)
      const list = { list: "wallets" }
      const watched = yield* watch(
        node.config,
        { tokens: { kind: "token_balance", owner: list }, native: { kind: "native_balance", address: list } },
        { lists: [{ id: "wallets", values: wallets }] },
      )
      yield* watched.reached(slot)
      const sum = (events: ReadonlyArray<any>) =>
        events.reduce((total, { direction, value }) => total + (direction === "in" ? 1n : -1n) * BigInt(value), 0n)
      for (const wallet of wallets) {
        const native = watched.eventsOf("native").filter(({ address }) => address === wallet)
        assert.strictEqual(sum(native), ledger.balanceOf(wallet))
        for (const { address } of mints) {
          const isOwn = ({ owner, mint }: any) => owner === wallet && mint === address
          const held = accounts.map((account) => ledger.tokensIn(account)!).filter(isOwn)
          const total = held.reduce((all, { amount }) => all + amount, 0n)
          assert.strictEqual(sum(watched.eventsOf("tokens").filter(isOwn)), total)
        }
      }
    }),
  )

  it("derives the standard account as Solana's library does", async () => {
    for (let i = 0; i < 30; i++) {
      const mint = { address: addressOf(`mint ${i}`), program: i % 2 === 0 ? TOKEN : TOKEN_2022, decimals: 0 }
      const account = await associatedAccountOf(addressOf(`owner ${i}`), mint)
      assert.isTrue(isAssociated(account, addressOf(`owner ${i}`), mint.address))
      assert.isFalse(isAssociated(account, alice, mint.address))
    }
  })

  it("takes only one of the addresses that an owner's seeds give for the standard account", () => {
    const mint = addressOf("mint")
    const seeds = [alice, TOKEN, mint].map((address) => base58.decode(address))
    const suffix = [base58.decode(token.ASSOCIATED_TOKEN_PROGRAM_ADDRESS), Buffer.from("ProgramDerivedAddress")]
    const candidates = Array.from({ length: 16 }, (_, i) =>
      base58.encode(hash("sha256", Buffer.concat([...seeds, Uint8Array.of(255 - i), ...suffix]), "buffer")),
    )
    assert.lengthOf(
      candidates.filter((account) => isAssociated(account, alice, mint)),
      1,
    )
  })
})
