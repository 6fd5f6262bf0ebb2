/* What an operator does with `reconcile`. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { reconcileLedger } from "../../../../../server/cli/commands/reconcile/run.ts"
import { commandsIn, faultsIn, runPrinted } from "../../../../support/advice.ts"
import { choices } from "../../../../support/seed.ts"
import { type Exchange, makeExchange } from "./exchange.ts"
import { HARMS } from "./harms.ts"

export const reconcile = ({ server }: Exchange, rows: string | null = null) =>
  reconcileLedger(
    { url: server.url, token: null },
    {
      network: "eth",
      ledger: { kind: "action", name: "credit" },
      rows,
      range: { from: 1 },
      graceMs: 0,
      receipts: false,
      strict: true,
    },
  )

export type Report = Effect.Success<ReturnType<typeof reconcile>>

const run = Effect.fnUntraced(function* ({ server, settled }: Exchange, command: string) {
  const { code, output } = yield* runPrinted(server.url, command)
  assert.strictEqual(code, 0, `${command}: ${output}`)
  yield* settled
})

/** Runs the commands of a report as they are printed. */
export const mend = (exchange: Exchange, { remedies }: Report) =>
  Effect.forEach(
    remedies.flatMap(({ commands }) => commands),
    (command) => run(exchange, command),
  )

/** Loses the runtime's database, and gets from its fault to a right ledger with the printed commands alone. */
export const recoverFromLostRuntime = Effect.gen(function* () {
  const exchange = yield* makeExchange(choices(0))
  const { server, paymentTo } = exchange
  exchange.mine(paymentTo())
  yield* exchange.settled
  yield* HARMS["a payment while the runtime's database is lost"].plant(exchange, paymentTo())
  const faults = Effect.map(faultsIn(server.runtime), (all) => all.filter(({ kind }) => kind === "action"))
  const [compare, dismiss] = commandsIn((yield* faults)[0]!.remedy)
  const { code, output } = yield* runPrinted(server.url, `${compare} --grace 0`)
  assert.strictEqual(code, 1, output)
  for (const [command] of output.matchAll(/blockwatcher (?:backfill|actions) .*/g)) yield* run(exchange, command)
  yield* run(exchange, compare!)
  yield* run(exchange, dismiss!)
  yield* exchange.assertRight
  assert.isEmpty(yield* faults)
})
