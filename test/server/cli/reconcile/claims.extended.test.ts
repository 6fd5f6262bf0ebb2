/* `reconcile` and `actions repair` read from the nodes again, claim only what they have compared, and print steps that work. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Struct } from "effect"
import { pad } from "viem"
import type { SourcePlugin } from "../../../../core/plugin/index.ts"
import evmRpc, { evmDeposits, evmNativeTransfer } from "../../../../plugins/sources/evm-rpc/index.ts"
import type { Report } from "../../../../server/cli/commands/reconcile/report.ts"
import type { NodeFault } from "../../../../server/devnet/simulated/fault.ts"
import { onObjects } from "../../../../server/devnet/simulated/faults/answers.ts"
import { needsAddress, shortTransactionIndex } from "../../../../server/devnet/simulated/faults/missing-logs.ts"
import { noTraces } from "../../../../server/devnet/simulated/faults/traces.ts"
import { type SimulatedNode, simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { addressOf, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { newDatabase } from "../../../support/shared-postgres.ts"
import { waitFor } from "../../../support/wait.ts"
import { ALTERED_TRACES, alters, cutsReceipts, invents, lies, NO_RECEIPTS, RECEIPT_BLOOMS, repeats } from "./lies.ts"
import {
  ALICE,
  BOB,
  brief,
  type Deployment,
  makeEvmService,
  monitorsOf,
  PAYER,
  type Row,
  runCommand,
  TOKEN,
} from "./service.ts"

const TOKENS = monitorsOf(true)
const COINS = evmDeposits({ network: "net", list: "customers", own: [] })
const TOKENS_AND_COINS = evmDeposits({ network: "net", list: "customers", tokens: [addressOf(TOKEN)], own: [] })

/** Monitors that no longer match any credit. */
const EDITED_TOKENS = monitorsOf(true, "net", 0x2001)
const EDITED_COINS = [evmNativeTransfer({ id: COINS[0]!.id, network: "net", to: addressOf(9), depth: "any" })]

const STRICT = { strict: true }

/** A service whose runtime and ledger are on PostgreSQL. Its chain begins with a deposit of 1 token. */
const makeExchange = Effect.gen(function* () {
  const service = yield* makeEvmService
  const databases = { database: yield* newDatabase, programDatabase: yield* newDatabase }
  return { ...service, deploy: (deployment: Deployment) => service.deploy({ ...databases, ...deployment }) }
})

type Service = Effect.Success<ReturnType<Effect.Success<typeof makeExchange>["deploy"]>>

/** Deposits, and a transfer of another token, without which a receipt's bloom would only repeat the block's. */
const deposits = (...amounts: ReadonlyArray<number>) => [
  ...amounts.map((amount) => transfer(TOKEN, PAYER, ALICE, amount)),
  transfer(0x3001, PAYER, ALICE, 5),
]

/** Deposits that share one transaction, and a transfer of another token in a second. */
const depositsAtOnce = (...amounts: ReadonlyArray<number>) =>
  deposits(...amounts).map((log, i) => ({ ...log, transaction: i < amounts.length ? 0 : 1 }))

/** A transaction in which a contract pays these amounts of the coin. */
const innerCalls = (...amounts: ReadonlyArray<number>) => ({
  to: addressOf(PAYER),
  calls: amounts.map((value) => ({ to: addressOf(ALICE), value })),
})

/** Adds the asset, which `--strict` wants in each row. */
const withAsset = (asset: string | null) => (rows: ReadonlyArray<Row>) => rows.map((row) => ({ ...row, asset }))

const amountsIn = ({ table }: Service) =>
  Effect.map(table, (rows) => rows.map(({ amount }) => Number(amount)).toSorted((a, b) => a - b))

const uncheckedIn = ({ unchecked }: Report) => unchecked.map(({ amount }) => amount)

const OMITS_INNER_CALLS: NodeFault = {
  name: "omits-inner-calls",
  says: "traces only the outermost call",
  answer: onObjects((object) => Struct.omit(object, ["calls"])),
}

const PRUNED_STATE: NodeFault = {
  name: "pruned-state",
  says: "no longer has the state that a trace needs",
  answer: ({ method }, _, answer) =>
    /^(?:debug|trace)_/.test(method)
      ? { error: { code: -32000, message: "required historical state unavailable (reexec=128)" } }
      : answer(),
}

const PRUNED_RECEIPTS: NodeFault = {
  name: "pruned-receipts",
  says: "answers null for every receipt",
  answer: ({ method }, _, answer) => (method.includes("Receipt") ? { result: null } : answer()),
}

