import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Action } from "../../../../core/index.ts"
import { bitcoinDeposits } from "../../../../plugins/sources/bitcoin-rpc/index.ts"
import { evmDeposits } from "../../../../plugins/sources/evm-rpc/index.ts"
import { solanaDeposits } from "../../../../plugins/sources/solana-rpc/index.ts"
import { BIN, launchNode, writeFiles } from "../../../support/process.ts"
import { databaseFile } from "../../../support/runtime.ts"
import { backUp, onSqlite } from "../../storage/backup/databases.ts"
import { DAI, scenario, seedOf, SOLANA_USDC, tokenDeposits, USDC } from "./support.ts"

const NO_RESETS = /has no `resets`/
const MINIMUM = /never tests payment\.asset/
const ANY_TOKEN = /accepts every token/
const UNCONFIRMED = /newest block/

const OUTPUTS = { id: "btc", network: "btc", sinks: ["ledger"], selector: { kind: "output", include: ["payment"] } }

const levelsOf = (lines: ReadonlyArray<string>) => lines.map((line) => line.split(":")[0])

const command = Effect.fnUntraced(function* (cwd: string, args: ReadonlyArray<string>, env = {}) {
  const program = yield* launchNode([BIN, ...args], { cwd, env })
  const code = yield* program.ended
  return { code, output: program.output.stdout + program.output.stderr }
})

describe("the webhook of a payment monitor", () => {
  it.live(
    "is warned of if it is signed, until it sets resets",
    scenario(function* ({ start, sound, signed, logged }) {
      const { resources, serve } = yield* start({ resources: sound })
      const ask = yield* serve
      const put = (input: object) =>
        ask("mutation ($input: SinkInput!) { putSink(input: $input) { warning } }", { input })
      assert.match((yield* put(signed)).putSink.warning, /restore.*resets: false/)
      assert.deepStrictEqual(levelsOf(logged(NO_RESETS)), ["Warn"])
      for (const resets of [false, true]) assert.isNull((yield* put({ ...signed, resets })).putSink.warning)
      assert.isEmpty(logged(NO_RESETS))
      assert.match((yield* resources.applySeeds([seedOf("sink", signed)], { dryRun: true })).warnings.join(), NO_RESETS)
    }),
  )

  it.live(
    "is warned of when a route or a monitor's edit first sends it payments, and not for an alarm",
    scenario(function* ({ start, sound, signed, logged }) {
      const sinks = [signed]
      const monitors = [tokenDeposits({ include: [] }), tokenDeposits({}, { id: "routed", sinks: [] })]
      const { resources } = yield* start({ resources: { ...sound, sinks, monitors } })
      assert.isEmpty(logged(/resets/))
      assert.match((yield* resources.putMonitor(tokenDeposits())).warning!, NO_RESETS)
      const route = yield* resources.putRoute({ id: "all", match: { monitors: ["routed"] }, sinks: ["ledger"] })
      assert.match(route.warning!, /"routed".*has no `resets`/)
      assert.lengthOf(logged(NO_RESETS), 2)
    }),
  )

  it.live(
    "is warned of once at each start, unless that start corrects it",
    scenario(function* ({ start, sound, signed, logged }) {
      const path = yield* databaseFile
      const program = { path, resources: { ...sound, sinks: [signed] } }
      for (const options of [program, program, { path }]) {
        yield* Effect.scoped(start(options, { reads: true }))
        assert.lengthOf(logged(NO_RESETS), 1)
      }
      const corrected = { ...signed, resets: false }
      yield* Effect.scoped(start({ path, seeds: [seedOf("sink", corrected)] }, { reads: true }))
      assert.isEmpty(logged(NO_RESETS))
    }),
  )

  it.live(
    "is named by restore",
    scenario(function* ({ start, sound, signed, folder }) {
      const path = yield* databaseFile
      const sinks = [
        { ...signed, id: "named" },
        { ...signed, id: "routed" },
        { ...signed, id: "decided", resets: false },
        { ...signed, id: "alarmed" },
      ]
      const monitors = [
        tokenDeposits({}, { sinks: ["named", "decided"] }),
        tokenDeposits({ include: [] }, { id: "alarm", sinks: ["alarmed"] }),
      ]
      const routes = [{ id: "route", match: { monitors: ["deposits"] }, sinks: ["routed"] }]
      yield* Effect.scoped(start({ path, resources: { ...sound, sinks, monitors, routes } }))
      const file = yield* backUp(onSqlite(path))
      const env = { BLOCKWATCHER_DATABASE_URL: `sqlite:${join(folder, "restored.db")}` }
      const { code, output } = yield* command(folder, ["restore", file], env)
      assert.strictEqual(code, 0, output)
      assert.match(output, /^Warning: .*no `resets`.*: named, routed\.$/m)
      assert.notMatch(output, /decided|alarmed/)
    }),
  )
})

