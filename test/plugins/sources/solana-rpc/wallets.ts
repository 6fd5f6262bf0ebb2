import * as token from "@solana-program/token"
import type { Address } from "@solana/kit"
import { Effect } from "effect"
import {
  addressOf,
  associatedAccountOf,
  type Mint,
  signer,
  SOL,
  SolanaLedger,
  transferSol,
} from "../../../support/solana-ledger.ts"
import { solanaNode } from "../../../support/solana-node.ts"
import { alice, bob, carol, watch } from "./watch.ts"

const network = { names: { [alice]: "Alice", [bob]: "Bob", [carol]: "Carol", [addressOf("usd")]: "USD" } }

export const open = (ata: Address, owner: Address, mint: Mint, payer: Address) =>
  token.getCreateAssociatedTokenIdempotentInstruction({ payer: signer(payer), ata, owner, mint: mint.address })

export const sync = (account: Address) => token.getSyncNativeInstruction({ account })

export const wrap = (from: Address, account: Address, amount: bigint) => [
  transferSol(from, account, amount),
  sync(account),
]

export const close = (account: Address, owner: Address, destination = owner) =>
  token.getCloseAccountInstruction({ account, destination, owner: signer(owner) })

export const handOver = (owned: Address, owner: Address, newAuthority: Address) =>
  token.getSetAuthorityInstruction({
    owned,
    newAuthority,
    owner: signer(owner),
    authorityType: token.AuthorityType.AccountOwner,
  })

/** Each wallet has 1,000 SOL, 1,000 USD, and an empty standard account for wrapped SOL. */
export const start = Effect.gen(function* () {
  const ledger = new SolanaLedger()
  const [usd, sol] = [ledger.createMint("usd", 6), ledger.createMint("So11111111111111111111111111111111111111112", 9)]
  const accountsOf = (owner: Address) =>
    Effect.promise(async () => {
      const wrapped = await associatedAccountOf(owner, sol)
      ledger.setBalance(owner, 1000n * SOL)
      ledger.send([open(wrapped, owner, sol, ledger.payer)])
      return { owner, wrapped, usd: await ledger.mintTo(usd, owner, 10n ** 9n) }
    })
  const [a, b, c] = [yield* accountsOf(alice), yield* accountsOf(bob), yield* accountsOf(carol)]
  const first = ledger.mine() + 1
  const node = yield* solanaNode(ledger)
  const { resources } = yield* watch({ ...node.config, poll_interval_ms: 60_000 }, {})
  const generate = Effect.fnUntraced(function* (address: string, values: object = {}, preset = "deposits") {
    const monitors = yield* resources.generateMonitors(yield* resources.inspectAddress("sol", address), preset, values)
    return Object.fromEntries(monitors.map(({ definition }) => [definition.id, { ...definition, sinks: ["out"] }]))
  })
  const run = Effect.fnUntraced(function* (monitors: object, config: object = {}, path = ":memory:") {
    const slot = ledger.mine()
    const watched = yield* watch({ ...node.config, start: first, ...config }, monitors, { network, path })
    yield* watched.reached(slot)
    const texts = Effect.forEach(watched.matches, (one) => Effect.map(watched.resources.message(one), (m) => m.text))
    return { ...watched, texts, events: watched.matches.map(({ event }): any => event) }
  })
  return { ledger, node, resources, usd, sol, a, b, c, generate, run }
})
