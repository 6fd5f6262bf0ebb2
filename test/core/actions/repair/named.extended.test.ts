/* The repair of named matches asks the nodes itself, whatever an operator or a command has concluded. */
import { assert, it } from "@effect/vitest"
import { Context, Effect, Stream } from "effect"
import { shellWord } from "../../../../core/base/text.ts"
import { type Actions, Feed } from "../../../../core/index.ts"
import { bitcoinDeposits } from "../../../../plugins/sources/bitcoin-rpc/index.ts"
import { solanaDeposits } from "../../../../plugins/sources/solana-rpc/index.ts"
import type { Report } from "../../../../server/cli/commands/reconcile/report.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { addressOf } from "../../../../server/devnet/simulated/transfer.ts"
import { paying, WATCHED } from "../../../plugins/sources/bitcoin-rpc/support.ts"
import { alice, payAlice } from "../../../plugins/sources/solana-rpc/watch.ts"
import {
  ALICE,
  makeEvmService,
  makeService,
  monitorsOf,
  PAYER,
  type Row,
  runCommand,
  recordUndeclaredRename,
} from "../../../server/cli/reconcile/service.ts"
import { extended, startBitcoinNode } from "../../../support/bitcoin-node.ts"
import { fromBundle } from "../../../support/bundle/bundled.ts"
import { graphqlData } from "../../../support/graphql.ts"
import { BIN, launchProgram } from "../../../support/process.ts"
import { programPath } from "../../../support/programs.ts"
import { type Intercept, rpcProxy } from "../../../support/rpc-proxy.ts"
import { SolanaLedger } from "../../../support/solana-ledger.ts"
import { solanaNode } from "../../../support/solana-node.ts"
import { wait, waitFor } from "../../../support/wait.ts"

interface Service {
  readonly actions: Actions["Service"]
  readonly table: Effect.Effect<ReadonlyArray<Row>>
}

const appliedIds = ({ actions }: Service, name = "credit") =>
  Effect.map(Stream.runCollect(actions.applied(name)), (all) =>
    all.map(({ payload }): string => JSON.parse(payload).id),
  )

const untilHolds = ({ table }: Service, ...amounts: ReadonlyArray<number>) =>
  waitFor(
    `the ledger holds ${amounts}`,
    table,
    (rows) => `${rows.map(({ amount }) => amount).toSorted()}` === `${amounts}`,
  )

const refusalOf = ({ actions }: Service, matches: ReadonlyArray<string>) =>
  Effect.map(Effect.flip(actions.repair("credit", { matches })), ({ message }) => message)

/** Names every applied match twice, and asserts that only one is reverted. */
const assertRevertsOne = Effect.fnUntraced(function* (service: Service, name = "credit") {
  const matches = yield* appliedIds(service, name)
  for (const reverted of [1, 0])
    assert.deepInclude(yield* service.actions.repair(name, { matches }), { applied: 0, reverted, recorded: 0 })
})

it.live("no node that fails, lags, forks or lacks receipts makes it revert a payment that stands", () =>
  Effect.gen(function* () {
    const { deploy, chain, node, pay } = yield* makeEvmService
    const on = monitorsOf(true)
    pay([20, 300])
    yield* (yield* deploy({ on })).close
    chain.reorg(1, { length: 2 })
    pay([300]).mine(1)
    const [a, b] = [yield* rpcProxy(node.url), yield* rpcProxy(node.url)]
    const service = yield* deploy({ on, database: "new", config: { urls: [a.url, b.url], start: chain.head.number } })
    yield* service.resources.pauseNetwork("net")
    const matches = yield* appliedIds(service)

    const isBlock = (method: string) => method === "eth_getBlockByNumber"
    const unindexed: Intercept = (call, forward) =>
      call.method === "eth_getTransactionReceipt" ? { result: null } : forward()
    const failing: Intercept = (call, forward) =>
      isBlock(call.method) ? { error: { code: -32_000, message: "broken" } } : forward()
    const lagging: Intercept = (call, forward) => {
      if (!isBlock(call.method)) return unindexed(call, forward)
      if (call.params[0] === "latest") return forward({ ...call, params: ["0x3", false] })
      return Number(call.params[0]) > 3 ? { result: null } : forward()
    }
    const forked: Intercept = async (call, forward) => {
      const { result } = await unindexed(call, forward)
      return { result: isBlock(call.method) ? { ...result, hash: `0x${"f".repeat(64)}`, transactions: [] } : result }
    }
    for (const [first, second, reason] of [
      [lagging, failing, /every node must answer/],
      [lagging, lagging, /lag or serve another fork/],
      [forked, forked, /lag or serve another fork/],
      [forked, undefined, /disagree/],
    ] as const) {
      ;[a.intercept, b.intercept] = [first, second]
      assert.match(yield* refusalOf(service, matches), reason)
    }
    ;[a.intercept, b.intercept] = [lagging, unindexed]
    assert.match(yield* refusalOf(service, [...matches, "0".repeat(64)]), /does not hold it/)
    yield* assertRevertsOne(service)
    yield* untilHolds(service, 1, 300)
  }),
)