const BUSY_FOR_RECEIPTS: NodeFault = {
  name: "busy-for-receipts",
  says: "is too busy to serve receipts",
  answer: ({ method }, _, answer) =>
    method.includes("Receipt") ? { error: { code: -32000, message: "server is busy" } } : answer(),
}

const HIDES_FIRST_TRANSACTION: NodeFault = {
  name: "hides-first-transaction",
  says: "leaves the first of several transactions out of a block, as some nodes do with a chain's own transactions",
  answer: onObjects((object) => {
    const { transactions } = object
    return Array.isArray(transactions) && transactions.length > 1
      ? { ...object, transactions: transactions.slice(1) }
      : object
  }),
}

/** Adds a transfer of 7,000 beside that of 700, in a transaction that does not exist. */
const INVENTS_TRANSACTION = lies(invents(700, 7000, { transactionHash: pad("0xabc"), transactionIndex: "0x9" }))

it.live("without --rows, it says that it has not read the table", () =>
  Effect.gen(function* () {
    const { deploy, pay } = yield* makeExchange
    pay([81, 383])
    const { url, table, undo } = yield* deploy({ on: TOKENS })
    yield* undo((yield* table).find(({ amount }) => amount === "383")!.id)
    const command = `blockwatcher reconcile --network net --action credit --from 1 --url ${url}`
    for (const line of [command, `${command} --strict`]) {
      const { output, failure } = yield* runCommand(line)
      assert.isNull(failure)
      assert.notMatch(output, /LEDGER|The ledger equals the chain/)
      assert.match(output, /only what the action was given.*--rows/)
    }
    const report = JSON.parse((yield* runCommand(`${command} --strict --json`)).output)
    assert.hasAllKeys(
      report,
      "network from to clean payments inFlight totals findings unchecked setAside remedies unread notes".split(" "),
    )
    assert.deepStrictEqual(Object.keys(report.totals[0]), ["asset", "chain", "ledger", "inFlight"])
  }),
)

