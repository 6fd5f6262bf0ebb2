import { Context, Data, Deferred, Effect, Schema } from "effect"
import { NothingDone, Provider } from "../../../../core/actions/define/provider.ts"
import { HOUR_MS } from "../../../support/constants.ts"

export class Declined extends Schema.TaggedError<Declined>()("Declined", { limit: Schema.BigInt }) {}

/** The provider did nothing, and answers every request with this key in the same way. */
export class StoredError extends Data.TaggedError("StoredError") {}

/** Completing it times out the current call, so that no test depends on a real timer. */
const Deadline = Context.Reference<Deferred.Deferred<void>>("test/Deadline", { defaultValue: Deferred.makeUnsafe })

export const withTimeout = <A, E>(call: Effect.Effect<A, E>): Effect.Effect<A, E | "timeout"> =>
  Effect.flatMap(Deferred.make<void>(), (deadline) =>
    Effect.raceFirst(
      Effect.provideService(call, Deadline, deadline),
      Effect.andThen(Deferred.await(deadline), Effect.fail("timeout" as const)),
    ),
  )

const expire = Effect.map(Deadline, (deadline) => queueMicrotask(() => Deferred.doneUnsafe(deadline, Effect.void)))

/** What happens to one request. A late answer arrives just before the timeout, which fires while it is recorded. */
export const FATES = [
  "succeed",
  "refuse",
  "error",
  "unreachable",
  "down",
  "bad gateway",
  "garble answer",
  "lose request",
  "lose answer",
  "hang before",
  "hang after",
  "answer late",
] as const
export type Fate = (typeof FATES)[number] | { readonly error: unknown }

const KEY_LASTS_MS = 24 * HOUR_MS

const PROVIDERS = {
  /** Stores refusals and errors under the key, and forgets it after a day. */
  card: {
    repeat: "keyed",
    refusal: Declined,
    rejectsRepeats: false,
    keyLastsMs: KEY_LASTS_MS,
    needsNewKey: (error: unknown) => error instanceof StoredError,
  },
  /** Keeps the keys of payments for ever, and decides again after a refusal. */
  bank: { repeat: "keyed", refusal: Declined, rejectsRepeats: false, keyLastsMs: Number.MAX_SAFE_INTEGER },
  /** These two ignore keys. */
  wire: { repeat: "never", refusal: Declined },
  lookup: { repeat: "safe" },
} as const
export type ProviderName = keyof typeof PROVIDERS

const Input = Schema.Struct({ order: Schema.String, step: Schema.Int, memo: Schema.optional(Schema.String) })

export interface Request extends Schema.Schema.Type<typeof Input> {
  readonly provider: ProviderName
  readonly key: string
  /** Set if this request moved money. */
  receipt?: number
}

const failure = (fields: object) => Effect.fail(Object.assign(new Error("the request failed"), fields))
const reset = () => failure({ code: "ECONNRESET" })
const unavailable = () => Effect.fail(new NothingDone({ reason: "unavailable" }))

/** Simulated providers, and everything that they were asked and did. */
export class Ledger {
  readonly #fates = new Map<string, Array<Array<Fate>>>()
  readonly #requests = new Map<string, Array<Request>>()
  readonly #keys = new Map<string, { readonly until: number; readonly answer: Effect.Effect<number, Error> }>()
  readonly #now: () => number
  #numbers = 0

  constructor(now: () => number) {
    this.#now = now
  }

  /** Sets the fates of the first requests of each step. Further requests succeed. */
  plan(order: string, steps: ReadonlyArray<ReadonlyArray<Fate>>): void {
    this.#fates.set(
      order,
      steps.map((fates) => [...fates]),
    )
    this.#requests.set(order, [])
  }

  requests(order: string): ReadonlyArray<Request> {
    return this.#requests.get(order)!
  }

  payments(order: string): ReadonlyArray<Request> {
    return this.requests(order).filter(({ receipt }) => receipt !== undefined)
  }

  /** The clients of one process. A dead process sends nothing. */
  operations(isDead = () => false) {
    const of = (provider: ProviderName) =>
      Provider.operation({
        ...PROVIDERS[provider],
        name: provider,
        input: Input,
        output: Schema.Int,
        call: (input, { key }) => (isDead() ? Effect.never : this.#receive({ ...input, provider, key })),
      })
    return { card: of("card"), bank: of("bank"), wire: of("wire"), lookup: of("lookup") }
  }

  #receive(request: Request): Effect.Effect<number, Error> {
    this.#requests.get(request.order)!.push(request)
    const fate = this.#fates.get(request.order)![request.step]?.shift() ?? "succeed"
    if (typeof fate === "object") return Effect.fail(fate.error as Error)
    const hang = Effect.andThen(expire, Effect.never)
    if (fate === "unreachable") return unavailable()
    if (fate === "down") return failure({ code: "ECONNREFUSED" })
    if (fate === "lose request") return reset()
    if (fate === "hang before") return hang
    const answer = this.#answer(request, fate)
    if (fate === "lose answer") return reset()
    if (fate === "bad gateway") return failure({ response: { status: 502 } })
    if (fate === "garble answer") return Effect.try(() => JSON.parse("<html>"))
    if (fate === "hang after") return hang
    return fate === "answer late" ? Effect.andThen(expire, answer) : answer
  }

  #answer(request: Request, fate: Fate): Effect.Effect<number, Error> {
    const { provider, key } = request
    const stored = this.#keys.get(key)
    if (stored !== undefined && this.#now() < stored.until) return stored.answer
    const answer = this.#decide(request, fate)
    if (provider === "card") this.#keys.set(key, { until: this.#now() + KEY_LASTS_MS, answer })
    else if (provider !== "wire" && request.receipt !== undefined) this.#keys.set(key, { until: Infinity, answer })
    return answer
  }

  #decide(request: Request, fate: Fate): Effect.Effect<number, Error> {
    const number = ++this.#numbers
    if (fate === "refuse") return Effect.fail(new Declined({ limit: BigInt(number) }))
    if (fate === "error") return request.provider === "card" ? Effect.fail(new StoredError()) : unavailable()
    if (request.provider !== "lookup") request.receipt = number
    return Effect.succeed(number)
  }
}
