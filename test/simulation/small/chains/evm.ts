import { Effect } from "effect"
import { toEventSelector, toHex } from "viem"
import plugin from "../../../../plugins/sources/evm-rpc/index.ts"
import { FAULT_KINDS } from "../../../../server/devnet/simulated/catalog.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import type { NodeFault } from "../../../../server/devnet/simulated/fault.ts"
import { answer } from "../../../../server/devnet/simulated/methods.ts"
import { type SimulatedNode, simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import type { TransactionSpec } from "../../../../server/devnet/simulated/pool.ts"
import { addressOf, transfer, TRANSFER } from "../../../../server/devnet/simulated/transfer.ts"
import type { ChainView, LogSpec } from "../../../../server/devnet/simulated/view.ts"
import { created, CREATED, FACTORY } from "../../../support/factory.ts"
import { nameOf } from "../../lineup.ts"
import { childOf, hitsOf } from "../../oracle.ts"
import { FIRST_CHILD } from "../../setup.ts"
import {
  type Block,
  type Chain,
  CUSTOMERS,
  type Fault,
  nowInSeconds,
  type StartChain,
  transactionsOf,
  type Transfer,
} from "./chain.ts"

const [TOKEN, OTHER_TOKEN, PAYER, WALLET, FIRST_CUSTOMER] = [1, 2, 3, 4, 100]

const [OWN_WALLET, FIRST_FURTHER_TOKEN] = [5, 10]

const SELECTORS = {
  token: { kind: "event", address: addressOf(TOKEN), event: TRANSFER, args: { to: CUSTOMERS } },
  pool: {
    kind: "event",
    address: { factory: { address: FACTORY, event: CREATED, param: "pool", start: 1 } },
    event: TRANSFER,
    args: { to: CUSTOMERS },
  },
  coin: { kind: "transaction", to: CUSTOMERS },
  inner: { kind: "native_transfer", to: CUSTOMERS, depth: "any" },
}

/** A `transaction` has no payment. */
const PAYING = { ...SELECTORS, coin: { kind: "native_transfer", to: CUSTOMERS, depth: "transaction" } }

const SAFE_RECEIVED = "event SafeReceived(address indexed sender, uint256 value)"

const word = (value: number) => toHex(value, { size: 32 })

/** The log of a Safe that is paid coin. */
const safeReceived = (safe: number, sender: number, amount: number): LogSpec => ({
  address: addressOf(safe),
  topics: [toEventSelector(SAFE_RECEIVED), word(sender)],
  data: word(amount),
})

/** A transaction with its logs. */
type Sent = TransactionSpec & { readonly logs: ReadonlyArray<LogSpec> }

const coinPaidBy = (transaction: TransactionSpec): ReadonlyArray<Pick<TransactionSpec, "to" | "value">> =>
  transaction.calls ?? (transaction.value === undefined ? [] : [transaction])

const LINEUPS: ReadonlyArray<ReadonlyArray<keyof typeof SELECTORS>> = [
  ["token"],
  ["pool"],
  ["coin"],
  ["inner"],
  ["token", "pool"],
  ["token", "coin"],
  ["token", "coin"],
  ["pool", "coin"],
  ["token", "inner"],
]

/** Only the audit finds these faults. */
const OMISSIONS = /omits-logs|empty-logs|zero-blooms/
/** These faults concern nothing that the monitors read, or describe another kind of chain. */
const UNRELATED = /socket|state|revert-data|call-(gas|size)|archive|evm-number|slots|plain-calls|zksync/

const FAULTS = Object.groupBy(
  FAULT_KINDS.filter((kind) => kind.isFound && !UNRELATED.test(nameOf(kind))),
  (kind) => (OMISSIONS.test(nameOf(kind)) ? "omissions" : nameOf(kind).includes("trace") ? "traces" : "others"),
)

const showBodies = (node: SimulatedNode, chain: ChainView): Fault => {
  const asked = new Set<string>()
  node.fault = (method, params) => {
    const [block, isWhole] = params
    if (isWhole !== true || asked.has(block)) return undefined
    asked.add(block)
    return answer({ ...node.shown, chain }, method, params)
  }
  return {
    says: "is a load balancer that sends heavy calls to a stale machine",
    end: () => void (node.fault = () => undefined),
  }
}

/** An EVM chain with payments in a token, in the tokens of a factory, in its coin, or by contracts. */
export const startChain: StartChain = Effect.fnUntraced(function* (random, count, countsPayments) {
  const monitors = random.pick(LINEUPS)
  const isAudited = random.chance(0.25)
  const chain = new SimulatedChain({ timestampOf: nowInSeconds })
  const nodes = yield* Effect.replicateEffect(simulatedNode(chain), count)
  const inventedForks: Array<ReadonlyArray<Block>> = []
  /** By amount, so that a fork mines the same transaction again. */
  const sent = new Map<number, Sent>()

  /** The transfers of further tokens, by the hash of their transaction. */
  const ofFurtherTokens = new Map<string | undefined, Transfer>()

  const sendFurtherToken = (one: Transfer): Sent => {
    const { customer, amount } = one
    const [token, from] = [FIRST_FURTHER_TOKEN + one.token!, one.isFromWallet ? OWN_WALLET : PAYER]
    ofFurtherTokens.set(word(amount), one)
    const logs = [transfer(token, from, FIRST_CUSTOMER + customer, amount)]
    return { hash: word(amount), from: addressOf(from), to: addressOf(token), logs }
  }

  const send = ({ customer, amount }: Transfer, length: number, pool: number): Sent => {
    const [monitor, to] = [random.pick(monitors), FIRST_CUSTOMER + customer]
    const repeated = <A>(one: A) => Array.from({ length }, () => one)
    const signed = { hash: word(amount), from: addressOf(PAYER) }
    const payment = { to: addressOf(to), value: amount }
    const logsOfSafe = (sender: number) => (countsPayments ? [safeReceived(to, sender, amount)] : [])
    // A transaction's own value is always one transfer.
    if (monitor === "coin") return { ...signed, ...payment, logs: logsOfSafe(PAYER) }
    if (monitor === "inner")
      return { ...signed, to: addressOf(WALLET), calls: repeated(payment), logs: logsOfSafe(WALLET).flatMap(repeated) }
    const token = random.chance(0.1) ? OTHER_TOKEN : monitor === "pool" ? pool : TOKEN
    return { ...signed, to: addressOf(token), logs: repeated(transfer(token, PAYER, to, amount)) }
  }

  const mine = (transfers: ReadonlyArray<Transfer>) => {
    const pool = FIRST_CHILD + random.between(0, 5)
    const isCreated = () => chain.canonicalLogs(1).some(({ log }) => childOf(log) === addressOf(pool))
    const createsPool = monitors.includes("pool") && transfers.length > 0 && random.chance(0.5) && !isCreated()
    const transactions: Array<Sent> = createsPool ? [{ to: FACTORY, logs: [created(pool)] }] : []
    for (const one of transactionsOf(transfers)) {
      if (!sent.has(one.amount))
        sent.set(one.amount, one.token === undefined ? send(one, one.count, pool) : sendFurtherToken(one))
      transactions.push(sent.get(one.amount)!)
    }
    const logs = transactions.flatMap((one, transaction) => one.logs.map((log) => ({ ...log, transaction })))
    chain.mine(1, logs, transactions)
  }

  const blocksOf = (fork: ChainView): ReadonlyArray<Block> => {
    const logs = fork.canonicalLogs(1)
    const hits = Map.groupBy(
      ([[TOKEN], "children"] as const).flatMap((tokens) => hitsOf({ id: "", tokens, above: null }, logs, () => 0)),
      ({ block }) => block,
    )
    return fork.fromGenesis.map(({ number, hash, transactions }) => ({
      number,
      hash,
      transfers: [
        ...[...(hits.get(number) ?? []), ...transactions.flatMap(coinPaidBy)].map(({ to, value }) => ({
          customer: Number(to) - FIRST_CUSTOMER,
          amount: Number(value),
        })),
        ...transactions.flatMap((transaction) => ofFurtherTokens.get(transaction.hash) ?? []),
      ],
    }))
  }

  const recordingForks = (fault: NodeFault): NodeFault => ({
    ...fault,
    view: (honest) => {
      const shown = fault.view!(honest)
      if (inventedForks.at(-1)?.at(-1)?.hash !== shown.chain.head.hash) inventedForks.push(blocksOf(shown.chain))
      return shown
    },
  })

  const lie: Chain["lie"] = (index) => {
    const kinds = random.pick([
      FAULTS.others!,
      // If no node has traces, their monitor skips blocks.
      ...(monitors.includes("inner") && count > 1 ? [FAULTS.traces!] : []),
      ...(isAudited ? [FAULTS.omissions!] : []),
    ])
    const [node, fault] = [nodes[index]!, random.pick(kinds).make(random)]
    // Two nodes with the same lie would vouch for each other.
    if (nodes.some(({ faults }) => faults.values().some(({ name }) => name === fault.name))) return null
    const end = node.misbehave(fault.name === "own-fork" ? recordingForks(fault) : fault)
    return { says: `${fault.says} (${fault.name})`, end }
  }

  return {
    plugin,
    config: { chain_id: 1, max_block_range: random.pick([5, 1000]), audit: isAudited && "receipts" },
    selectors: Object.fromEntries(monitors.map((id) => [id, (countsPayments ? PAYING : SELECTORS)[id]])),
    overlaps: {
      ...(monitors.includes("token") && { one: { ...SELECTORS.token, args: { to: addressOf(FIRST_CUSTOMER) } } }),
      ...((monitors.includes("coin") || monitors.includes("inner")) && {
        safe: { kind: "event", address: CUSTOMERS, event: SAFE_RECEIVED },
      }),
    },
    tokens: {
      addressOf: (token) => addressOf(FIRST_FURTHER_TOKEN + token),
      selectorOf: (address) => ({ ...SELECTORS.token, address }),
      wallet: addressOf(OWN_WALLET),
    },
    urls: nodes.map(({ url }) => url),
    isFinal: false,
    addressOf: (customer) => addressOf(FIRST_CUSTOMER + customer),
    blocks: () => blocksOf(chain),
    mine,
    abandon: (depth) => void chain.reorg(depth, { length: 0 }),
    snapshot: () => {
      const fork = chain.fork()
      return {
        showOn: (node) => void (nodes[node]!.chain = fork),
        showBodiesOn: (node) => showBodies(nodes[node]!, fork),
        revive: () => void chain.switchTo(fork),
      }
    },
    showOn: (node) => void (nodes[node]!.chain = chain),
    lie,
    inventedForks,
  } satisfies Chain
})
