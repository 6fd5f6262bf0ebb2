/* Ways in which one payment goes wrong in an action's ledger. */
import { copyFileSync } from "node:fs"
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { onLogs } from "../../../../../server/devnet/simulated/faults/answers.ts"
import { addressOf } from "../../../../../server/devnet/simulated/transfer.ts"
import { alters, invents, type Lie, lies, repeats } from "../lies.ts"
import type { Exchange, Payment } from "./exchange.ts"

export interface Harm {
  readonly kind: "missing" | "orphaned"
  readonly plant: (exchange: Exchange, payment: Payment) => Effect.Effect<unknown, unknown>
}

const pay = ({ mine, settled }: Exchange, payment: Payment) =>
  Effect.andThen(
    Effect.sync(() => mine(payment)),
    settled,
  )

/** Lets the action handle a change of the chain, and then restores the program's database from before it. */
const undoneByRestore = Effect.fnUntraced(function* ({ files, whileStopped }: Exchange, change: () => void) {
  const backup = `${files.program}.backup`
  yield* whileStopped(() => {
    copyFileSync(files.program, backup)
    change()
  })
  yield* whileStopped(() => copyFileSync(backup, files.program))
})

export const HARMS = {
  "an orphan after the runtime's database is lost": {
    kind: "orphaned",
    plant: Effect.fnUntraced(function* (exchange, payment) {
      yield* pay(exchange, payment)
      yield* exchange.whileStopped(() => {
        exchange.fork(1)
        exchange.loseRuntime()
      })
    }),
  },
  "a cancelled delivery": {
    kind: "missing",
    plant: Effect.fnUntraced(function* (exchange, payment) {
      exchange.failing.add(payment.amount)
      yield* pay(exchange, payment)
      const { changed } = yield* exchange.server.actions.cancelAll({ action: "credit", states: ["failed"] })
      assert.strictEqual(changed, 1)
      exchange.failing.clear()
    }),
  },
  "a payment while the runtime's database is lost": {
    kind: "missing",
    plant: ({ whileStopped, mine, loseRuntime }, payment) =>
      whileStopped(() => {
        mine(payment)
        loseRuntime()
      }),
  },
  "a cut list": {
    kind: "missing",
    plant: Effect.fnUntraced(function* (exchange, payment) {
      const values = [addressOf(payment.to)]
      yield* exchange.server.resources.changeList("customers", { remove: values })
      yield* pay(exchange, payment)
      yield* exchange.server.resources.changeList("customers", { add: values })
    }),
  },
  "an omitted log": {
    kind: "missing",
    plant: Effect.fnUntraced(function* ({ nodes, mine, paymentTo, settled }, payment) {
      const answer = onLogs((logs) => logs.filter(({ data }) => Number(data) !== payment.amount))
      const mend = nodes[0]!.misbehave({ name: "omits-log", says: "omits one log", answer })
      // The other transfers explain the block's bloom.
      mine(payment, paymentTo(payment.to), paymentTo(payment.to))
      yield* settled
      mend()
    }),
  },
  "a credit that the program's backup lacks": {
    kind: "missing",
    plant: (exchange, payment) => undoneByRestore(exchange, () => exchange.mine(payment)),
  },
  "an orphan in the program's backup": {
    kind: "orphaned",
    plant: (exchange, payment) =>
      Effect.andThen(
        pay(exchange, payment),
        undoneByRestore(exchange, () => exchange.fork(1)),
      ),
  },
} satisfies Record<string, Harm>

/** Plants false credits, and returns the findings that they must cause. */
export type FalseCredit = (exchange: Exchange, payment: Payment) => Effect.Effect<ReadonlyArray<string>, unknown>

const payWhileLying = Effect.fnUntraced(function* (exchange: Exchange, payment: Payment, lie: Lie) {
  const mend = exchange.nodes[0]!.misbehave(lies(lie))
  yield* pay(exchange, payment)
  mend()
})

/** More than any payment of a run. */
const FALSE_AMOUNT = 7_000

/** Ways in which a node's `eth_getLogs` makes a credit that the chain has not paid. */
export const FALSE_CREDITS = {
  "an invented log": (exchange, payment) =>
    Effect.as(payWhileLying(exchange, payment, invents(payment.amount, FALSE_AMOUNT)), [`wrong ${FALSE_AMOUNT}`]),
  "an altered log": (exchange, payment) =>
    Effect.as(payWhileLying(exchange, payment, alters(payment.amount, FALSE_AMOUNT)), [
      `missing ${payment.amount}`,
      `wrong ${FALSE_AMOUNT}`,
    ]),
  "a repeated log": (exchange, payment) =>
    Effect.as(payWhileLying(exchange, payment, repeats(payment.amount)), [`wrong ${payment.amount}`]),
} satisfies Record<string, FalseCredit>

/** Mines a payment again while the runtime's database is lost, so that its credit keeps a replaced block. */
export const mineAgainUnseen = Effect.fnUntraced(function* (exchange: Exchange) {
  yield* pay(exchange, exchange.paymentTo())
  yield* exchange.whileStopped(() => {
    exchange.mine(...exchange.fork(1))
    exchange.loseRuntime()
  })
})
