/* The program of an exchange, written by the manual's rules. It credits deposits, and pays withdrawals in four ways. */
import { randomUUID } from "node:crypto"
import type { EntityManager } from "@mikro-orm/core"
import { Effect, Schema } from "effect"
import type { MatchEvent, MatchOf } from "../../../../core/actions/define/match.ts"
import { Actions, EventStore, EventType, Match, Provider, ProviderRefused } from "../../../../core/index.ts"
import type { ActionConstructors } from "../../../support/batches.ts"
import { LONGEST_WAIT } from "../operator-steps.ts"
import { amountOf, creditOf, type PaymentEvent } from "../oracle.ts"
import { KEY_LASTS_MS, KEY_SPENT, type Order } from "./bank.ts"
import { Account, Acknowledgement, Entry, Payout } from "./books.ts"

export const TIMEOUT_MS = 1500

/**
 * With an idempotency key, with a key whose repeat the bank rejects, by a call that must never be repeated, or through a
 * client whose errors are not declared.
 */
export const WAYS = ["keyed", "strict", "wire", "sdk"] as const

const ORDER = { payout: Schema.String, amount: Schema.Int }
const Receipt = Schema.Struct({ receipt: Schema.Int })
const Payment = Schema.Struct({
  block: Schema.Struct({ number: Schema.Int, hash: Schema.String }),
  args: Schema.optionalKey(Schema.Struct({ value: Schema.String })),
  value: Schema.optionalKey(Schema.String),
  payment: Schema.optionalKey(
    Schema.NullOr(Schema.Struct({ id: Schema.String, to: Schema.String, amount: Schema.String })),
  ),
})

/** A field that no payload or answer has. */
const MISSING = { memo: Schema.String }

const eventType = <A, I>(name: string, schema: Schema.Codec<A, I>) => EventType.make({ name, version: 1, schema })

export const Withdrawal = eventType("withdrawal", Schema.Struct({ ...ORDER, way: Schema.Literals(WAYS) }))
export type WithdrawalOrder = Order & { readonly way: (typeof WAYS)[number] }
const Booked = eventType(
  "booked",
  Schema.Struct({ match: Schema.String, name: Schema.String, hasPayment: Schema.Boolean, amount: Schema.Int }),
)
const DEBITED = {
  keyed: eventType("debited.keyed", Schema.Struct(ORDER)),
  strict: eventType("debited.strict", Schema.Struct(ORDER)),
  wire: eventType("debited.wire", Schema.Struct(ORDER)),
  sdk: eventType("debited.sdk", Schema.Struct(ORDER)),
}

/** How a mistaken release differs. What it cannot read or rerun must be parked, and neither lost nor paid again. */
export const RELEASES = ["other arguments", "other order", "no repeats", "no calls", "other schemas"] as const

/** Whether the exchange sends a deposit of this amount back, if its match has a payment. */
export const isUnwanted = (amount: number): boolean => amount % 7 === 0

/** How the id of the payout that returns a deposit begins. */
export const RETURN = "return of "

/** How the name of a renamed action ends. */
export const RENAMED = "-renamed"

/** Which actions a process has, what they subscribe to, and what a team that declares would say of them. */
export interface Lineup {
  /** Further monitors. `credit` subscribes to them, or each has an action of its name, which waits longest. */
  readonly partner: { readonly monitors: ReadonlyArray<string>; readonly hasOwnActions: boolean }
  /** Whether withdrawals have a second action. */
  readonly acknowledges: boolean
  /** Whether deposits have a second action. */
  readonly notifies: boolean
  /** The action that has another name. */
  readonly renamed: string | null
  /** Its share of the actions, if they are split between processes. */
  readonly part: { readonly only: ReadonlyArray<string> } | { readonly except: ReadonlyArray<string> } | null
  /** The former name of each renamed action. */
  readonly formerly: Readonly<Record<string, string>>
  readonly service: string
  readonly retired: ReadonlyArray<string>
  readonly hasSleepingWorkers: boolean
}

