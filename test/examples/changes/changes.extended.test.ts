/* Ordinary changes of a deposit service, each of which would leave a wrong balance in a ledger that counts matches. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { numberToHex, toEventSelector } from "viem"
import { endOf } from "../../../core/model/cursor.ts"
import { bitcoinDeposits, bitcoinOutput } from "../../../plugins/sources/bitcoin-rpc/index.ts"
import { evmDeposits, evmEvent } from "../../../plugins/sources/evm-rpc/index.ts"
import { solanaDeposits, solanaTokenBalance } from "../../../plugins/sources/solana-rpc/index.ts"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { countsSystemLogs } from "../../../server/devnet/simulated/faults/numbering.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../server/devnet/simulated/transfer.ts"
import type { LogSpec } from "../../../server/devnet/simulated/view.ts"
import { makeTransaction } from "../../support/bitcoin-blocks.ts"
import { extended, startBitcoinNode } from "../../support/bitcoin-node.ts"
import { SYSTEM_ADDRESS } from "../../support/eip-7708-node.ts"
import { addressOf as solanaAddress, SolanaLedger, transferTokens } from "../../support/solana-ledger.ts"
import { solanaNode } from "../../support/solana-node.ts"
import { type Deployment, type Paid, startLedgers } from "./service.ts"

const [TOKEN, PAYER, CUSTOMER, WALLET] = [0x1001, 0x1002, 0x1003, 0x1004]
const CELO = "0x471ece3750da237f93b8e339c536989b8978a438"
const SAFE_RECEIVED = "event SafeReceived(address indexed sender, uint256 value)"
const QUICK = { confirmations: 0, poll_interval_ms: 20 }

const word = (value: number) => numberToHex(value, { size: 32 })

const options = { network: "net", list: "customers", tokens: [addressOf(TOKEN)], own: ["wallets"] }
const deposits = evmDeposits(options)
const second = { id: "second", network: "net", include: ["payment"] } as const
const transfers = { ...second, event: TRANSFER, args: { to: { list: "customers" } } } as const

interface Change extends Partial<Deployment> {
  readonly what: string
  /** How many matches repeat a payment before the fork. */
  readonly repeats: number
  readonly chainId?: number
  /** The log that comes with each payment of coin. */
  readonly coinLog?: (amount: number) => LogSpec
  readonly sendsGas?: true
}

const loggedBy = (address: string) => (amount: number) => ({ ...transfer(0, PAYER, CUSTOMER, amount), address })

const CHANGES: ReadonlyArray<Change> = [
  {
    what: "the network is renamed",
    starts: { renamed: 1 },
    on: evmDeposits({ ...options, network: "renamed" }),
    repeats: 12,
  },
  {
    what: "the coin moves to a network that starts two blocks earlier",
    starts: { net: 1, traces: 2 },
    on: [...evmDeposits({ ...options, coin: false }), ...evmDeposits({ ...options, network: "traces", tokens: [] })],
    repeats: 4,
  },
  { what: "a new database reads a node that numbers logs differently", database: "second", repeats: 6 },
  {
    what: "an address is in two lists",
    on: [...deposits, ...evmDeposits({ ...options, list: "business" })],
    repeats: 4,
  },
  {
    what: "a token is in two monitors",
    on: [...deposits, evmEvent({ ...transfers, address: addressOf(TOKEN) })],
    repeats: 2,
  },
  {
    what: "monitors are renamed without pruning",
    on: deposits.map((one) => ({ ...one, id: `new-${one.id}` })),
    prune: false,
    repeats: 4,
  },
  {
    what: "all tokens are watched under EIP-7708",
    on: [deposits[0], evmEvent(transfers)],
    coinLog: loggedBy(SYSTEM_ADDRESS),
    repeats: 2,
  },
  {
    what: "CELO's token is watched",
    chainId: 42_220,
    on: [...deposits, evmEvent({ ...transfers, address: CELO })],
    coinLog: loggedBy(CELO),
    repeats: 2,
  },
  {
    what: "SafeReceived is watched",
    on: [...deposits, evmEvent({ ...second, address: addressOf(CUSTOMER), event: SAFE_RECEIVED })],
    coinLog: (amount) => ({
      address: addressOf(CUSTOMER),
      topics: [toEventSelector(SAFE_RECEIVED), word(PAYER)],
      data: word(amount),
    }),
    repeats: 2,
  },
  { what: "the action is renamed", name: "renamed", repeats: 0 },
  { what: "the service sends gas to a deposit address", sendsGas: true, repeats: 0 },
]