it.live("the matches of a forgotten network are judged only by its own chain", () =>
  Effect.gen(function* () {
    const { deploy, chain, pay } = yield* makeEvmService
    pay([20])
    yield* (yield* deploy({ on: monitorsOf(false) })).close
    chain.reorg(1, { length: 3 })
    const other = new SimulatedChain({ chainId: 5, timestampOf: (number) => 1e9 + number }).mine(5)
    const config = { chain_id: 5, urls: [(yield* simulatedNode(other)).url] }
    const wrong = yield* deploy({ on: monitorsOf(false), database: "other", config })
    assert.match(yield* refusalOf(wrong, yield* appliedIds(wrong)), /names no chain/)
    yield* wrong.close
    const service = yield* deploy({ on: monitorsOf(false, "renamed"), database: "new", config: { start: 3 } })
    yield* assertRevertsOne(service)
    yield* untilHolds(service, 1)
  }),
)

it.live.each([{ on: monitorsOf(false), database: "new" }, { on: monitorsOf(false, "renamed") }])(
  "it reverts a ledger's only match, which names no chain, after a lost database or a rename (%#)",
  (change) =>
    Effect.gen(function* () {
      const { deploy, chain } = yield* makeEvmService
      const { resources, close } = yield* deploy({ on: monitorsOf(false) })
      yield* resources.deleteMonitor(monitorsOf(false)[0]!.id, { discard: true })
      yield* Effect.andThen(resources.deleteNetwork("net", { discard: true }), close)
      chain.reorg(1, { length: 3 })
      const service = yield* deploy({ ...change, config: { start: 3 } })
      yield* assertRevertsOne(service)
      yield* untilHolds(service)
    }),
)

it.live("it applies a match that no action got only once that is confirmed, and a reorg reverts it", () =>
  Effect.gen(function* () {
    const { deploy, chain, pay, notified } = yield* makeEvmService
    const on = monitorsOf(true)
    const service = yield* deploy({ on, confirmations: 3 })
    const { url, actions, resources, settle } = service
    yield* resources.changeList("customers", { remove: [addressOf(ALICE)], afterHead: false })
    pay([20]).mine(1)
    yield* settle
    yield* resources.changeList("customers", { add: [addressOf(ALICE)] })
    assert.isNull((yield* runCommand(`blockwatcher backfill ${on[0]!.id} --from 2 --to 2 --url ${url}`)).failure)
    const { items } = yield* Context.get(service.runtime, Feed).matches({ first: 10 })
    const matches = items.map(({ match }) => match.id)
    assert.lengthOf(matches, 2)
    for (const id of matches) assert.match(yield* refusalOf(service, [id]), /confirmations/)
    chain.mine(2)
    yield* Effect.andThen(untilHolds(service, 1), settle)
    for (const applied of [1, 0]) assert.deepInclude(yield* actions.repair("credit", { matches }), { applied })
    yield* untilHolds(service, 1, 20)
    chain.reorg(4, { length: 5 })
    yield* untilHolds(service, 1)
    assert.lengthOf(notified, 1)
  }),
)

it.live("the command previews, asks on a terminal and is audited, also for the orphan of a former name", () =>
  Effect.gen(function* () {
    const { deploy, chain, pay, folder } = yield* makeEvmService
    const on = monitorsOf(true)
    pay([20])
    yield* (yield* deploy({ on, name: "former" })).close
    recordUndeclaredRename(folder, "credit", on[0]!.id)
    chain.reorg(1, { length: 3 })
    const service = yield* deploy({ on })
    const { url } = service
    const args = ["actions", "repair", "credit", ...(yield* appliedIds(service)), "--url", url]
    const run = (flags: string) => runCommand(`blockwatcher ${args.join(" ")} ${flags}`)
    assert.match((yield* run("--dry-run")).output, /revert +its block has left.*"former".*1 to revert/s)
    assert.match((yield* run("--dry-run --by-hand")).output, /0 to revert, 1 only to record/)
    assert.match((yield* runCommand(`blockwatcher actions repair notify --url ${url}`)).failure!, /whileStanding/)
    const words = [process.execPath, ...fromBundle(), BIN, ...args].map(shellWord)
    const inTerminal = [programPath("script"), "-qec", `stty cols 200 rows 40; exec ${words.join(" ")}`, "/dev/null"]
    for (const [answer, code] of Object.entries({ n: 1, y: 0 })) {
      const terminal = yield* launchProgram(inTerminal, { cwd: folder, env: { TERM: "xterm" }, hasInput: true })
      yield* terminal.waitUntil("it asks", () => terminal.output.stdout.includes("Repair credit?"))
      assert.lengthOf(yield* service.table, 2)
      yield* terminal.type(answer)
      assert.strictEqual(yield* terminal.ended, code)
    }
    yield* untilHolds(service, 1)
    assert.match((yield* run("--yes")).output, /nothing to repair/)
    const { auditLog } = yield* wait(() =>
      graphqlData(url, "{ auditLog(last: 1) { edges { node { operation resource arguments } } } }"),
    )
    assert.deepNestedInclude(auditLog.edges[0].node, {
      operation: "repairAction",
      resource: "credit",
      "arguments.matches": args.slice(3, -2),
    })
  }),
)

