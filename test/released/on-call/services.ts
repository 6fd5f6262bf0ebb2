import { address } from "@solana/kit"
import bitcoinRpc from "blockwatcher/plugins/bitcoin-rpc"
import solanaRpc from "blockwatcher/plugins/solana-rpc"
import { Effect } from "effect"
import { makeBlock, makeTransaction, SCRIPTS } from "../../support/bitcoin-blocks.ts"
import { extended, type MadeChain, startBitcoinNode } from "../../support/bitcoin-node.ts"
import { SOL, SolanaLedger, transferSol } from "../../support/solana-ledger.ts"
import { solanaNode } from "../../support/solana-node.ts"
import { startNode } from "../chain.ts"
import { startReceivers } from "../receivers.ts"
import { loadDestinations } from "./destinations.ts"
import { BITCOIN_SCRIPT, SOLANA_ADDRESS, WEBHOOKS } from "./resources.ts"

/** A chain with one block for each payment. The same payments give the same hashes. */
const bitcoinChain = (payments: ReadonlyArray<number>): MadeChain =>
  payments.reduce((chain, value) => {
    const { hash, timestamp } = chain.at(-1)!
    const coinbase = makeTransaction(`reward ${value}`, [[SCRIPTS.key(0), 1n]], "coinbase")
    const payment = makeTransaction(`payment ${value}`, [[BITCOIN_SCRIPT, BigInt(value)]])
    return chain.concat(makeBlock(hash, timestamp + 600, [coinbase, payment]))
  }, extended())

/** The nodes and receivers of the resources in this folder. Both wallets have been paid 1, 2 and 3. */
export const startServices = Effect.fnUntraced(function* (chain: ReadonlyArray<number>, firstMessageId: number) {
  const vault = yield* startNode(chain)
  const bitcoin = yield* startBitcoinNode(bitcoinChain([1, 2, 3]))
  const ledger = new SolanaLedger()
  const solana = yield* solanaNode(ledger)
  const receivers = yield* startReceivers(WEBHOOKS.map((id) => ({ id })))
  /** Skips a slot, and pays in the next. */
  const paySol = (amount: number) => {
    ledger.skip()
    ledger.send([transferSol(ledger.payer, address(SOLANA_ADDRESS), BigInt(amount) * SOL)])
    ledger.mine()
  }
  for (const amount of [1, 2, 3]) paySol(amount)
  const { plugins, takeRequests } = yield* loadDestinations(firstMessageId)
  return {
    ...receivers,
    plugins: [bitcoinRpc, solanaRpc, ...plugins],
    takeRequests,
    vault,
    paySol,
    setBitcoin: (payments: ReadonlyArray<number>) => void (bitcoin.state.chain = bitcoinChain(payments)),
    secrets: { ...receivers.secrets, vault_node: vault.url, wallet_btc_node: bitcoin.url, wallet_sol_node: solana.url },
  }
})

export type Services = Effect.Success<ReturnType<typeof startServices>>