it.live.each(CHANGES)("$what: both ledgers equal the chain, also after a fork", (change) =>
  Effect.gen(function* () {
    const chain = new SimulatedChain({ chainId: change.chainId ?? 31_337 })
    const node = yield* simulatedNode(chain)
    const to = addressOf(CUSTOMER)
    const config = { ...QUICK, chain_id: chain.chainId, urls: [node.url], abi_services: false }
    const deploy = yield* startLedgers("evm-rpc", config, { customers: to, business: to, wallets: addressOf(WALLET) })

    /** Mines a block for each amount. One transaction pays it twice in the coin, and twice in the token. */
    const pay = (...amounts: ReadonlyArray<number>) => {
      for (const value of amounts) {
        const logs = [transfer(TOKEN, PAYER, CUSTOMER, value), change.coinLog?.(value) ?? []].flat()
        const call = { to, value }
        chain.mine(
          1,
          [...logs, ...logs].map((log) => ({ ...log, transaction: 0 })),
          [
            { hash: word(value), to: addressOf(PAYER), input: "0x01", calls: [call, call] },
            ...(change.sendsGas ? [{ from: addressOf(WALLET), to, value: 7 }] : []),
          ],
        )
      }
    }
    const paid = (...amounts: ReadonlyArray<number>) =>
      [...amounts, ...amounts].flatMap((amount) => [null, addressOf(TOKEN)].map((asset): Paid => [to, asset, amount]))

    const original = { starts: { net: 1 }, on: deposits }
    pay(1, 20, 300)
    const before = yield* deploy(original)
    yield* before.assertCredited(3, paid(1, 20, 300))
    const earlier = yield* before.matchIds
    yield* before.close

    if (change.database) node.misbehave(countsSystemLogs())
    const { assertCredited, matchIds } = yield* deploy({ ...original, ...change })
    pay(4_000)
    yield* assertCredited(4, paid(1, 20, 300, 4_000))
    assert.lengthOf(new Set([...earlier, ...(yield* matchIds)]), 16 + change.repeats)

    // The fork drops a payment from before the change.
    const again = [4_000, 20]
    chain.reorg(3, { length: 2 })
    pay(...again)
    yield* assertCredited(chain.head.number, paid(1, ...again))
    chain.reorg(again.length, { length: 4 })
    yield* assertCredited(chain.head.number, paid(1))
  }),
)

it.live("both ledgers equal Bitcoin, also after a fork, when a second monitor adds mined coins", () =>
  Effect.gen(function* () {
    const [to, script] = ["bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4", "0014751e76e8199196d454941c45d1b3a323f1433bd6"]
    const twice = (amount: bigint) =>
      makeTransaction(`${amount}`, [
        [script, amount],
        [script, amount],
      ])
    const paid = (...amounts: ReadonlyArray<number>) =>
      [...amounts, ...amounts].map((amount): Paid => [to, null, amount])
    const base = extended(undefined, [twice(1n)])
    const { url, state } = yield* startBitcoinNode(base)
    const deploy = yield* startLedgers("bitcoin-rpc", { ...QUICK, chain: "bitcoin", urls: [url] }, { customers: to })
    const [starts, on] = [{ net: 1 }, bitcoinDeposits({ network: "net", list: "customers" })]
    const before = yield* deploy({ starts, on })
    yield* Effect.andThen(before.assertCredited(1, paid(1)), before.close)

    const mined = bitcoinOutput({ ...second, to: { list: "customers" }, coinbase: true })
    const { assertCredited, matchIds } = yield* deploy({ starts, on: [...on, mined] })
    state.chain = extended(base, [twice(20n), twice(300n)])
    yield* assertCredited(2, paid(1, 20, 300))
    assert.lengthOf(yield* matchIds, 10)
    state.chain = extended(base, [], [twice(300n)])
    yield* assertCredited(3, paid(1, 300))
  }),
)

// Solana's source reads only final blocks, so a rewind stands in for the fork.
it.live("both ledgers equal Solana, also after a rewind, when a second monitor watches an owner's account", () =>
  Effect.gen(function* () {
    const ledger = new SolanaLedger()
    const [to, mint] = [solanaAddress("customer"), ledger.createMint("token", 6)]
    const source = yield* Effect.promise(() => ledger.mintTo(mint, ledger.payer, 1_000n))
    const account = yield* Effect.promise(() => ledger.mintTo(mint, to, 0n))
    const starts = { net: ledger.mine() + 1 }
    const pay = (amount: bigint) => {
      ledger.send([transferTokens(mint, source, ledger.payer, account, amount)])
      return ledger.mine()
    }
    const paid = (...amounts: ReadonlyArray<number>) => amounts.map((amount): Paid => [to, mint.address, amount])
    const deploy = yield* startLedgers("solana-rpc", (yield* solanaNode(ledger)).config, { customers: to })
    const on = solanaDeposits({ network: "net", list: "customers", tokens: [mint.address], own: [] })
    const first = pay(1n)
    const before = yield* deploy({ starts, on })
    yield* Effect.andThen(before.assertCredited(first, paid(1)), before.close)

    const { assertCredited, matchIds, resources } = yield* deploy({
      starts,
      on: [...on, solanaTokenBalance({ ...second, account: String(account) })],
    })
    yield* assertCredited(pay(20n), paid(1, 20))
    assert.lengthOf(yield* matchIds, 3)
    yield* resources.rewindNetwork("net", endOf(first))
    yield* assertCredited(pay(300n), paid(1, 20, 300))
  }),
)