describe("a predicate that tests payment.amount", () => {
  const inWei = "payment.amount >= ether('0.001')"

  it.live(
    "is noted at Info if the monitor has several assets, unless it tells them apart",
    scenario(function* ({ start, sound, logged }) {
      const { resources } = yield* start({ resources: sound })
      const warningOf = (address: ReadonlyArray<string>, predicate: string) =>
        Effect.map(resources.putMonitor(tokenDeposits({ address }, { predicate })), ({ warning }) => warning)
      assert.isNull(yield* warningOf([USDC], inWei))
      for (const predicate of [
        `payment.asset == '${USDC}' ? payment.amount >= 1000000 : ${inWei}`,
        `address == '${USDC}' || ${inWei}`,
        `payment.asset == '${DAI}' && ${inWei}`,
        "payment.amount > 0",
        "has(payment) // Not payment.amount",
      ])
        assert.notMatch((yield* warningOf([USDC, DAI], predicate)) ?? "", MINIMUM, predicate)
      assert.isEmpty(logged(MINIMUM))
      assert.match((yield* warningOf([USDC, DAI], `${inWei} // Whatever payment.asset is`))!, MINIMUM)
      assert.match((yield* warningOf([USDC, DAI], "1000 < payment['amount']"))!, MINIMUM)
      assert.deepStrictEqual(levelsOf(logged(MINIMUM)), ["Info", "Info"])
    }),
  )

  it.live(
    "is noted if the monitors of the coin and of one token share it",
    scenario(function* ({ start, sound, eth, solana, customers, logged }) {
      const resources = { ...sound, networks: [eth(), solana], lists: [customers, { id: "sol", values: [] }] }
      const notesOf = Effect.fnUntraced(function* (ethTokens: Array<string>, solanaTokens: Array<string>) {
        const monitors = [
          ...evmDeposits({ network: "eth", list: "customers", tokens: ethTokens, predicate: inWei, own: [] }),
          ...solanaDeposits({
            network: "solana",
            list: "sol",
            tokens: solanaTokens,
            predicate: "payment.amount > 9",
            own: [],
          }),
        ]
        yield* start({ resources: { ...resources, monitors } })
        return logged(MINIMUM)
      }, Effect.scoped)
      // Wrapped SOL has its own monitor, but is the same asset as SOL.
      assert.isEmpty(yield* notesOf([], []))
      const notes = yield* notesOf([USDC], [SOLANA_USDC])
      assert.lengthOf(notes, 2)
      assert.include(notes[0], '"eth-customers-coin", "eth-customers-tokens"')
    }),
  )
})

it.live(
  "a payment monitor that accepts every contract or mint is noted at Info",
  scenario(function* ({ start, sound, eth, solana, customers, logged }) {
    const lists = [customers, { id: "tokens", values: [USDC] }]
    const { resources } = yield* start({ resources: { ...sound, networks: [eth(), solana], lists } })
    const warningOf = (monitor: object) =>
      Effect.map(
        resources.putMonitor({ ...monitor, id: "new", sinks: [] }, { validateOnly: true }),
        ({ warning }) => warning,
      )
    const anyContract = (predicate?: string) => tokenDeposits({ address: undefined }, { predicate })
    const onSolana = (selector: object) => ({ network: "solana", selector: { include: ["payment"], ...selector } })
    const accepting = [
      anyContract(),
      anyContract("has(payment.asset)"),
      anyContract(`payment.asset != '${DAI}'`),
      anyContract("!(payment.asset in list('tokens'))"),
      onSolana({ kind: "token_balance" }),
    ]
    for (const monitor of accepting) assert.match((yield* warningOf(monitor)) ?? "", ANY_TOKEN, JSON.stringify(monitor))
    const naming = [
      tokenDeposits({ address: { list: "tokens" } }),
      tokenDeposits({ address: undefined, include: [] }),
      anyContract(`payment.asset == '${USDC}'`),
      anyContract("address in list('tokens')"),
      onSolana({ kind: "token_balance", mint: SOLANA_USDC }),
      onSolana({ kind: "token_balance", account: SOLANA_USDC }),
      onSolana({ kind: "native_balance" }),
    ]
    for (const monitor of naming) assert.notMatch((yield* warningOf(monitor)) ?? "", ANY_TOKEN, JSON.stringify(monitor))
    yield* resources.putMonitor(anyContract())
    assert.deepStrictEqual(levelsOf(logged(ANY_TOKEN)), ["Info"])
  }),
)

