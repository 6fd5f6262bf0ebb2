/*
 * A program that credits each deposit, and pays it out to the customer's bank account. It gives no event a key, and leaves
 * the settings of the runtime, of its actions and of their repeats at their defaults.
 */
import type { EntityManager, MikroORM } from "@mikro-orm/core"
import { MikroORM as SqliteOrm } from "@mikro-orm/sqlite"
import { Cause, Effect, Layer, Logger, Metric, Schema } from "effect"
import {
  Blockwatcher,
  EventStore,
  EventType,
  layerSqlite,
  Match,
  Provider,
  ProviderRefused,
} from "../../../../core/index.ts"
import type { Random } from "../../../../server/devnet/simulated/random.ts"
import type { ActionConstructors } from "../../../support/batches.ts"
import { type Chain, CUSTOMERS } from "../chains/chain.ts"
import { type Bank, KEY_SPENT, type Order } from "../exchange/bank.ts"
import { amountOf } from "../oracle.ts"
import { type Program, type Scene, STEP_MS } from "../scene.ts"
import { type Books, LineEntity, type Step, TABLE } from "./books.ts"

export const NETWORK = "net"

/** How a deposit leads to its payout: through `credit`, `reserve` and `pay`, or through `forward`, which gets each match. */
export const WAYS = ["a chain of three actions", "a call on a monitor"] as const

export interface Setup extends Pick<Scene, "log" | "reach" | "report"> {
  readonly random: Random
  readonly chain: Chain
  readonly bank: Bank
  readonly books: Books
  /** The runtime's SQLite file. If the books are in another, that has an event store of its own. */
  readonly database: string
  readonly way: (typeof WAYS)[number]
  readonly includesPayment: boolean
  readonly rejectsRepeats: boolean
  readonly constructors: ActionConstructors
}

/** What a seed does within the program's runs. */
export interface Hooks {
  /** Called in each `apply`, which it may fail. */
  readonly onCredit: () => void
  /** Called before each call to the bank. */
  readonly onCall: (amount: number) => void
}

export const orderOf = (amount: number): Order => ({ payout: `payout of ${amount}`, amount })

const Deposit = Schema.Struct({
  block: Schema.Struct({ number: Schema.Int, hash: Schema.String }),
  args: Schema.optionalKey(Schema.Struct({ value: Schema.String })),
  value: Schema.optionalKey(Schema.String),
})
const Amount = Schema.Struct({ value: Schema.String })
const Owed = EventType.make({ name: "owed", version: 1, schema: Amount })
const Reserved = EventType.make({ name: "reserved", version: 1, schema: Amount })

const enter = (em: EntityManager, amount: number, step: Step) =>
  void em.create(LineEntity, { id: crypto.randomUUID(), amount, step })

const actionsOf = ({ chain, bank, way, rejectsRepeats, constructors: Action }: Setup, { onCredit, onCall }: Hooks) => {
  const deposits = Object.keys(chain.selectors).map((monitor) => Match.of(monitor, Deposit))
  const transfer = Provider.post({
    name: "transfer",
    url: `${bank.url}/${rejectsRepeats ? "strict" : "first"}`,
    repeat: "keyed",
    input: Schema.Struct({ payout: Schema.String, amount: Schema.Int }),
    output: Schema.Struct({ receipt: Schema.Int }),
    needsNewKey: ({ status }) => status === KEY_SPENT,
  })

  const payOrRefund = async (em: EntityManager, amount: number, call: (order: Order) => PromiseLike<unknown>) => {
    onCall(amount)
    try {
      await call(orderOf(amount))
      enter(em, amount, "paid")
    } catch (error) {
      if (!(error instanceof ProviderRefused)) throw error
      enter(em, amount, "refund")
    }
  }

  const credit = Action.whileStanding({
    name: "credit",
    on: deposits,
    confirmations: 0,
    apply: async ({ em, emit, event }) => {
      const amount = amountOf(event.payload)
      onCredit()
      enter(em, amount, "credit")
      if (way === "a chain of three actions") await emit(Owed, { value: `${amount}` })
    },
    revert: async ({ em, event }) => enter(em, amountOf(event.payload), "reversal"),
  })

  const reserve = Action.async({
    name: "reserve",
    on: Owed,
    run: async ({ em, emit, event }) => {
      enter(em, Number(event.payload.value), "debit")
      await emit(Reserved, event.payload)
    },
  })

  const pay = Action.async({
    name: "pay",
    on: Reserved,
    calls: { transfer },
    run: ({ em, calls, event }) => payOrRefund(em, Number(event.payload.value), calls.transfer),
  })

  const forward = Action.async({
    name: "forward",
    on: deposits,
    confirmations: 0,
    calls: { transfer },
    run: async ({ em, calls, event }) => {
      if (event.type === "retracted") return
      enter(em, amountOf(event.payload), "debit")
      await payOrRefund(em, amountOf(event.payload), calls.transfer)
    },
  })

  return way === "a chain of three actions" ? [credit, reserve, pay] : [credit, forward]
}

const prepare = async ({ em }: MikroORM) => void (await em.getConnection().execute(TABLE))

const ownStore = (dbName: string) =>
  Layer.unwrap(
    Effect.promise(async () => {
      const orm = new SqliteOrm({ dbName, entities: [LineEntity], driverOptions: { timeout: 0 } })
      await orm.em.execute("pragma journal_mode = wal")
      await prepare(orm)
      return EventStore.layer(orm)
    }),
  )

export const programLayer = (setup: Setup, hooks: Hooks) => {
  const { chain, books, database, includesPayment, log } = setup
  const config = { ...chain.config, ...(!chain.isFinal && { confirmations: 0 }), urls: chain.urls, start: 1 }
  const logger = Logger.make(({ message, cause }) =>
    log(`${String(message)}${cause.reasons.length > 0 ? `: ${String(Cause.squash(cause))}` : ""}`),
  )
  const program: Pick<Program, "actions" | "eventStore"> = {
    actions: actionsOf(setup, hooks),
    eventStore:
      books.path === database ? EventStore.layerRuntime({ entities: [LineEntity], prepare }) : ownStore(books.path),
  }
  return Blockwatcher.layer({
    ...program,
    storage: layerSqlite({ path: database }),
    plugins: [chain.plugin],
    resources: {
      networks: [{ id: NETWORK, module: chain.plugin.name, config: { ...config, poll_interval_ms: STEP_MS } }],
      lists: [{ id: CUSTOMERS.list, values: [chain.addressOf(0)] }],
      monitors: Object.entries(chain.selectors).map(([id, selector]) => ({
        id,
        network: NETWORK,
        selector: { ...selector, ...(includesPayment && { include: ["payment"] }) },
        sinks: ["actions"],
      })),
    },
  }).pipe(
    Layer.provideMerge(Logger.layer([logger])),
    Layer.provideMerge(Layer.succeed(Metric.MetricRegistry, new Map())),
  )
}
