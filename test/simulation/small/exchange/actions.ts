/* The program of an exchange, written by the manual's rules. It credits deposits, and pays withdrawals in three ways. */
import { randomUUID } from "node:crypto"
import type { EntityManager } from "@mikro-orm/core"
import { Effect, Schema } from "effect"
import type { MatchEvent, MatchOf } from "../../../../core/actions/match.ts"
import { Action, Actions, EventStore, EventType, Match, Provider, ProviderRefused } from "../../../../core/index.ts"
import { amountOf, creditOf, type PaymentEvent } from "../oracle.ts"
import { KEY_LASTS_MS, KEY_SPENT, type Order } from "./bank.ts"
import { Account, Entry, Payout } from "./books.ts"

export const TIMEOUT_MS = 1500

/** With an idempotency key, by a call that must never be repeated, or through a client whose errors are not declared. */
export const WAYS = ["keyed", "wire", "sdk"] as const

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
const Booked = eventType(
  "booked",
  Schema.Struct({ match: Schema.String, name: Schema.String, hasPayment: Schema.Boolean, amount: Schema.Int }),
)
const DEBITED = {
  keyed: eventType("debited.keyed", Schema.Struct(ORDER)),
  wire: eventType("debited.wire", Schema.Struct(ORDER)),
  sdk: eventType("debited.sdk", Schema.Struct(ORDER)),
}

/** How a mistaken release differs. What it cannot read or rerun must be parked, and neither lost nor paid again. */
export const RELEASES = ["other arguments", "other order", "no repeats", "no calls", "other schemas"] as const

export interface ExchangeOptions {
  readonly bankUrl: string
  readonly monitors: ReadonlyArray<string>
  readonly confirmations: number
  readonly release: "usual" | (typeof RELEASES)[number]
  readonly maxAttempts: number
  /** Whether the runs that change one account take turns. Otherwise they conflict. */
  readonly takesTurns: boolean
  /** Called at the end of each run, which it may delay or fail. */
  readonly stumble: () => Promise<void>
  readonly onCredit: (match: MatchEvent<PaymentEvent>) => void
  readonly onPayoutRun: (event: { readonly id: string; readonly payload: Order }) => void
}

const accountOf = (amount: number): number => 1 + (Math.abs(amount) % 2)

const addToBalance = async (em: EntityManager, amount: number) => {
  const id = accountOf(amount)
  const account = (await em.findOne(Account, id)) ?? em.create(Account, { id, balance: 0 })
  account.balance += amount
}

const operationsOf = ({ bankUrl, release }: ExchangeOptions) => {
  const input = Schema.Struct({ ...ORDER, rate: Schema.optionalKey(Schema.Int) })
  const output: Schema.Codec<typeof Receipt.Type, unknown> =
    release === "other schemas" ? Schema.Struct({ ...Receipt.fields, ...MISSING }) : Receipt
  const route = (name: string) => ({ name, url: `${bankUrl}/${name}`, input, output })
  const keyed = (name: string) =>
    Provider.post({ ...route(name), keyLastsMs: KEY_LASTS_MS, needsNewKey: ({ status }) => status === KEY_SPENT })
  return {
    quote: Provider.post({ ...route("quote"), repeat: "safe", output: Schema.Struct({ rate: Schema.Int }) }),
    first: release === "no repeats" ? Provider.post({ ...route("first"), repeat: "never" }) : keyed("first"),
    second: keyed("second"),
    closed: Provider.post({ ...route("closed"), repeat: "safe" }),
    wire: Provider.post({ ...route("wire"), repeat: "never" }),
    sdk: Provider.operation({
      name: "sdk",
      repeat: "keyed",
      input,
      output: Receipt,
      keyLastsMs: KEY_LASTS_MS,
      needsNewKey: (error) => error instanceof Error && error.message.endsWith(`${KEY_SPENT}`),
      call: async (order, { key }) => {
        const request = { method: "POST", headers: { "idempotency-key": key }, body: JSON.stringify(order) }
        const response = await fetch(`${bankUrl}/first`, request)
        const [body, { ok, status }] = [await response.text(), response]
        if (ok) return JSON.parse(body)
        // Clients tell the status in different places.
        const fields = [{}, { statusCode: status }, { response: { status, body } }][order.amount % 3]
        throw Object.assign(new Error(`Request failed with status code ${status}`), fields)
      },
    }),
  }
}

export const actionsOf = (options: ExchangeOptions) => {
  const { release, takesTurns, stumble, onPayoutRun } = options
  const { quote, first, second, closed, wire, sdk } = operationsOf(options)
  const retry = { maxAttempts: options.maxAttempts, initialBackoffMs: 300, maxBackoffMs: 2000 }
  const policy = { timeoutMs: TIMEOUT_MS, retry }

  const book = (em: EntityManager, { matchId, payload }: MatchEvent<PaymentEvent>, sign: number) =>
    Effect.tryPromise(async () => {
      const entry = { ...creditOf(matchId, payload), amount: sign * amountOf(payload) }
      em.create(Entry, { id: randomUUID(), book: "deposits", ...entry })
      await addToBalance(em, entry.amount)
      await stumble()
      return entry
    })

  const credit = Action.whileStanding({
    ...policy,
    name: "credit",
    on: options.monitors.map((monitor): MatchOf<PaymentEvent> =>
      release === "other schemas"
        ? Match.of(monitor, Schema.Struct({ ...Payment.fields, ...MISSING }), { version: 2 })
        : Match.of(monitor, Payment),
    ),
    confirmations: options.confirmations,
    ...(takesTurns && { oneAtATime: ({ payload }: { payload: PaymentEvent }) => accountOf(amountOf(payload)) }),
    apply: ({ em, emit, event }) => {
      options.onCredit(event)
      return Effect.flatMap(book(em, event, 1), (entry) => emit(Booked, entry))
    },
    revert: ({ em, emit, event }) => Effect.flatMap(book(em, event, -1), (entry) => emit(Booked, entry)),
  })

  const mail = Action.async({
    ...policy,
    name: "mail",
    on: Booked,
    run: async ({ em, event }) => {
      em.create(Entry, { id: randomUUID(), book: "mail", ...event.payload })
      await stumble()
    },
  })

  /** Writes through the program's own manager, as an injected service does. */
  const debit = Action.make({
    ...policy,
    name: "debit",
    on: Withdrawal,
    ...(takesTurns && { oneAtATime: ({ payload }: { payload: Order }) => accountOf(payload.amount) }),
    run: ({ event, tenant }) =>
      Effect.gen(function* () {
        onPayoutRun(event)
        const { way, payout: id, amount } = event.payload
        const { em } = (yield* EventStore).orm
        yield* Effect.tryPromise(() =>
          em.transactional(async () => {
            const requested = { id, amount, tenant: tenant ?? "none", history: "requested" }
            const payout = (await em.findOne(Payout, id)) ?? em.create(Payout, requested)
            payout.history += " debited"
            await addToBalance(em, -amount)
            await em.flush()
          }),
        )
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
    ...policy,
    name: "pay.keyed",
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

  const payWire = Action.async({
    ...policy,
    name: "pay.wire",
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
    ...policy,
    name: "pay.sdk",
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

  return [credit, mail, debit, payKeyed, payWire, paySdk]
}