describe("--strict", () => {
  it.live.each([
    { lie: alters(700, 7000), credited: 7000, payments: true, blooms: false },
    { lie: alters(700, 7000), credited: 7000, payments: false, blooms: true },
    { lie: repeats(700), credited: 700, payments: false, blooms: true },
  ])(
    "finds a credit of $credited that the logs still show, but no receipt (%#)",
    ({ lie, credited, payments, blooms }) =>
      Effect.gen(function* () {
        const { deploy, node, chain } = yield* makeExchange
        chain.mine(1, deposits(20, 700))
        node.misbehave(lies(lie), ...(blooms ? [RECEIPT_BLOOMS] : []))
        const { check } = yield* deploy({ on: monitorsOf(payments), config: { trust_logs: true } })
        for (const ledger of ["action", "table", "sink"] as const) {
          const report = yield* check(ledger, STRICT, withAsset(addressOf(TOKEN)))
          assert.deepStrictEqual([report.clean, brief(report)], [false, [`wrong disproved ${credited}`]], ledger)
        }
      }),
  )

  it.live("does not trust a stored trace", () =>
    Effect.gen(function* () {
      const { deploy, node, chain } = yield* makeExchange
      chain.mine(1, [], [innerCalls(20, 700)])
      const mend = node.misbehave(ALTERED_TRACES)
      const first = yield* deploy({ on: COINS })
      mend()
      const doubted = yield* first.check("table", STRICT, withAsset(null))
      assert.deepStrictEqual([doubted.clean, brief(doubted), uncheckedIn(doubted)], [false, [], ["7000"]])

      yield* first.close
      const urls = [node.url, (yield* simulatedNode(chain)).url]
      const { check } = yield* deploy({ on: COINS, config: { urls } })
      assert.deepStrictEqual(brief(yield* check("table", STRICT, withAsset(null))), ["wrong disproved 7000"])
    }),
  )

  it.live("passes a sound ledger with a note if the node has pruned its receipts or traces", () =>
    Effect.gen(function* () {
      const { deploy, node, chain } = yield* makeExchange
      chain.mine(1, [], [innerCalls(700)])
      chain.mine(1, depositsAtOnce(20, 300))
      const tokens = yield* deploy({ on: TOKENS })
      const assertPasses = Effect.fnUntraced(function* (
        { check }: Service,
        faults: ReadonlyArray<NodeFault>,
        note: RegExp,
      ) {
        const mend = node.misbehave(...faults)
        const report = yield* check("action", STRICT)
        assert.deepInclude(report, { clean: true, findings: [], unchecked: [] }, JSON.stringify(report))
        assert.match(report.notes.join(), note)
        mend()
      })
      yield* assertPasses(tokens, [], /^$/)
      yield* assertPasses(tokens, NO_RECEIPTS, /^3 credits were not checked against a receipt/)
      yield* assertPasses(tokens, [cutsReceipts(() => [])], /^3 credits were not checked/)
      yield* tokens.close

      chain.mine(200)
      const databases = { database: yield* newDatabase, programDatabase: yield* newDatabase }
      const coins = yield* deploy({ on: COINS, ...databases })
      for (const fault of [PRUNED_STATE, noTraces()]) yield* assertPasses(coins, [fault], /^1 credit was not checked/)
    }),
  )

  it.live("passes a sound ledger with a note if the node serves no receipts and hides a transaction", () =>
    Effect.gen(function* () {
      const { deploy, node, chain } = yield* makeExchange
      chain.mine(1, depositsAtOnce(20))
      const { check } = yield* deploy({ on: TOKENS })
      for (const faults of [NO_RECEIPTS, [PRUNED_RECEIPTS]]) {
        const mend = node.misbehave(...faults, HIDES_FIRST_TRANSACTION)
        const report = yield* check("action", STRICT)
        assert.deepInclude(report, { clean: true, findings: [], unchecked: [] }, JSON.stringify(report))
        assert.match(report.notes.join(), /^2 credits were not checked against a receipt/)
        mend()
      }
    }),
  )

  it.live("does not pass a transaction that its block lacks merely because the receipts fail for now", () =>
    Effect.gen(function* () {
      const { deploy, node, chain } = yield* makeExchange
      chain.mine(1, deposits(700))
      node.misbehave(INVENTS_TRANSACTION)
      const { check } = yield* deploy({ on: monitorsOf(false), config: { trust_logs: true } })
      node.misbehave(BUSY_FOR_RECEIPTS)
      const report = yield* check("action", STRICT)
      assert.deepStrictEqual([report.clean, uncheckedIn(report)], [false, ["7000"]])
    }),
  )

  it.live("takes a receipt from its block if the node's index of transactions is short", () =>
    Effect.gen(function* () {
      const { deploy, node, chain } = yield* makeExchange
      chain.mine(200)
      const { check } = yield* deploy({ on: TOKENS })
      node.misbehave(shortTransactionIndex(1))
      assert.deepInclude(yield* check("action", STRICT), { clean: true, notes: [] })
    }),
  )

  it.live("passes with a note if the source has no checkPayment", () =>
    Effect.gen(function* () {
      const plugin: SourcePlugin<any, any> = {
        ...evmRpc,
        make: (config) => Effect.map(evmRpc.make(config), Struct.omit(["checkPayment"])),
      }
      const { check } = yield* (yield* makeExchange).deploy({ on: TOKENS, plugin })
      const { clean, unchecked, notes } = yield* check("action", STRICT)
      assert.deepStrictEqual([clean, unchecked], [true, []])
      assert.match(notes.join(), /no checkPayment/)
    }),
  )

  it.live("costs at most one more call for each credited transaction", () =>
    Effect.gen(function* () {
      const { deploy, node, chain, pay } = yield* makeExchange
      pay([2, 3, 4])
      chain.mine(1, depositsAtOnce(20, 20, 30, 40, 50, 60))
      chain.mine(1, [], [innerCalls(700, 700, 800), innerCalls(900)])
      chain.mine(1, [], [{ to: addressOf(BOB), value: 300 }])
      const { check, resources } = yield* deploy({ on: TOKENS_AND_COINS })
      yield* resources.pauseNetwork("net")
      const callsTo = ({ counts }: SimulatedNode) => [...counts.values()].reduce((sum, count) => sum + count, 0)
      const costOf = Effect.fnUntraced(function* (strict: boolean) {
        const before = callsTo(node)
        assert.deepInclude(yield* check("action", { strict }), { clean: true, payments: 15, notes: [] })
        return callsTo(node) - before
      })
      // The first run also waits out the network's last requests.
      yield* costOf(false)
      const usual = yield* costOf(false)
      // Five receipts and two traces. The eighth transaction pays the coin itself, and the scan has just read its receipt.
      assert.strictEqual((yield* costOf(true)) - usual, 7)
    }),
  )
})

