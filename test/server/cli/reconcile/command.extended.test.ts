import { once } from "node:events"
import { utimesSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { assert, it } from "@effect/vitest"
import { Clock, Context, Duration, Effect, Redacted, Schema, Stream, Struct } from "effect"
import { toEventSelector } from "viem"
import { Action, Actions, Match } from "../../../../core/index.ts"
import { evmNativeTransfer, evmEvent } from "../../../../plugins/sources/evm-rpc/index.ts"
import { reconcileLedger } from "../../../../server/cli/commands/reconcile/run.ts"
import { staysBehind } from "../../../../server/devnet/simulated/faults/chain.ts"
import { addressOf, TRANSFER, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { mount } from "../../../../server/http/mount.ts"
import { runPrinted, serveRuntime } from "../../../support/advice.ts"
import { SYSTEM_ADDRESS } from "../../../support/eip-7708-node.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { startRuntime } from "../../../support/runtime.ts"
import { allTransfers, transfer as scripted } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { waitFor } from "../../../support/wait.ts"
import { serveScopes } from "../../access/support.ts"
import { ALICE, BOB, brief, makeEvmService, monitorsOf, PAYER, runCommand, TOKEN as TOKEN_CONTRACT } from "./service.ts"

const TOKEN = "a-token-of-the-mounted-api"

const on = monitorsOf(true)

it.live(
  "prints totals and commands for a mounted API, exits with 1, and shows an action's payload only to admins",
  () =>
    Effect.gen(function* () {
      const { deploy, chain, pay } = yield* makeEvmService
      pay([987_654], BOB)
      yield* (yield* deploy({ on })).close
      chain.reorg(1, { length: 2 })
      const { runtime, url: direct } = yield* deploy({ on, database: "new" })
      const { handle } = yield* Effect.provideContext(mount({ path: "/watcher", token: TOKEN }), runtime)
      const server = yield* Effect.acquireRelease(
        Effect.sync(() => createServer(handle).listen(0, "127.0.0.1")),
        (opened) => Effect.sync(() => opened.close().closeAllConnections()),
      )
      if (!server.listening) yield* Effect.promise(() => once(server, "listening"))
      const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/watcher`
      const command = `blockwatcher reconcile --network net --action credit --grace 0`
      const { code, output } = yield* runPrinted(url, `${command} --url ${url} --last 2d`, {
        BLOCKWATCHER_API_TOKEN: TOKEN,
      })
      assert.strictEqual(code, 1, output)
      assert.match(output, /^0x0+ABcDEf01 +1 +987655 +0$/m)
      assert.match(
        output,
        /^blockwatcher actions repair credit \w{64} --url \S+\/watcher\/graphql\n  orphaned \w{64}\n +987654 /m,
      )
      const sound = yield* runCommand(`${command} --url ${direct} --from 1 --to 1 --json`)
      assert.isNull(sound.failure)
      assert.deepInclude(JSON.parse(sound.output), { clean: true, payments: 1, findings: [] })

      const report = yield* reconcileLedger(
        { url: yield* Effect.provideContext(serveScopes, runtime), token: Redacted.make("operate-token") },
        {
          network: "net",
          ledger: { kind: "action", name: "credit" },
          rows: null,
          range: { from: 1 },
          graceMs: 0,
          receipts: false,
        },
      )
      assert.deepStrictEqual(brief(report), ["orphaned not_reverted null"])
      assert.notInclude(JSON.stringify(report), addressOf(BOB))
    }),
)

it.live("refuses what it cannot compare, and passes neither a gate, a failing predicate nor an old file", () =>
  Effect.gen(function* () {
    const { deploy, folder } = yield* makeEvmService
    const { url, resources, check } = yield* deploy({ on })
    writeFileSync(`${folder}/old.csv`, "id,block\n")
    utimesSync(`${folder}/old.csv`, 1, 1)
    for (const [flags, reason] of Object.entries({
      "--sink ledger": "pass them with --rows",
      "--sink ledger --action credit": "give either --action",
      "--action credits": "the server has credit, notify; if another process runs it",
      "--action notify": "is no Action.whileStanding",
      "--action credit --grace soon": "expected 0 to 3600 seconds",
      [`--sink ledger --grace 0 --rows ${folder}/old.csv`]: "may differ from the chain: 1 undecided",
    }))
      assert.include(
        (yield* runCommand(`blockwatcher reconcile --network net --from 1 --url ${url} ${flags}`)).failure,
        reason,
      )
    assert.isTrue((yield* check("table", { ledger: { kind: "action", name: "notify" } })).clean)

    const other = { id: "other", network: "net", selector: on[0]!.selector, sinks: ["ledger"] }
    for (const [more, reason] of [
      [{ gate: { type: "max_once", window: "1h" }, selector: { ...other.selector, include: [] } }, "has a gate"],
      [{ predicate: "1 / (args.value - 1) > 0" }, "a predicate failed"],
    ] as const) {
      yield* resources.putMonitor({ ...other, ...more })
      const { clean, unread } = yield* check("sink")
      assert.isFalse(clean)
      assert.include(unread[0]!.reason, reason)
    }
  }),
)

it.live("costs the calls of a backtest, and decides nothing by a node that lags or serves another fork", () =>
  Effect.gen(function* () {
    const { deploy, node, chain, pay } = yield* makeEvmService
    chain.mine(20)
    pay([20]).mine(1)
    const { resources, check } = yield* deploy({ on })
    yield* resources.pauseNetwork("net")
    const callsOf = Effect.fnUntraced(function* <E>(work: Effect.Effect<unknown, E>) {
      node.counts.clear()
      yield* work
      return node.counts.values().reduce((a, b) => a + b, 0)
    })
    const ofBacktest = yield* callsOf(Stream.runDrain(resources.backtest(on[0]!.id, { from: 1 })))
    assert.isAtMost(yield* callsOf(check("action")), 1.1 * ofBacktest)

    const mend = node.misbehave(staysBehind(3))
    assert.deepStrictEqual(brief(yield* check("action")), ["undecided undecided 20"])
    mend()
    chain.reorg(2, { length: 1 })
    pay([300])
    assert.deepStrictEqual(brief(yield* check("sink")), ["undecided undecided 20", "undecided undecided 300"])
  }),
)

it.live("compares an older ledger across a renamed network, and advises no backfill that would double a credit", () =>
  Effect.gen(function* () {
    const { deploy, pay, refused } = yield* makeEvmService
    refused.add("20")
    pay([20, 300])
    pay([4000])
    const first = yield* deploy({ on: monitorsOf(false) })
    yield* first.actions.cancelAll({ action: "credit", states: ["failed"] })
    yield* first.close
    const { check } = yield* deploy({ on: monitorsOf(false, "renamed"), database: "new", config: { start: 3 } })
    assert.deepStrictEqual(brief(yield* check("action")), ["missing not_sent 20", "doubled doubled 4000"])
    assert.deepStrictEqual(brief(yield* check("sink")), ["missing cannot_resend 20", "doubled doubled 4000"])
    const bare = yield* check("sink", {}, (rows) => rows.map(Struct.pick(["id", "block"])))
    assert.deepStrictEqual(
      bare.remedies.map(({ cause }) => cause),
      ["undecided"],
    )
  }),
)

it.live("accepts a ledger that has turned payments on", () =>
  Effect.gen(function* () {
    const { deploy, pay } = yield* makeEvmService
    yield* (yield* deploy({ on: monitorsOf(false) })).close
    pay([20])
    const { assertSound } = yield* deploy({ on })
    yield* Effect.andThen(assertSound("action", [1, 20]), assertSound("sink", [1, 20]))
  }),
)

it.live("takes the coin and its log under EIP-7708 for one payment, also in an older ledger", () =>
  Effect.gen(function* () {
    const { deploy, chain } = yield* makeEvmService
    const log = { ...transfer(0, PAYER, ALICE, 20), address: SYSTEM_ADDRESS, transaction: 0 }
    chain.mine(1, [log], [{ from: addressOf(PAYER), to: addressOf(ALICE), value: 20 }])
    const [network, to] = ["net", { list: "customers" }]
    const { check } = yield* deploy({
      on: [
        evmEvent({ id: "tokens", network, event: TRANSFER, args: { to } }),
        evmNativeTransfer({ id: "coin", network, to, depth: "transaction" }),
      ],
    })
    assert.deepStrictEqual(brief(yield* check("action")), ["doubled doubled 20"])
    const paired = yield* check("sink", {}, (rows) => [...new Map(rows.map((row) => [row.block, row])).values()])
    assert.deepInclude(paired, { clean: true, payments: 2 })
    assert.deepStrictEqual(paired.totals[0], { asset: null, chain: "20", ledger: "20", inFlight: "0" })
  }),
)

it.live("compares the ledger of a user's source, which has no payments and tells no hashes", () =>
  Effect.gen(function* () {
    const feed = new ScriptedFeed()
    feed.append([scripted(1)], [scripted(20)])
    let runs = 0
    const credit = Action.whileStanding({
      on: Match.of("credit", Schema.Unknown),
      retry: { maxAttempts: 1 },
      apply: () => (runs++ === 0 ? Effect.fail("refused") : Effect.void),
      revert: () => {},
    })
    const resources = {
      networks: [{ id: "test", module: "scripted", config: {} }],
      monitors: [allTransfers(["actions"], { id: "credit" })],
    }
    const runtime = yield* startRuntime({ plugins: [scriptedSource(feed)], actions: [credit], resources })
    for (const state of ["failed", "succeeded"] as const)
      yield* waitFor(`one has ${state}`, Context.get(runtime, Actions).count({ state }), (count) => count === 1)
    const flags = `--network test --action credit --from 1 --grace 0 --url ${yield* serveRuntime(runtime)}`
    const { output, failure } = yield* runCommand(`blockwatcher reconcile ${flags}`)
    assert.strictEqual(failure, "the ledger differs from the chain: 1 missing")
    assert.match(output, /^blockwatcher actions retry runtime:\d /m)
  }),
)

/** Runs a command with a changed clock, while its server keeps the real one. */
const withClock = <A, E>(command: Effect.Effect<A, E>, change: (real: Clock.Clock) => Partial<Clock.Clock>) =>
  Clock.clockWith((real) => Effect.provideService(command, Clock.Clock, Object.setPrototypeOf(change(real), real)))

const aDayLater = () => ({ currentTimeMillis: Effect.sync(() => Date.now() + 86_400_000) })

it.live("passes no delivery that has waited for hours, except for its confirmations", () =>
  Effect.gen(function* () {
    const { check } = yield* (yield* makeEvmService).deploy({ on, confirmations: 5 })
    assert.deepInclude(yield* withClock(check("action"), aDayLater), { clean: true, inFlight: 1 })

    const feed = new ScriptedFeed()
    feed.append([scripted(1)])
    const credit = Action.whileStanding({
      on: Match.of("credit", Schema.Unknown),
      apply: () => Effect.fail("refused"),
      revert: () => {},
    })
    const resources = {
      networks: [{ id: "test", module: "scripted", config: {} }],
      monitors: [allTransfers(["actions"], { id: "credit" })],
    }
    const runtime = yield* startRuntime({ plugins: [scriptedSource(feed)], actions: [credit], resources })
    yield* waitForCheckpoint(runtime, "test", 0)
    const command = runCommand(
      `blockwatcher reconcile --network test --action credit --from 0 --grace 0 --url ${yield* serveRuntime(runtime)}`,
    )
    assert.isNull((yield* command).failure)
    assert.match((yield* withClock(command, aDayLater)).output, /has waited for hours/)
  }),
)

it.live("forgets a missing payment whose block is replaced between its readings", () =>
  Effect.gen(function* () {
    const { deploy, chain, pay, refused } = yield* makeEvmService
    refused.add("20")
    pay([20])
    const { check, settle } = yield* deploy({ on })
    const fork = Effect.orDie(
      Effect.andThen(
        Effect.sync(() => chain.reorg(1, { length: 2 })),
        settle,
      ),
    )
    const report = yield* withClock(check("action", { graceMs: 1234 }), (real) => ({
      sleep: (duration) => (Duration.toMillis(duration) === 1234 ? fork : real.sleep(duration)),
    }))
    assert.deepInclude(report, { clean: true, payments: 1 })
  }),
)

it.live("says that two names of an action have applied one payment", () =>
  Effect.gen(function* () {
    const { deploy, chain, pay } = yield* makeEvmService
    pay([20])
    yield* (yield* deploy({ on, name: "former" })).close
    chain.reorg(1, { length: 1 })
    pay([20])
    const { check } = yield* deploy({ on, database: "new", config: { start: 2 } })
    const report = yield* check("action")
    assert.deepStrictEqual(brief(report), ["undecided undecided 20"])
    assert.match(report.findings[0]!.detail!, /"former" has applied it too.*--rows/)
    assert.deepStrictEqual(brief(yield* check("table")), ["doubled doubled 20"])
  }),
)

it.live("does not pass a ledger whose monitor cannot decode its token", () =>
  Effect.gen(function* () {
    const event = "event Transfer(address indexed from, address indexed to, uint256 indexed value)"
    const { check } = yield* (yield* makeEvmService).deploy({
      on: [evmEvent({ id: "blind", network: "net", address: addressOf(TOKEN_CONTRACT), event })],
    })
    const { clean, unread } = yield* check("action")
    assert.isFalse(clean)
    assert.isNotEmpty(unread)
  }),
)

it.live("passes neither a row without its amount, a symbol for an asset, nor a lost list", () =>
  Effect.gen(function* () {
    const { deploy, pay } = yield* makeEvmService
    pay([20]).mine(1)
    const { check, close } = yield* deploy({ on })
    const { findings, notes } = yield* check("table", {}, (rows) =>
      rows.map(({ id, block, amount }) => (amount === "1" ? { id, block } : { id, block, amount, asset: "USDC" })),
    )
    assert.match(findings.map(({ detail }) => detail).join(), /no amount.*symbol/)
    assert.match(notes.join(), /2 rows have no `address`/)
    yield* close
    const emptied = yield* deploy({ on, database: "new", listed: [], config: { start: 3 } })
    assert.match((yield* emptied.check("action")).unread[0]!.reason, /list "customers" is empty/)
  }),
)

it.live("passes no payment that a paused network has left unread for hours", () =>
  Effect.gen(function* () {
    const { deploy, pay } = yield* makeEvmService
    const { check, resources } = yield* deploy({ on })
    yield* resources.pauseNetwork("net")
    pay([20])
    assert.deepStrictEqual(brief(yield* withClock(check("action"), aDayLater)), ["undecided undecided 20"])
  }),
)

it.live("finds a missing deposit from a sender that is no longer an own wallet", () =>
  Effect.gen(function* () {
    const { deploy, chain, refused } = yield* makeEvmService
    const payFromBob = (amount: number) =>
      chain
        .mine(3)
        .mine(1, [transfer(TOKEN_CONTRACT, BOB, ALICE, amount)])
        .mine(3)
    payFromBob(20)
    const { url, check, resources, settle } = yield* deploy({ on })
    yield* resources.changeList("customers", { remove: [addressOf(BOB)] })
    refused.add("300")
    payFromBob(300)
    yield* settle
    const { findings, setAside } = yield* check("action")
    assert.deepStrictEqual([findings, setAside.map(({ amount }) => amount)], [[], ["300"]])
    assert.isNull((yield* runCommand(`blockwatcher dead-letters replay ${setAside[0]!.id} --url ${url}`)).failure)
    yield* settle
    assert.deepStrictEqual(brief(yield* check("action")), ["missing failed 300"])
  }),
)

const SENT = { id: "sent", network: "net", event: TRANSFER, args: { from: { list: "customers" } } } as const
const RECEIVED = { ...SENT, id: "received", args: { to: { list: "customers" } } } as const

it.live("does not miss a transfer that is no payment", () =>
  Effect.gen(function* () {
    const { deploy, chain } = yield* makeEvmService
    chain.mine(1, [transfer(TOKEN_CONTRACT, ALICE, ALICE, 20)])
    const { check } = yield* deploy({ on: [evmEvent({ ...RECEIVED, include: ["payment"] })] })
    assert.isEmpty(brief(yield* check("sink", {}, (rows) => rows.filter(({ amount }) => amount !== "20"))))
  }),
)

it.live("leaves a lost row undecided if its event moves something else than a payment", () =>
  Effect.gen(function* () {
    const { deploy, chain } = yield* makeEvmService
    const granted = "event Granted(address indexed from, address indexed to, uint256 value)"
    const log = transfer(TOKEN_CONTRACT, PAYER, ALICE, 20)
    chain.mine(1, [{ ...log, topics: [toEventSelector(granted), ...log.topics.slice(1)] }])
    const { check } = yield* deploy({
      on: [evmEvent({ id: "all", network: "net", event: [TRANSFER, granted], include: ["payment"] })],
    })
    const report = yield* check("sink", {}, (rows) => rows.filter(({ amount }) => amount !== "20"))
    assert.deepStrictEqual(brief(report), ["undecided undecided 20"])
  }),
)

it.live("does not let the debit of an older ledger stand for a credit that has failed", () =>
  Effect.gen(function* () {
    const { deploy, chain, refused } = yield* makeEvmService
    chain.mine(1, [transfer(TOKEN_CONTRACT, BOB, ALICE, 20)])
    refused.add("20")
    const { check, actions, settle } = yield* deploy({
      on: [evmEvent(SENT), evmEvent(RECEIVED)],
    })
    refused.clear()
    const [first, second] = (yield* actions.list({ state: "failed" })).deliveries
    yield* Effect.andThen(actions.retry(first!.id), settle)
    assert.deepStrictEqual(brief(yield* check("action")), ["undecided undecided 20"])
    yield* Effect.andThen(actions.retry(second!.id), settle)
    assert.match((yield* check("action")).remedies[0]!.advice, /debit/)
  }),
)

it.live("counts a delivery that waits under an action's former name as in flight", () =>
  Effect.gen(function* () {
    const { deploy, pay } = yield* makeEvmService
    yield* (yield* deploy({ on })).close
    pay([20])
    const old = yield* deploy({ on, isIdle: true })
    yield* waitFor("it waits", old.actions.count({ action: "credit", state: "waiting" }), (count) => count === 1)
    yield* old.close
    const { check } = yield* deploy({ on, name: "book", formerly: ["credit"], isIdle: true })
    const report = yield* check("action")
    assert.deepStrictEqual(brief(report), [])
    assert.deepInclude(report.totals[0], { chain: "21", ledger: "1", inFlight: "20" })
  }),
)
