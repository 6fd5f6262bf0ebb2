/* Each run plants one harm among payments, forks and retired addresses. */
import { writeFileSync } from "node:fs"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Struct } from "effect"
import { casesOf, choices } from "../../../../support/seed.ts"
import { type Exchange, makeExchange } from "./exchange.ts"
import { FALSE_CREDITS, type FalseCredit, type Harm, HARMS, mineAgainUnseen } from "./harms.ts"
import { mend, reconcile, type Report } from "./operator.ts"

const assertFinds = (report: Report, ...expected: ReadonlyArray<string>) => {
  const shown = JSON.stringify(report)
  assert.deepStrictEqual(
    report.findings.map(({ kind, amount }) => `${kind} ${amount}`),
    expected,
    shown,
  )
  assert.strictEqual(report.clean, expected.length === 0, shown)
}

const inAction = ({ kind, plant }: Harm) =>
  Effect.fnUntraced(function* (exchange: Exchange) {
    const payment = exchange.paymentTo()
    yield* plant(exchange, payment)
    yield* exchange.traffic
    exchange.calls.length = 0
    const report = yield* reconcile(exchange)
    assertFinds(report, `${kind} ${payment.amount}`)
    yield* mend(exchange, report)
    assertFinds(yield* reconcile(exchange))
    assert.deepStrictEqual([...new Set(exchange.calls)], [kind === "missing" ? payment.amount : -payment.amount])
    yield* exchange.assertRight
  })

/** The operator follows the commands, and then undoes the false credit by hand. */
const withFalseCredit = (plant: FalseCredit) =>
  Effect.fnUntraced(function* (exchange: Exchange) {
    const { server, whileStopped, editMonitor } = exchange
    const expected = yield* plant(exchange, exchange.paymentTo())
    const first = yield* reconcile(exchange)
    assertFinds(first, ...expected)
    yield* mend(exchange, first)
    yield* whileStopped(editMonitor)
    const second = yield* reconcile(exchange)
    assertFinds(second, expected.at(-1)!)
    const { id, match } = second.findings[0]!
    yield* exchange.undo(match!)
    for (const byHand of [true, false]) yield* server.actions.repair("credit", { matches: [id], byHand })
    const last = yield* reconcile(exchange)
    assertFinds(last)
    assert.deepStrictEqual(
      last.totals.map(({ chain }) => chain),
      second.totals.map(({ chain }) => chain),
    )
    yield* exchange.assertRight
  })

const afterForkAndEdit = Effect.fnUntraced(function* (exchange: Exchange) {
  yield* mineAgainUnseen(exchange)
  yield* exchange.whileStopped(exchange.editMonitor)
  const report = yield* reconcile(exchange)
  assertFinds(report)
  for (const { chain, ledger } of report.totals) assert.strictEqual(chain, ledger)
  yield* exchange.assertRight
})

type Row = Effect.Success<Exchange["rows"]>[number]

/** A bug of the ledger's owner, which replaces one row. No command mends that. */
const inRows = (kind: string, replace: (row: Row) => ReadonlyArray<Row>) =>
  Effect.fnUntraced(function* (exchange: Exchange) {
    yield* exchange.traffic
    const path = `${exchange.files.program}.json`
    const compare = (rows: ReadonlyArray<Row>) => {
      const exported = rows.map((row) => ({
        id: row.payment,
        ...Struct.pick(row, ["block", "hash", "address", "asset", "amount"]),
      }))
      writeFileSync(path, JSON.stringify(exported))
      return reconcile(exchange, path)
    }
    const rows = (yield* exchange.rows).toSorted((a, b) => a.payment.localeCompare(b.payment))
    const { findings, remedies, clean } = yield* compare([...replace(rows[0]!), ...rows.slice(1)])
    assert.deepStrictEqual(
      findings.map((one) => [one.kind, one.id]),
      [[kind, rows[0]!.payment]],
      JSON.stringify(findings),
    )
    assert.isFalse(clean)
    assert.isEmpty(remedies.flatMap(({ commands }) => commands))
    assertFinds(yield* compare(rows))
  })

const CASES: ReadonlyArray<readonly [string, (exchange: Exchange) => Effect.Effect<void, unknown>]> = [
  ...Object.entries(HARMS).map(([name, harm]) => [name, inAction(harm)] as const),
  ["a dropped row", inRows("missing", () => [])],
  ["a doubled row", inRows("doubled", (row) => [row, row])],
  ["a wrong amount", inRows("wrong", (row) => [{ ...row, amount: row.amount + 1_000 }])],
  ...Object.entries(FALSE_CREDITS).map(([name, plant]) => [name, withFalseCredit(plant)] as const),
  ["nothing after a payment was mined again and its monitor edited", afterForkAndEdit],
]

const RUNS = Array.from({ length: 20 }, (_, run) => run)

describe("reconcile finds nothing but", () => {
  for (const run of casesOf(RUNS.slice(0, 2), RUNS.slice(2))) {
    const [name, check] = CASES[run % CASES.length]!
    it.live(`${name}, in run ${run}`, () =>
      Effect.gen(function* () {
        const exchange = yield* makeExchange(choices(run))
        yield* exchange.traffic
        yield* exchange.assertRight
        yield* check(exchange)
      }),
    )
  }
})