describe("a network of Bitcoin with confirmations: 0", () => {
  it.live(
    "is warned of until one webhook of the payment monitor sets confirmations, even to 0",
    scenario(function* ({ start, btc, ledger, logged }) {
      const { resources } = yield* start({ resources: { networks: [btc()], sinks: [ledger], monitors: [OUTPUTS] } })
      assert.isEmpty(logged(UNCONFIRMED))
      assert.match((yield* resources.putNetwork(btc({ confirmations: 0 }))).warning!, UNCONFIRMED)
      assert.deepStrictEqual(levelsOf(logged(UNCONFIRMED)), ["Warn"])
      assert.isNull((yield* resources.networks)[0]!.warning)
      for (const confirmations of [0, 6, { btc: 3 }])
        assert.isUndefined((yield* resources.putSink({ ...ledger, confirmations })).warning)
      assert.isEmpty(logged(UNCONFIRMED))
      assert.match((yield* resources.putSink(ledger)).warning!, UNCONFIRMED)

      yield* resources.putSink({ ...ledger, id: "confirmed", confirmations: 12 })
      yield* resources.putRoute({ id: "all", match: {}, sinks: ["confirmed"] })
      logged(UNCONFIRMED)
      assert.isNull((yield* resources.updateMonitor({ id: "btc", title: "Deposits" })).warning)
      yield* resources.deleteRoute("all")
      assert.lengthOf(logged(UNCONFIRMED), 1)
    }),
  )

  it.live(
    "is warned of until an action sets confirmations, even to 0",
    scenario(function* ({ start, btc, logged }) {
      const on = bitcoinDeposits({ network: "btc", list: "customers" })
      const warningsWith = Effect.fnUntraced(function* (keys: { readonly confirmations?: number }) {
        const credit = Action.whileStanding({
          name: "credit",
          on,
          apply: () => Effect.void,
          revert: () => Effect.void,
          ...keys,
        })
        const lists = [{ id: "customers", values: [] }]
        yield* start({ actions: [credit], resources: { networks: [btc({ confirmations: 0 })], lists } })
        return logged(UNCONFIRMED)
      }, Effect.scoped)
      const warnings = yield* warningsWith({})
      assert.lengthOf(warnings, 1)
      assert.include(warnings[0], 'action "credit"')
      assert.isEmpty(yield* warningsWith({ confirmations: 0 }))
    }),
  )

  it.live(
    "is not warned of on a local chain, for an alarm, or without a webhook",
    scenario(function* ({ start, btc, ledger, logged }) {
      const isWarned = Effect.fnUntraced(function* (config: object, monitor: typeof OUTPUTS) {
        const sinks = [ledger, { id: "log", module: "log", config: {} }]
        yield* start({ resources: { networks: [btc({ confirmations: 0, ...config })], sinks, monitors: [monitor] } })
        return logged(UNCONFIRMED).length > 0
      }, Effect.scoped)
      assert.isTrue(yield* isWarned({}, OUTPUTS))
      assert.isFalse(yield* isWarned({ chain: "bitcoin-regtest" }, OUTPUTS))
      assert.isFalse(yield* isWarned({}, { ...OUTPUTS, selector: { kind: "output", include: [] } }))
      assert.isFalse(yield* isWarned({}, { ...OUTPUTS, sinks: ["log"] }))
    }),
  )
})

it.live(
  "check --strict shows all risks of the seeds, and counts those that a key can end",
  scenario(function* ({ eth, btc, signed, customers, folder }) {
    const check = Effect.fnUntraced(function* (keys: object) {
      yield* writeFiles(join(folder, "seeds"), {
        "networks/eth.json": eth(),
        "networks/btc.json": btc({ confirmations: 0 }),
        "monitors/btc.json": OUTPUTS,
        "sinks/ledger.json": { ...signed, ...keys },
        "lists/customers.json": customers,
        "monitors/deposits.json": tokenDeposits({ address: undefined }, { predicate: "payment.amount > 1000" }),
      })
      return yield* command(folder, ["check", "--strict", "seeds"])
    })
    const careless = yield* check({})
    assert.include(careless.output, "found 2 warnings", careless.output)
    assert.strictEqual(careless.code, 1)
    for (const risk of [NO_RESETS, UNCONFIRMED, MINIMUM, ANY_TOKEN])
      assert.lengthOf(
        careless.output.split("\n").filter((line) => risk.test(line)),
        1,
        careless.output,
      )

    const decided = yield* check({ resets: false, confirmations: 0 })
    assert.strictEqual(decided.code, 0, decided.output)
    assert.match(decided.output, ANY_TOKEN)
  }),
)
