import { hash } from "node:crypto"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { concat, type Hex, pad, toEventSelector, toHex } from "viem"
import evmMempool from "../../../../../plugins/sources/evm-mempool/index.ts"
import evmRpc, { type Payment } from "../../../../../plugins/sources/evm-rpc/index.ts"
import type { Selector } from "../../../../../plugins/sources/evm-rpc/selectors/selector.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { duplicateLogs, logsInDisorder } from "../../../../../server/devnet/simulated/faults/logs.ts"
import { upperCase } from "../../../../../server/devnet/simulated/faults/shapes.ts"
import { noBlockTraces, onlyTraceBlock } from "../../../../../server/devnet/simulated/faults/traces.ts"
import type { SimulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import type { TransactionSpec } from "../../../../../server/devnet/simulated/pool.ts"
import { addressOf, TRANSFER, transfer, transfer721 } from "../../../../../server/devnet/simulated/transfer.ts"
import type { LogSpec } from "../../../../../server/devnet/simulated/view.ts"
import { documentedResource, printed } from "../../../../support/code-blocks.ts"
import { idOf, makeSource, quick, scan, watching } from "../driver.ts"
import { live } from "../live.ts"
import { DEPOSIT, nodeWith, payingChain, TOKEN, WALLET } from "../reading/traces/payments.ts"

const PAYER = addressOf(0xa1)
const SYSTEM = `0x${"f".repeat(39)}e`
const [POL, BOOTLOADER, ZK_TOKEN] = [addressOf(0x1010), addressOf(0x8001), addressOf(0x800a)]
const ARC_USDC = `0x36${"0".repeat(38)}`
const CELO = "0x471ece3750da237f93b8e339c536989b8978a438"
const SAFE_RECEIVED = "event SafeReceived(address indexed sender, uint256 value)"
const BRIDGED = "event Deposit(address indexed token, address indexed from, uint256 amount, uint256 a, uint256 b)"

const COIN = { kind: "native_transfer", depth: "any", to: DEPOSIT } as const
const logsOf = (address: string, event = TRANSFER) => ({ kind: "event", address, event }) as const
const withPayment = (selector: Selector) => ({ ...selector, include: ["payment"] }) as Selector

const words = (...values: ReadonlyArray<number | string>) => concat(values.map((one) => pad(toHex(BigInt(one)))))

/** A log of a block's first transaction. */
const log = (address: string, parties: ReadonlyArray<string>, value: number, event = TRANSFER): LogSpec => ({
  address,
  topics: [toEventSelector(event), ...parties.map((party) => pad(party as Hex))],
  data: event === BRIDGED ? words(value, 0, value) : words(value),
  transaction: 0,
})

const eventsOn = Effect.fnUntraced(function* (node: SimulatedNode, selector: Selector) {
  const source = yield* makeSource({ ...quick, chain_id: node.chain.chainId, url: node.url })
  return (yield* scan(source, 1, node.chain.head.number, watching(selector))).flatMap(({ events }) => events)
})

const paymentsOn = (node: SimulatedNode, selector: Selector) =>
  Effect.map(eventsOn(node, withPayment(selector)), (all) =>
    all.map((one) => one.fields()["payment"] as Payment | null),
  )

const idsOf = (payments: ReadonlyArray<Payment | null>) => payments.map((payment) => payment?.id)

const nodeOf = (chainId: number, transaction: TransactionSpec, logs: ReadonlyArray<LogSpec>) =>
  nodeWith(new SimulatedChain({ chainId }).mine(1, logs, [{ from: PAYER, ...transaction }]))

const twice = <A>(one: A) => [one, one]

/** The texts and ids of further payments, in the formats that the manual gives. */
const MORE_EXAMPLES: ReadonlyArray<[text: string, id: string]> = [
  // The second of two equal payments of 1000 wei
  [
    "eip155:1 0x5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c - 0x70997970c51812dc3a010c7d01b50e0d17dc79c8 1000 0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266 1",
    "1eb21bef71739b04de6e1b3e14727e1336e0390283824aa39971af7a70fc177d",
  ],
  // A validator's withdrawal
  [
    "eip155:1 - - 0x70997970c51812dc3a010c7d01b50e0d17dc79c8 1000000000 - 0 0xb1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1",
    "45db90adf781fab0d4cd37db1b941f5d5b56414c5758a368fb370bf81293ca46",
  ],
  // Output 1 of a Bitcoin transaction
  [
    "bip122:000000000019d6689c085ae165831e93 5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c5c - bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4 50000 1",
    "6e3d0bff65cad7295bf3a78c105de9e67b4c0030593d2955b45344fdc9c9bc86",
  ],
  // 7000 lamports for account 1 of a Solana transaction
  [
    "solana:5eykt4UsFv8P8NJdTREpY1vzqKqZKvdp 3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x3x - 9WzDXwBbmkg8ZTbNMqUxvQRAyrZzDsGYdLVL9zYtAWWM 7000 1",
    "576da910dadd46634c06c16efe38905b2ab638202138274e0586e75af8b1dbec",
  ],
]

describe("a payment's id", () => {
  const documented = printed("docs/reference/payments.md", "text", "2.5 USDC").split("\n").slice(1, 3)
  const examples = [documented as [text: string, id: string], ...MORE_EXAMPLES]

  it("is the hash of its text in each example", () => {
    for (const [text, id] of examples) assert.strictEqual(hash("sha256", text), id)
  })

  live(
    "is frozen, and is what the manual says",
    Effect.gen(function* () {
      const [from, to] = ["0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266", "0x70997970c51812dc3a010c7d01b50e0d17dc79c8"]
      const { selector } = documentedResource("usdc-payments")
      const chain = new SimulatedChain({ withdrawalsOf: () => [{ to, gwei: 1 }] }).mine(
        1,
        [log(selector.address.toLowerCase(), [from, to], 2_500_000)],
        [{ hash: `0x${"5c".repeat(32)}`, to: from, calls: twice({ to, value: 1000 }) }],
      )
      const node = yield* nodeWith(chain)
      const [token] = idsOf(yield* paymentsOn(node, selector))
      const [, second, withdrawal] = idsOf(yield* paymentsOn(node, { ...COIN, to }))
      assert.strictEqual(token, "c1386386e1285d72bb445c9a23fe8a19ef39f3d06743dea8d9ed524f1de891eb")
      assert.strictEqual(second, "1eb21bef71739b04de6e1b3e14727e1336e0390283824aa39971af7a70fc177d")
      assert.deepStrictEqual([token, second], [examples[0]![1], examples[1]![1]])
      assert.strictEqual(withdrawal, hash("sha256", examples[2]![0].replace(/\w+$/, chain.head.hash)))
    }),
  )

  live(
    "differs between equal transfers, and is the same for each depth, filter and format of traces",
    Effect.gen(function* () {
      const chain = payingChain(1)
      const node = yield* nodeWith(chain)
      const all = yield* paymentsOn(node, COIN)
      // The block's failed transaction and reverted calls pay nothing.
      assert.deepStrictEqual(
        all.map((payment) => payment!.amount),
        [1n, 1n, 1n, 10n ** 9n, 10n ** 9n],
      )
      assert.strictEqual(new Set(idsOf(all)).size, 5)
      assert.deepStrictEqual(yield* paymentsOn(node, { ...COIN, depth: "transaction" }), all.toSpliced(1, 2))
      assert.deepStrictEqual(yield* paymentsOn(node, { ...COIN, from: WALLET }), all.slice(1, 3))
      for (const fault of [onlyTraceBlock(), noBlockTraces(), upperCase()])
        assert.deepStrictEqual(yield* paymentsOn(yield* nodeWith(chain, fault), COIN), all, fault.name)
    }),
  )

  live(
    "is the same for each ABI and node, and after its transaction is mined again at another position",
    Effect.gen(function* () {
      const transaction = { to: TOKEN, hash: pad("0xabcd") }
      const logs = twice(log(TOKEN, [PAYER, DEPOSIT], 0xabc))
      const chain = new SimulatedChain().mine(1, logs, [transaction])
      const first = yield* paymentsOn(yield* nodeWith(chain), logsOf(TOKEN))
      assert.strictEqual(new Set(idsOf(first)).size, 2)
      const moved = logs.map((one) => Object.assign({}, one, { transaction: 1 }))
      chain.reorg(1)
      chain.mine(1, [logs[0]!, ...moved], [{ to: TOKEN }, transaction])
      const node = yield* nodeWith(chain, upperCase(), duplicateLogs(), logsInDisorder())
      for (const event of ["event Transfer(address indexed to, address indexed from, uint256)", "*"])
        assert.deepStrictEqual((yield* paymentsOn(node, logsOf(TOKEN, event))).slice(1), first)
    }),
  )
})

describe("logs that stand for the coin give the payments of native_transfer", () => {
  const pay = { to: DEPOSIT, value: 7 }
  const byContract = { to: WALLET, calls: twice(pay) }
  const throughCelo = { to: CELO, calls: twice({ to: addressOf(0xfd), input: words(PAYER, DEPOSIT, 7) }) }
  const throughPol = { to: WALLET, calls: twice({ to: POL, value: 7, calls: [pay] }) }
  const cases: ReadonlyArray<readonly [string, number, TransactionSpec, LogSpec, event?: string]> = [
    ["EIP-7708", 987_654, byContract, log(SYSTEM, [WALLET, DEPOSIT], 7)],
    ["a Safe", 1, byContract, log(DEPOSIT, [WALLET], 7, SAFE_RECEIVED), SAFE_RECEIVED],
    ["ZKsync", 324, byContract, log(ZK_TOKEN, [WALLET, DEPOSIT], 7)],
    ["Celo", 42_220, throughCelo, log(CELO, [PAYER, DEPOSIT], 7)],
    ["Polygon", 137, throughPol, log(POL, [WALLET, DEPOSIT], 7)],
    ["Polygon's bridge", 137, { ...byContract, to: POL }, log(POL, [TOKEN, DEPOSIT], 7, BRIDGED), BRIDGED],
  ]
  for (const [name, chainId, transaction, logged, event] of cases)
    live(
      name,
      Effect.gen(function* () {
        const node = yield* nodeOf(chainId, transaction, twice(logged))
        const traced = yield* paymentsOn(node, COIN)
        assert.strictEqual(new Set(idsOf(traced)).size, 2)
        assert.deepInclude(traced[0], { chain: `eip155:${chainId}`, asset: null, to: DEPOSIT, amount: 7n })
        assert.deepStrictEqual(yield* paymentsOn(node, logsOf(logged.address, event)), traced)
      }),
    )
})

live(
  "Arc's token gives the payments that EIP-7708 logs, with the coin's decimals",
  Effect.gen(function* () {
    const both = [log(SYSTEM, [PAYER, DEPOSIT], 7e12), log(ARC_USDC, [PAYER, DEPOSIT], 7)]
    const node = yield* nodeOf(5042, { to: ARC_USDC }, twice(both).flat())
    const ofChain = yield* paymentsOn(node, logsOf(SYSTEM))
    assert.strictEqual(new Set(idsOf(ofChain)).size, 2)
    assert.deepStrictEqual(yield* paymentsOn(node, { kind: "event", event: TRANSFER }), ofChain.flatMap(twice))
  }),
)

live(
  "the address of one chain's coin is an ordinary token on another",
  Effect.gen(function* () {
    const tokens = [CELO, POL, ARC_USDC]
    const node = yield* nodeOf(
      1,
      { to: WALLET },
      tokens.map((token) => log(token, [PAYER, DEPOSIT], 7)),
    )
    const found = yield* paymentsOn(node, { kind: "event", event: TRANSFER })
    for (const [i, asset] of tokens.entries()) assert.deepInclude(found[i], { asset, from: PAYER, amount: 7n })
  }),
)

live(
  "NFTs, approvals, fees, nothing and a transfer to oneself are no payments",
  Effect.gen(function* () {
    const logs = [
      { ...transfer721(Number(TOKEN), 1, 2, 7), transaction: 0 },
      { ...log(TOKEN, [], 0), data: words(PAYER, DEPOSIT, 7) },
      log(TOKEN, [PAYER, DEPOSIT], 7, TRANSFER.replace("Transfer", "Approval")),
      log(TOKEN, [PAYER, DEPOSIT], 7, BRIDGED),
      log(TOKEN, [PAYER, DEPOSIT], 0),
      log(TOKEN, [DEPOSIT, DEPOSIT], 7),
      log(ZK_TOKEN, [DEPOSIT, BOOTLOADER], 9),
      log(ZK_TOKEN, [BOOTLOADER, DEPOSIT], 7),
    ]
    const node = yield* nodeOf(324, { to: TOKEN }, logs)
    const found = yield* paymentsOn(node, { kind: "event", address: [TOKEN, ZK_TOKEN], event: "*" })
    assert.deepStrictEqual(
      found,
      logs.map(() => null),
    )
  }),
)

live(
  "the field changes no match id, and costs no call",
  Effect.gen(function* () {
    const chain = payingChain(2).mine(2, twice(transfer(Number(TOKEN), 2, 3, 7)))
    const read = Effect.fnUntraced(function* (selector: Selector) {
      const node = yield* nodeWith(chain)
      return { ids: (yield* eventsOn(node, selector)).map((event) => idOf(selector, event)), calls: node.counts }
    })
    for (const selector of [COIN, { ...COIN, depth: "transaction" } as const, logsOf(TOKEN)]) {
      const plain = yield* read(selector)
      assert.isNotEmpty(plain.ids)
      assert.deepStrictEqual(yield* read(withPayment(selector)), plain)
      assert.notProperty(evmRpc.describe(selector), "paymentId")
    }
  }),
)

it("a selector is refused if its payments could be forged, or may never be made", () => {
  const transactions = { kind: "transaction", include: ["payment"] } as const
  const ofAnySafe = withPayment({ kind: "event", event: [TRANSFER, SAFE_RECEIVED] })
  assert.include(JSON.stringify(evmRpc.describe(ofAnySafe)), "any contract can log SafeReceived")
  assert.include(JSON.stringify(evmRpc.describe(transactions)), "only the kinds event and native_transfer")
  assert.include(JSON.stringify(evmMempool.describe(transactions)), "with evm-rpc once they are mined")
})