export const USUAL_LINEUP: Lineup = {
  partner: { monitors: [], hasOwnActions: false },
  acknowledges: false,
  notifies: false,
  renamed: null,
  part: null,
  formerly: {},
  service: "exchange",
  retired: [],
  hasSleepingWorkers: false,
}

export interface ExchangeOptions extends Lineup {
  readonly keyFormat: "hex" | "uuid"
  readonly bankUrl: string
  readonly monitors: ReadonlyArray<string>
  readonly confirmations: number
  readonly release: "usual" | (typeof RELEASES)[number]
  readonly maxAttempts: number
  /** Whether the runs that change one account take turns. Otherwise they conflict. */
  readonly takesTurns: boolean
  /** Called at the end of each run, which it may delay or fail. */
  readonly stumble: () => Promise<void>
  readonly onCredit: (match: MatchEvent<PaymentEvent>, ownWait: number) => void
  readonly mayReturn: (order: WithdrawalOrder) => boolean
  readonly onPayoutRun: (event: { readonly id: string; readonly payload: Order }) => void
}

const accountOf = (amount: number): number => 1 + (Math.abs(amount) % 2)

const addToBalance = async (em: EntityManager, amount: number) => {
  const id = accountOf(amount)
  const account = (await em.findOne(Account, id)) ?? em.create(Account, { id, balance: 0 })
  account.balance += amount
}

const operationsOf = ({ bankUrl, release, keyFormat }: ExchangeOptions) => {
  const input = Schema.Struct({ ...ORDER, rate: Schema.optionalKey(Schema.Int) })
  const output: Schema.Codec<typeof Receipt.Type, unknown> =
    release === "other schemas" ? Schema.Struct({ ...Receipt.fields, ...MISSING }) : Receipt
  const route = (name: string) => ({ name, url: `${bankUrl}/${name}`, input, output })
  const keyed = (name: string) =>
    Provider.post({
      ...route(name),
      repeat: "keyed",
      keyFormat,
      rejectsRepeats: name === "strict",
      keyLastsMs: KEY_LASTS_MS,
      needsNewKey: ({ status }) => status === KEY_SPENT,
    })
  return {
    quote: Provider.post({ ...route("quote"), repeat: "safe", output: Schema.Struct({ rate: Schema.Int }) }),
    first: release === "no repeats" ? Provider.post({ ...route("first"), keyFormat, repeat: "never" }) : keyed("first"),
    second: keyed("second"),
    strict: keyed("strict"),
    closed: Provider.post({ ...route("closed"), repeat: "safe" }),
    wire: Provider.post({ ...route("wire"), keyFormat, repeat: "never" }),
    sdk: Provider.operation({
      name: "sdk",
      repeat: "keyed",
      keyFormat,
      rejectsRepeats: false,
      input,
      output: Receipt,
      refusal: Schema.Literal("declined"),
      keyLastsMs: KEY_LASTS_MS,
      needsNewKey: (error) => error instanceof Error && error.message.endsWith(`${KEY_SPENT}`),
      call: async (order, { key }) => {
        const request = { method: "POST", headers: { "idempotency-key": key }, body: JSON.stringify(order) }
        const response = await fetch(`${bankUrl}/first`, request)
        const [body, { ok, status }] = [await response.text(), response]
        if (ok) return JSON.parse(body)
        if (status === 402) return Promise.reject("declined")
        // Clients tell the status in different places.
        const fields = [{}, { statusCode: status }, { response: { status, body } }][order.amount % 3]
        throw Object.assign(new Error(`Request failed with status code ${status}`), fields)
      },
    }),
  }
}

