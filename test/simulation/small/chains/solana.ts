import { getMintToInstruction } from "@solana-program/token"
import { Effect } from "effect"
import plugin from "../../../../plugins/sources/solana-rpc/index.ts"
import "../../../../plugins/sources/solana-rpc/source.ts"
import { Random } from "../../../../server/devnet/simulated/random.ts"
import { addressOf, signer, SOL, SolanaLedger, transferSol, transferTokens } from "../../../support/solana-ledger.ts"
import { NodeError, type SolanaNode, solanaNode } from "../../../support/solana-node.ts"
import {
  type Chain,
  CUSTOMERS,
  type Fault,
  nowInSeconds,
  type StartChain,
  transactionsOf,
  type Transfer,
} from "./chain.ts"

const addressOfCustomer = (customer: number) => addressOf(`customer ${customer}`)

/** Makes a token, and returns a function that pays equal amounts to several accounts of a customer in one transaction. */
const makeToken = (ledger: SolanaLedger) => {
  const [{ payer }, mint, source] = [ledger, ledger.createMint("token", 6), addressOf("tokens of the payer")]
  ledger.send([
    ...ledger.openAccount(source, payer, mint),
    getMintToInstruction({ mint: mint.address, token: source, mintAuthority: signer(payer), amount: SOL }),
  ])
  return ({ customer, amount }: Transfer, length: number) => {
    const accounts = Array.from({ length }, (_, i) => addressOf(`account ${i} of customer ${customer}`))
    for (const account of accounts)
      if (ledger.tokensIn(account) === null) ledger.send(ledger.openAccount(account, addressOfCustomer(customer), mint))
    ledger.send(accounts.map((account) => transferTokens(mint, source, payer, account, BigInt(amount))))
  }
}

const COIN = { kind: "native_balance", address: CUSTOMERS, direction: "in" }
const TOKENS = { kind: "token_balance", owner: CUSTOMERS, direction: "in" }

/** Solana, whose source reads only finalized blocks. So a fork shows only as slots that were skipped. */
export const startChain: StartChain = Effect.fnUntraced(function* (random, count, countsPayments) {
  const ledger = new SolanaLedger()
  const transfersIn = new Map<number, ReadonlyArray<Transfer>>()
  const nodes = yield* Effect.replicateEffect(solanaNode(ledger), count)
  const payTokens = makeToken(ledger)

  const payCoin = ({ customer, amount }: Transfer) => {
    const to = addressOfCustomer(customer)
    // An account must be able to pay its rent.
    if (ledger.balanceOf(to) === 0n) ledger.setBalance(to, SOL)
    ledger.send([transferSol(ledger.payer, to, BigInt(amount))])
  }

  const mine = (transfers: ReadonlyArray<Transfer>) => {
    for (const transaction of transactionsOf(transfers)) {
      // Equal transfers to one account would show as one change of its balance.
      if (transaction.count > 1) payTokens(transaction, transaction.count)
      else payCoin(transaction)
    }
    ledger.time = nowInSeconds()
    transfersIn.set(ledger.mine(), transfers)
  }

  const lacksBlock = ({ holes }: SolanaNode): Fault => {
    const [slot, code] = [ledger.head + random.between(1, 2), random.pick([null, -32004, -32007, -32009])]
    holes.set(slot, code)
    return { says: `lacks slot ${slot}, and answers ${code}`, end: () => holes.clear() }
  }
  const prunes = (node: SolanaNode): Fault => {
    node.first = ledger.head
    return { says: `begins at slot ${node.first}`, end: () => void (node.first = 0) }
  }
  const refuses = (node: SolanaNode): Fault => {
    const refused = random.pick(["getBlock", "getBlocks", "getSlot"])
    const code = random.pick([-32005, -32011, -32014, -32019])
    const moments = new Random(random.next(), "lies")
    node.alter = ({ method }, result) => {
      if (method === refused && moments.chance(0.7)) throw new NodeError(code)
      return result
    }
    return { says: `answers ${refused} with ${code}`, end: () => void (node.alter = (_, result) => result) }
  }

  return {
    plugin,
    // Its ledgers then also meet the node's index. A list makes them read whole blocks.
    config: { chain: ledger.genesisHash, whole_blocks: false },
    selectors: { sol: COIN, ...(countsPayments && { token: TOKENS }) },
    overlaps: { account: { kind: "token_balance", account: addressOf("account 1 of customer 0"), direction: "in" } },
    urls: nodes.map(({ url }) => url),
    isFinal: true,
    addressOf: addressOfCustomer,
    blocks: () =>
      Array.from(ledger.blocks, ([number, { blockhash }]) => ({
        number,
        hash: blockhash,
        transfers: transfersIn.get(number) ?? [],
      })),
    mine,
    abandon: (slots) => void ledger.skip(slots),
    snapshot: () => {
      const { head } = ledger
      return { showOn: (node) => void (nodes[node]!.last = head), revive: () => void ledger.skip() }
    },
    showOn: (node) => void (nodes[node]!.last = Infinity),
    lie: (node) => random.pick([lacksBlock, lacksBlock, prunes, refuses])(nodes[node]!),
    inventedForks: [],
  } satisfies Chain
})