describe("a correction by hand", () => {
  const repairByHand = ({ url }: Service, id: string) =>
    Effect.map(
      runCommand(`blockwatcher actions repair credit ${id} --by-hand --yes --json --url ${url}`),
      ({ output }) => Number(JSON.parse(output).recorded),
    )

  /** Rewinds to block 1, and waits until the deposit of 20 that it mines afterwards is credited. */
  const rewind = Effect.fnUntraced(function* (service: Service, mine: () => unknown) {
    assert.isNull((yield* runCommand(`blockwatcher rewind --network net --to 1 --yes --url ${service.url}`)).failure)
    mine()
    yield* waitFor("the next deposit is credited", amountsIn(service), (amounts) => amounts.includes(20))
    yield* service.settle
  })

  it.live.each([
    { lie: INVENTS_TRANSACTION, payments: true, isMended: true },
    { lie: INVENTS_TRANSACTION, payments: false, isMended: false },
    { lie: lies(invents(700, 7000)), payments: true, isMended: false },
  ])("is recorded for a false credit, and outlasts a rewind (%#)", ({ lie, payments, isMended }) =>
    Effect.gen(function* () {
      const { deploy, node, chain, pay } = yield* makeExchange
      chain.mine(1, deposits(700))
      node.misbehave(RECEIPT_BLOOMS)
      const mend = node.misbehave(lie)
      const service = yield* deploy({ on: monitorsOf(payments), config: { trust_logs: true } })
      if (isMended) mend()
      const { id } = (yield* service.table).find(({ amount }) => amount === "7000")!
      const { output, failure } = yield* runCommand(
        `blockwatcher reconcile --network net --action credit --from 1 --grace 0 --strict --url ${service.url}`,
      )
      assert.isNotNull(failure)
      assert.include(output, "--by-hand")
      yield* service.undo(id)
      assert.strictEqual(yield* repairByHand(service, id), 1)
      assert.strictEqual(yield* repairByHand(service, id), 0)

      yield* rewind(service, () => pay([20]))
      assert.deepStrictEqual(yield* amountsIn(service), [1, 20, 700])
      assert.isEmpty((yield* service.actions.counts).filter(({ state }) => state === "failed"))
      assert.strictEqual(yield* repairByHand(service, id), 0)
    }),
  )

  it.live("is not recorded merely because no node can check the payment", () =>
    Effect.gen(function* () {
      const { deploy, node, chain, pay } = yield* makeExchange
      pay([20])
      yield* (yield* deploy({ on: TOKENS })).close
      chain.reorg(1, { length: 2 })
      pay([20]).mine(1)
      const service = yield* deploy({ on: TOKENS, database: yield* newDatabase, config: { start: 5 } })
      node.misbehave(cutsReceipts(() => []))
      for (const { id } of yield* service.table) assert.strictEqual(yield* repairByHand(service, id), 0)
    }),
  )

  it.live("stays a reversal if a node shows the payment again", () =>
    Effect.gen(function* () {
      const { deploy, node, chain } = yield* makeExchange
      chain.mine(1, [], [innerCalls(700)])
      const other = yield* simulatedNode(chain)
      const lieOnBoth = () => [node, other].map((liar) => liar.misbehave(ALTERED_TRACES))
      const mends = lieOnBoth()
      const service = yield* deploy({ on: COINS, config: { urls: [node.url, other.url] } })
      for (const mend of mends) mend()
      const { id } = (yield* service.table)[0]!
      yield* service.undo(id)
      assert.strictEqual(yield* repairByHand(service, id), 1)
      lieOnBoth()
      assert.strictEqual(yield* repairByHand(service, id), 0)
    }),
  )

  it.live("stays a credit although its block hides the transaction", () =>
    Effect.gen(function* () {
      const { deploy, node, chain, refused } = yield* makeExchange
      chain.mine(1, deposits(700))
      node.misbehave(INVENTS_TRANSACTION)
      refused.add("7000")
      const service = yield* deploy({ on: TOKENS, config: { trust_logs: true } })
      const { id } = (yield* service.check("action")).findings[0]!
      assert.strictEqual(yield* repairByHand(service, id), 1)
      assert.strictEqual(yield* repairByHand(service, id), 0)
    }),
  )
})