export const actionsOf = (Action: ActionConstructors, options: ExchangeOptions) => {
  const { release, partner, part, takesTurns, stumble, onPayoutRun } = options
  const { quote, first, second, strict, closed, wire, sdk } = operationsOf(options)
  const retry = { maxAttempts: options.maxAttempts, initialBackoffMs: 300, maxBackoffMs: 2000 }
  /** The options that all actions share. */
  const named = (usualName: string) => {
    const name = usualName === options.renamed ? usualName + RENAMED : usualName
    const formerName = options.formerly[name]
    return { name, ...(formerName !== undefined && { formerly: [formerName] }), timeoutMs: TIMEOUT_MS, retry }
  }

  const paymentsOf = (monitor: string): MatchOf<PaymentEvent> =>
    release === "other schemas"
      ? Match.of(monitor, Schema.Struct({ ...Payment.fields, ...MISSING }), { version: 2 })
      : Match.of(monitor, Payment)

  const enter = (em: EntityManager, book: string, { matchId, payload }: MatchEvent<PaymentEvent>, sign: number) => {
    const entry = { ...creditOf(matchId, payload), amount: sign * amountOf(payload) }
    em.create(Entry, { id: randomUUID(), book, ...entry })
    return entry
  }

  const book = (em: EntityManager, event: MatchEvent<PaymentEvent>, sign: number) =>
    Effect.tryPromise(async () => {
      const entry = enter(em, "deposits", event, sign)
      await addToBalance(em, entry.amount)
      await stumble()
      return entry
    })

  const crediting = (name: string, monitors: ReadonlyArray<string>, ownWait = 0) =>
    Action.whileStanding({
      ...named(name),
      on: monitors.map(paymentsOf),
      confirmations: Math.max(ownWait, options.confirmations),
      ...(takesTurns && { oneAtATime: ({ payload }: { payload: PaymentEvent }) => accountOf(amountOf(payload)) }),
      apply: ({ em, emit, event }) =>
        Effect.gen(function* () {
          options.onCredit(event, ownWait)
          yield* emit(Booked, yield* book(em, event, 1))
          const [{ payment }, amount] = [event.payload, amountOf(event.payload)]
          if (!payment || !isUnwanted(amount)) return
          // `revert` cannot undo a payout, so only the key keeps the next `apply` from paying again.
          const order = { payout: RETURN + payment.id, amount, way: WAYS[amount % WAYS.length]! }
          if (options.mayReturn(order)) yield* emit(Withdrawal, order, { key: payment.id })
        }),
      revert: ({ em, emit, event }) => Effect.flatMap(book(em, event, -1), (entry) => emit(Booked, entry)),
    })

  const credits = partner.hasOwnActions
    ? [crediting("credit", options.monitors), ...partner.monitors.map((id) => crediting(id, [id], LONGEST_WAIT))]
    : [crediting("credit", [...options.monitors, ...partner.monitors])]

  const notify = Action.whileStanding({
    ...named("notify"),
    on: options.monitors.map(paymentsOf),
    confirmations: options.confirmations,
    apply: ({ em, event }) =>
      Effect.sync(() => {
        options.onCredit(event, 0)
        enter(em, "notices", event, 1)
      }),
    revert: ({ em, event }) => Effect.sync(() => enter(em, "notices", event, -1)),
  })

  const acknowledge = Action.async({
    ...named("acknowledge"),
    on: Withdrawal,
    run: async ({ em, event }) => {
      em.create(Acknowledgement, { id: randomUUID(), payout: event.payload.payout })
      await stumble()
    },
  })

  const mail = Action.async({
    ...named("mail"),
    on: Booked,
    run: async ({ em, event }) => {
      em.create(Entry, { id: randomUUID(), book: "mail", ...event.payload })
      await stumble()
    },
  })

  /** Writes through the program's own manager, as an injected service does. */
  const debit = Action.make({
    ...named("debit"),
    on: Withdrawal,
    ...(takesTurns && { oneAtATime: ({ payload }: { payload: Order }) => accountOf(payload.amount) }),
    run: ({ event, tenant }) =>
      Effect.gen(function* () {
        onPayoutRun(event)
        const { way, payout: id, amount } = event.payload
        const { em } = (yield* EventStore).orm
        yield* Effect.tryPromise(async () => {
          const requested = { id, amount, tenant: tenant ?? "none", history: "requested" }
          const payout = (await em.findOne(Payout, id)) ?? em.create(Payout, requested)
          payout.history += " debited"
          await addToBalance(em, -amount)
          await em.flush()
        })
        yield* (yield* Actions).emit(DEBITED[way], { payout: id, amount }, { em })
        yield* Effect.tryPromise(stumble)
      }),
  })

  /** Records the bank's receipt, or refunds a payout that has none. */
  const settle = async (em: EntityManager, { payout: id, amount }: Order, answer: typeof Receipt.Type | null) => {
    const payout = await em.findOneOrFail(Payout, id)
    payout.history += answer === null ? " refunded" : ` paid:${answer.receipt}`
    if (answer === null) await addToBalance(em, amount)
    await stumble()
  }

  const payKeyed = Action.make({
    ...named("pay.keyed"),
    on: DEBITED.keyed,
    // A call that is never repeated allows no other that pays.
    calls: { quote, first, second: release === "no repeats" ? closed : second },
    run: ({ em, calls, event }) =>
      Effect.gen(function* () {
        onPayoutRun(event)
        if (release === "no calls") return yield* Effect.tryPromise(() => settle(em, event.payload, null))
        const { rate } = yield* Effect.orElseSucceed(calls.quote(event.payload), () => ({ rate: 0 }))
        const order = { ...event.payload, rate: release === "other arguments" ? -1 : rate }
        const [main, fallback] = release === "other order" ? [calls.second, calls.first] : [calls.first, calls.second]
        // It goes on after any error or a timeout. The runtime must stop it whenever the bank may have paid.
        const answer = yield* main(order).pipe(
          Effect.retry({ times: order.amount % 2, while: ({ _tag }) => _tag === "ProviderFailed" }),
          Effect.timeout(TIMEOUT_MS / 2),
          Effect.catch(() => fallback(order)),
          Effect.orElseSucceed(() => null),
        )
        yield* Effect.tryPromise(() => settle(em, order, answer))
      }),
  })

  /** Refunds after a refusal. The runtime must not let it see one that only rejects a repeat. */
  const payStrict = Action.make({
    ...named("pay.strict"),
    on: DEBITED.strict,
    calls: { strict },
    run: ({ em, calls, event }) =>
      Effect.gen(function* () {
        onPayoutRun(event)
        const answer = yield* calls.strict(event.payload).pipe(
          Effect.retry({ times: event.payload.amount % 2, while: ({ _tag }) => _tag === "ProviderFailed" }),
          Effect.catchTag("ProviderRefused", () => Effect.succeed(null)),
        )
        yield* Effect.tryPromise(() => settle(em, event.payload, answer))
      }),
  })

  const payWire = Action.async({
    ...named("pay.wire"),
    on: DEBITED.wire,
    calls: { wire },
    run: async ({ em, calls, event }) => {
      onPayoutRun(event)
      const answer = await calls.wire(event.payload).catch((error) => {
        if (error instanceof ProviderRefused) return null
        // The runtime must not let this repeat a call that may have paid.
        return event.payload.amount % 2 === 0 ? calls.wire(event.payload) : Promise.reject(error)
      })
      await settle(em, event.payload, answer)
    },
  })

  /** Leaves a refusal of its fallback to the operator. */
  const paySdk = Action.make({
    ...named("pay.sdk"),
    on: DEBITED.sdk,
    calls: { sdk, second },
    run: async ({ em, calls, event }) => {
      onPayoutRun(event)
      const answer = await Promise.resolve(calls.sdk(event.payload)).catch(
        async () => await calls.second(event.payload),
      )
      await settle(em, event.payload, answer)
    },
  })

  const all = [
    ...credits,
    mail,
    debit,
    ...(options.acknowledges ? [acknowledge] : []),
    ...(options.notifies ? [notify] : []),
    payKeyed,
    payStrict,
    payWire,
    paySdk,
  ]
  return all.filter(
    ({ name }) => part === null || ("only" in part ? part.only.includes(name) : !part.except.includes(name)),
  )
}