it.live("on Bitcoin, it reverts an orphan and keeps a payment that was mined again", () =>
  Effect.gen(function* () {
    const base = extended(undefined, paying(1))
    const { url, state } = yield* startBitcoinNode(extended(base, paying(20), paying(300)))
    const config = { chain: "bitcoin", urls: [url], confirmations: 0, start: 1, poll_interval_ms: 20 }
    const { deploy } = yield* makeService("bitcoin-rpc", config, [WATCHED], () => state.chain.length - 1)
    const on = bitcoinDeposits({ network: "net", list: "customers" })
    yield* (yield* deploy({ on })).close
    const chain = (state.chain = extended(base, paying(300), [], []))
    const service = yield* deploy({ on, database: "new", config: { start: 4 } })
    yield* service.resources.pauseNetwork("net")
    state.chain = extended(undefined, [], [], [], [], [])
    assert.match(yield* refusalOf(service, yield* appliedIds(service)), /another fork/)
    state.chain = chain
    yield* assertRevertsOne(service)
    yield* untilHolds(service, 1, 300)
  }),
)

it.live("on Solana, it reverts a payment of a slot that the chain has skipped", () =>
  Effect.gen(function* () {
    const [before, after] = [new SolanaLedger(), new SolanaLedger()]
    for (const ledger of [before, after]) payAlice(ledger, 1)
    let head = payAlice(before, 2)
    const { deploy } = yield* makeService("solana-rpc", {}, [alice], () => head)
    const on = solanaDeposits({ network: "net", list: "customers", own: [] })
    yield* (yield* deploy({ on, config: { url: (yield* solanaNode(before)).url, start: 1 } })).close
    after.skip(1)
    head = after.mine()
    const service = yield* deploy({ on, database: "new", config: { url: (yield* solanaNode(after)).url, start: head } })
    yield* assertRevertsOne(service)
    yield* untilHolds(service, 1e9)
  }),
)

/** Runs the commands that `reconcile` prints, and returns their failures and the ids of its findings. */
const followAdvice = Effect.fnUntraced(function* ({ remedies, findings }: Report) {
  const results = yield* Effect.forEach(
    remedies.flatMap(({ commands }) => commands),
    runCommand,
  )
  return { failures: results.map(({ failure }) => failure).join(), matches: findings.map(({ match }) => match!) }
})

it.live.each([
  { on: [{ ...monitorsOf(false)[0]!, id: "renamed" }] },
  { on: monitorsOf(false), database: "new", config: { start: 3 } },
])("it repeats no credit of an Action.make after a rename or a lost database (%#)", (change) =>
  Effect.gen(function* () {
    const { deploy, pay } = yield* makeEvmService
    pay([20]).mine(1)
    yield* (yield* deploy({ on: monitorsOf(false), isPlain: true })).close
    const service = yield* deploy(change)
    const report = yield* service.check("action")
    const [backfill, record] = report.remedies.flatMap(({ commands }) => commands)
    assert.isNull((yield* runCommand(backfill!)).failure)
    for (const { match } of report.findings) assert.match(yield* refusalOf(service, [match!]), /Action\.make/)
    assert.include(record, "--by-hand")
    assert.isNull((yield* runCommand(record!)).failure)
    yield* service.assertSound("action", [1, 20])
  }),
)

it.live.each([true, false])("it repeats no credit of a former name that shares a match (payments: %s)", (payments) =>
  Effect.gen(function* () {
    const { deploy, pay } = yield* makeEvmService
    const on = monitorsOf(payments)
    yield* (yield* deploy({ on })).close
    pay([20]).mine(1)
    yield* (yield* deploy({ on, name: "former", database: "second" })).close
    const service = yield* deploy({ on: [{ ...on[0]!, id: "renamed" }], database: "third", config: { start: 3 } })
    assert.match((yield* followAdvice(yield* service.check("action"))).failures, /"former"/)
  }),
)

it.live("a credit whose transaction was mined again without the payment is corrected by hand", () =>
  Effect.gen(function* () {
    const { deploy, chain, pay } = yield* makeEvmService
    const on = monitorsOf(true)
    pay([20])
    yield* (yield* deploy({ on })).close
    chain.reorg(1, { length: 2 })
    pay([20], PAYER).mine(1)
    const { actions, check } = yield* deploy({ on, database: "new", config: { start: 5 } })
    const matches = (yield* check("action")).findings.map(({ match }) => match!)
    assert.match((yield* actions.repair("credit", { matches })).matches[0]!.reason, /--by-hand/)
    assert.deepInclude(yield* actions.repair("credit", { matches, byHand: true }), { recorded: 1 })
    assert.isTrue((yield* check("action")).clean)
  }),
)