describe("one node does not disprove a credit", () => {
  it.live("by a trace", () =>
    Effect.gen(function* () {
      const { deploy, node, chain } = yield* makeExchange
      chain.mine(1, [], [innerCalls(700)])
      yield* (yield* deploy({ on: COINS })).close
      node.misbehave(OMITS_INNER_CALLS)
      const other = yield* simulatedNode(chain)
      const mend = other.misbehave(noTraces())
      for (const urls of [[node.url], [node.url, other.url]]) {
        const { check, close } = yield* deploy({ on: EDITED_COINS, config: { urls } })
        const report = yield* check("action")
        assert.deepStrictEqual([report.clean, brief(report), uncheckedIn(report)], [false, [], ["700"]])
        yield* close
      }
      mend()
      other.misbehave(OMITS_INNER_CALLS)
      const { check } = yield* deploy({ on: EDITED_COINS, config: { urls: [node.url, other.url] } })
      assert.deepStrictEqual(brief(yield* check("action")), ["wrong disproved 700"])
    }),
  )

  it.live("by a receipt that may be cut short", () =>
    Effect.gen(function* () {
      const { deploy, node, chain } = yield* makeExchange
      chain.mine(1, depositsAtOnce(20, 300))
      yield* (yield* deploy({ on: TOKENS })).close
      const { check } = yield* deploy({ on: EDITED_TOKENS })
      for (const [faults, lost] of [
        [[cutsReceipts((logs) => logs.slice(-1))], "20"],
        [[cutsReceipts((logs) => logs.slice(0, 1)), needsAddress()], "300"],
      ] as const) {
        const mend = node.misbehave(...faults, RECEIPT_BLOOMS)
        const report = yield* check("action")
        assert.deepStrictEqual([brief(report), uncheckedIn(report)], [[], [lost]])
        mend()
      }
    }),
  )

  it.live("by a receipt that its own logs contradict, but two nodes do", () =>
    Effect.gen(function* () {
      const { deploy, node, chain } = yield* makeExchange
      chain.mine(1, deposits(700))
      const other = yield* simulatedNode(chain)
      for (const liar of [node, other]) liar.misbehave(lies(invents(700, 7000)))
      const alone = yield* deploy({ on: TOKENS, config: { trust_logs: true } })
      const report = yield* alone.check("action", STRICT)
      assert.deepStrictEqual([brief(report), uncheckedIn(report)], [[], ["7000"]])
      yield* alone.close
      const { check } = yield* deploy({ on: TOKENS, config: { trust_logs: true, urls: [node.url, other.url] } })
      assert.deepStrictEqual(brief(yield* check("action", STRICT)), ["wrong disproved 7000"])
    }),
  )
})

describe("a deposit that is older than the network's start and every credit", () => {
  /** Runs the printed commands. Before one with `--by-hand`, it enters the deposits that it names, as the advice says. */
  const followSteps = Effect.fnUntraced(function* (
    service: Service,
    { remedies, findings }: Report,
    hashOf: (block: number) => string,
  ) {
    for (const { advice, commands } of remedies) {
      for (const command of commands) {
        if (command.includes("--by-hand")) {
          assert.match(advice, /enter/i)
          for (const { id, block, address, amount } of findings.filter(({ match }) => command.includes(match!)))
            yield* service.enter({ id, block: block!, hash: hashOf(block!), address: address!, amount: amount! })
        }
        const { failure, output } = yield* runCommand(command)
        assert.isNull(failure, `${command}\n${output}`)
      }
    }
    yield* service.settle
  })

  it.live.each([
    { ledger: "action", payments: true },
    { ledger: "table", payments: false },
  ] as const)("gets steps that work, beside one that the repair applies (%#)", ({ ledger, payments }) =>
    Effect.gen(function* () {
      const { deploy, chain, pay } = yield* makeExchange
      const hashOf = (block: number) => chain.at(block)!.hash
      pay([20])
      pay([300])
      const service = yield* deploy({ on: monitorsOf(payments), config: { start: 3 } })
      const values = [addressOf(BOB)]
      // Otherwise a payment monitor would set the payment aside.
      yield* service.resources.changeList("customers", { remove: values, afterHead: false })
      pay([4000], BOB)
      yield* service.settle
      yield* service.resources.changeList("customers", { add: values })

      // A deposit that was entered by hand does not show since when the action has run.
      yield* followSteps(service, yield* service.check(ledger, { range: { from: 1, to: 1 } }), hashOf)
      const report = yield* service.check(ledger)
      yield* followSteps(service, report, hashOf)
      assert.lengthOf(report.remedies, 2)
      yield* service.assertSound("action", [1, 20, 300, 4000])
    }),
  )
})
