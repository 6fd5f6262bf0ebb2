import { writeFileSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { toEventSelector } from "viem"
import { evmDeposits, evmEvent } from "../../../../plugins/sources/evm-rpc/index.ts"
import { addressOf, TRANSFER, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { ALICE, BOB, makeEvmService, PAYER, runCommand, TOKEN } from "./service.ts"

/** Returns a function that reconciles a file, which is given as its text or its objects. */
const reconcilerOf =
  (url: string, folder: string) =>
  (content: string | ReadonlyArray<object>, ...flags: ReadonlyArray<string>) => {
    writeFileSync(`${folder}/rows`, typeof content === "string" ? content : JSON.stringify(content))
    const range = flags.some((flag) => flag.startsWith("--from")) ? [] : ["--from 1"]
    const command = `blockwatcher reconcile --network net --action credit --grace 0 --url ${url} --rows ${folder}/rows`
    return runCommand([command, ...range, ...flags].join(" "))
  }

/** A sound ledger with the rows of 1 and 20 tokens, and of 300 of the coin. */
const makeLedger = Effect.gen(function* () {
  const { deploy, chain, pay, folder } = yield* makeEvmService
  pay([20])
  chain.mine(1, [], [{ from: addressOf(PAYER), to: addressOf(ALICE), value: 300 }])
  const { url, table } = yield* deploy({
    on: evmDeposits({ network: "net", list: "customers", tokens: [addressOf(TOKEN)], own: [] }),
  })
  const rows = (yield* table)
    .map((row) => ({ ...row, asset: row.amount === "300" ? null : addressOf(TOKEN) }))
    .toSorted((a, b) => a.block - b.block)
  const reconcile = reconcilerOf(url, folder)
  /** The rows, with other values in the one of this amount. */
  const edited = (amount: string, values: object) =>
    rows.map((row) => (row.amount === amount ? { ...row, ...values } : row))
  const failureOf = (...args: Parameters<typeof reconcile>) => Effect.map(reconcile(...args), ({ failure }) => failure)
  return { rows, edited, reconcile, failureOf }
})

const ONE_WRONG = "the ledger differs from the chain: 1 wrong"

const csvOf = (rows: ReadonlyArray<object>) =>
  [Object.keys(rows[0]!), ...rows.map(Object.values)].map((cells) => `${cells.join()}\n`).join("")

const renamed = (rows: ReadonlyArray<object>, names: Readonly<Record<string, string>>) =>
  rows.map((row) => Object.fromEntries(Object.entries(row).map(([key, value]) => [names[key] ?? key, value])))

it.live("fails if a row's address, asset or amount may be in the file, but was not compared", () =>
  Effect.gen(function* () {
    const { rows, edited, reconcile } = yield* makeLedger
    assert.isNull((yield* reconcile(rows, "--strict")).failure)
    for (const column of ["address", "asset", "amount"]) {
      const { failure, output } = yield* reconcile(renamed(edited("20", { amount: "57" }), { [column]: "unknown" }))
      assert.isNotNull(failure)
      assert.include(output, `3 rows have no \`${column}\``)
      assert.notInclude(output, "equals the chain")
    }
    assert.match((yield* reconcile(edited("20", { address: null }))).failure!, /not everything was compared/)
  }),
)

it.live("passes a file that leaves a column out and has no unknown one, except under --strict", () =>
  Effect.gen(function* () {
    const { rows, reconcile } = yield* makeLedger
    const partial = csvOf(rows.map(({ id, block, address }) => ({ id, block, address })))
    const { failure, output } = yield* reconcile(partial)
    assert.isNull(failure)
    assert.include(output, "3 rows have no `amount`")
    assert.include(output, "The ledger equals the chain in the columns that the file has.")
    assert.match((yield* reconcile(partial, "--strict")).failure!, /not everything was compared/)
  }),
)

it.live("shows no total of a ledger whose amounts it has not read", () =>
  Effect.gen(function* () {
    const { rows, reconcile } = yield* makeLedger
    const unnamed = rows.map(({ amount, ...row }) => ({ ...row, value: `${amount}0` }))
    assert.match((yield* reconcile(unnamed)).output, /^0x0+ABcDEf01 +21 +not read +0$/m)
    assert.deepInclude(JSON.parse((yield* reconcile(unnamed, "--json")).output).totals[1], {
      chain: "21",
      ledger: null,
    })
  }),
)

it.live("reads a column token of addresses as the asset, and the placeholders of the coin as the coin", () =>
  Effect.gen(function* () {
    const { rows, edited, reconcile, failureOf } = yield* makeLedger
    const withToken = (all: ReadonlyArray<object>) => csvOf(renamed(all, { asset: "token" }))
    for (const asset of [null, addressOf(0), `0x${"Ee".repeat(20)}`, "native"]) {
      for (const write of [withToken, csvOf]) {
        assert.isNull(yield* failureOf(write(edited("300", { asset })), "--strict"), `${asset}`)
        const { failure, output } = yield* reconcile(write(edited("20", { asset })))
        assert.strictEqual(failure, ONE_WRONG)
        assert.match(output, /^native +300 +320 +0$/m)
      }
    }
    const symbols = rows.map((row) => ({ ...row, asset: row.asset && "USDC" }))
    for (const unread of [symbols, edited("300", { asset: "ETH" }), edited("300", { asset: "#N/A" })]) {
      assert.include(yield* failureOf(withToken(unread)), "not everything was compared")
    }
    assert.isNull(yield* failureOf(csvOf(rows.map((row) => ({ ...row, token: addressOf(BOB) }))), "--strict"))
  }),
)

it.live("compares a column token only with events that name their asset", () =>
  Effect.gen(function* () {
    const { deploy, chain, folder } = yield* makeEvmService
    const [vault, event] = [0x2001, "event Deposited(address indexed from, address indexed to, uint256 value)"]
    const log = transfer(vault, PAYER, ALICE, 20)
    chain.mine(1, [{ ...log, topics: [toEventSelector(event), ...log.topics.slice(1)] }])
    const { url, table } = yield* deploy({ on: [evmEvent({ id: "all", network: "net", event: [TRANSFER, event] })] })
    const [reconcile, rows] = [reconcilerOf(url, folder), yield* table]
    const bookedAs = (token: number) => rows.map((row) => ({ ...row, token: addressOf(token) }))
    const { failure, output } = yield* reconcile(bookedAs(TOKEN))
    assert.include(failure, "not everything was compared")
    assert.include(output, "1 row has no `asset`")
    assert.strictEqual((yield* reconcile(bookedAs(BOB))).failure, ONE_WRONG)
  }),
)

it.live("compares the columns that --columns names, and refuses a name that it cannot use", () =>
  Effect.gen(function* () {
    const { rows, edited, failureOf } = yield* makeLedger
    const names = { amount: "value", address: "to_address" }
    const flag = "--columns amount=value,address=to_address"
    for (const write of [csvOf, JSON.stringify]) {
      assert.isNull(yield* failureOf(write(renamed(rows, names)), flag, "--strict"))
      for (const values of [{ amount: "21" }, { address: addressOf(BOB) }])
        assert.strictEqual(yield* failureOf(write(renamed(edited("20", values), names)), flag), ONE_WRONG)
      assert.match((yield* failureOf(write(rows), flag))!, /no column "value".*it has id, block, hash/)
    }
    assert.isNull(
      yield* failureOf(renamed(rows, names), "--columns amount=value", "--columns address=To-Address", "--strict"),
    )
    for (const [columns, problem] of [
      ["value=amount", /"value=amount".*amount=value/],
      ["amount", /"amount".*amount=value/],
      ["amount=a,amount=b", /amount twice/],
      ["address=a,asset=a", /"a" twice/],
      ["id=serial", /without the keys serial and block/],
    ] as const)
      assert.match((yield* failureOf(rows, `--columns ${columns}`))!, problem)
    assert.include(
      (yield* runCommand(`blockwatcher reconcile --network net --action credit --from 1 ${flag}`)).failure,
      "needs --rows",
    )
  }),
)

it.live("knows a row by the column that holds its id, and advises no second credit for a row without one", () =>
  Effect.gen(function* () {
    const { rows, edited, reconcile, failureOf } = yield* makeLedger
    const misbooked = edited("20", { address: addressOf(BOB) })
    for (const ownId of [(i: number) => `${i + 1}`, (i: number) => `${i}`.repeat(64)]) {
      const beside = (all: typeof rows) => csvOf(all.map((row, i) => ({ ...row, id: ownId(i), paymentId: row.id })))
      assert.isNull(yield* failureOf(beside(rows), "--strict"))
      assert.strictEqual(yield* failureOf(beside(misbooked)), ONE_WRONG)
    }
    const withOtherId = rows.map(({ id, block }, i) => ({ id, block, payment_id: `${i}`.repeat(64) }))
    assert.isNull(yield* failureOf(withOtherId))
    const serials = (all: typeof rows) => all.map((row, i) => ({ ...row, id: i + 1, payment_id: null }))
    assert.isNull(yield* failureOf(serials(rows)))
    assert.strictEqual(
      (yield* reconcile(serials(misbooked))).failure,
      "the ledger may differ from the chain: 2 undecided",
    )
  }),
)

it.live("refuses a differing cell that is no address, and accuses no row of it", () =>
  Effect.gen(function* () {
    const { edited, failureOf } = yield* makeLedger
    for (const cell of ["¤", "(nil)", "<null>"])
      for (const column of ["asset", "address"]) {
        const failure = yield* failureOf(csvOf(edited("300", { [column]: cell })))
        assert.include(failure, `the ${column} "${cell}" is no address`)
        assert.match(failure!, /psql -X.*\(line 4\)/)
      }
    assert.include(yield* failureOf(edited("20", { asset: "USDC", amount: "21" })), '"USDC" is no address')
    assert.strictEqual(yield* failureOf(edited("20", { asset: addressOf(BOB) })), ONE_WRONG)
  }),
)

it.live("refuses a reversal that is booked as a negative row, unless it is outside the range", () =>
  Effect.gen(function* () {
    const { rows, failureOf } = yield* makeLedger
    const orphan = { ...rows[0]!, id: "a1".repeat(32), hash: `0x${"b2".repeat(32)}`, amount: "7" }
    const reversal = { ...orphan, amount: "-7" }
    for (const more of [
      [orphan, reversal],
      [{ ...rows[1]!, amount: "-20" }, rows[1]!],
      [orphan, { ...reversal, id: "9", block: 0 }],
    ])
      assert.match((yield* failureOf(csvOf([...rows, ...more])))!, /"-\d+" is negative.*reversal.*\(line [56]\)/)
    assert.isNull(yield* failureOf([...rows, orphan, reversal], "--from 2"))
  }),
)
