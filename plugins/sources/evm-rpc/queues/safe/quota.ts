/*
 * The pace at which Safe's service is asked. Its quota belongs to a key, or without one to the machine, and counts the
 * requests for all chains together. So all Safes and networks of a runtime take turns. Each server of a cluster plans with
 * the whole quota, so a cluster reads less often late in the month.
 */
import { Clock, Effect, Semaphore } from "effect"
import { type Egress, type HttpResponse, retryAfterMs } from "../../../../../core/plugin/index.ts"
import { SAFE_ORIGIN } from "./origin.ts"

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const MONTH_MS = 31 * 24 * HOUR_MS

/** The least time between two requests. Without a key, the service allows two a second. */
const LEAST_GAP_MS = 500
/** The pause after HTTP 429 without a word on how long it should be. */
const USUAL_PAUSE_MS = 10_000

/** The time between requests with which the published quota of Safe's own service lasts for a month. */
export const publishedGapMs = (hasKey: boolean): number => MONTH_MS / (hasKey ? 50_000 : 5_000)

/** At most one in this many turns is a spare one. */
const SPARE_STRIDE = 6

/**
 * The kinds of turns. A Safe's `first` read waits for none, so that no Safe starts blind. The `spare` turns together get
 * only a small share of the quota.
 */
export type Turn = "first" | "full" | "spare"

const countIn = (header: string | undefined): number | null =>
  header !== undefined && /^\d{1,12}$/.test(header) ? Number(header) : null

export class Quota {
  /** The lock for a turn. Callers wait for it in the order of their arrival, which makes the turns go round. */
  readonly #turns = Semaphore.makeUnsafe(1)
  readonly #spareTurns = Semaphore.makeUnsafe(1)
  readonly #sending = Semaphore.makeUnsafe(1)
  /** The time between two turns. It follows what the service says is left. */
  #gapMs: number
  /** When the last turn began, and how many requests it has sent. */
  #turn = { at: -Infinity, requests: 0 }
  /** When the last spare turn began. */
  #spareAt = -Infinity
  /** No request is sent before this time. */
  #quietUntil = -Infinity

  constructor(gapMs: number) {
    this.#gapMs = gapMs
  }

  /** Whether the service has asked for a pause that lasts more than another minute. */
  isSpent(now: number): boolean {
    return this.#quietUntil > now + MINUTE_MS
  }

  /** Waits until the quota has paid for the requests of the last turn. With 54 s between turns, two pages take 108 s. */
  awaitTurn(turn: Turn): Effect.Effect<void> {
    if (turn === "first") return sleepUntil(() => this.#quietUntil)
    if (turn === "spare")
      return this.#spareTurns.withPermit(
        Effect.gen({ self: this }, function* () {
          yield* sleepUntil(() => this.#spareAt + this.#gapMs * (SPARE_STRIDE - 1))
          yield* this.awaitTurn("full")
          this.#spareAt = yield* Clock.currentTimeMillis
        }),
      )
    return this.#turns.withPermit(
      Effect.gen({ self: this }, function* () {
        yield* sleepUntil(() => Math.max(this.#quietUntil, this.#turn.at + this.#gapMs * this.#turn.requests))
        this.#turn = { at: yield* Clock.currentTimeMillis, requests: 1 }
      }),
    )
  }

  /**
   * Sends a request within the limit for a second, and learns the pace from its answer.
   *
   * @param isFurther whether it follows the first request of a turn, and so puts off the next turn
   */
  readonly send = <E, R>(request: Effect.Effect<HttpResponse, E, R>, isFurther: boolean) =>
    Effect.gen({ self: this }, function* () {
      yield* this.#sending.withPermit(
        Effect.gen({ self: this }, function* () {
          yield* sleepUntil(() => this.#quietUntil)
          const now = yield* Clock.currentTimeMillis
          this.#quietUntil = now + LEAST_GAP_MS
          this.#turn = isFurther ? { ...this.#turn, requests: this.#turn.requests + 1 } : { at: now, requests: 1 }
        }),
      )
      const response = yield* request
      this.#learn(response, yield* Clock.currentTimeMillis)
      return response
    })

  /** Spreads what is left evenly until the quota is renewed. No answer can put the next request off for more than an hour. */
  #learn({ status, headers }: HttpResponse, now: number): void {
    const left = countIn(headers["x-ratelimit-remaining"])
    const seconds = countIn(headers["x-ratelimit-reset"])
    const renewalMs = seconds === null ? null : seconds * 1000
    if (left !== null && left > 0 && renewalMs !== null) this.#gapMs = Math.min(Math.ceil(renewalMs / left), HOUR_MS)
    if (left !== 0 && status !== 429) return
    const pauseMs = retryAfterMs(headers["retry-after"], now) ?? (left === 0 ? renewalMs : null) ?? USUAL_PAUSE_MS
    this.#quietUntil = Math.max(this.#quietUntil, now + Math.min(pauseMs, HOUR_MS))
  }
}

/** Sleeps until a time that an answer may change meanwhile. */
const sleepUntil = Effect.fnUntraced(function* (time: () => number) {
  for (let now = yield* Clock.currentTimeMillis; now < time(); now = yield* Clock.currentTimeMillis)
    yield* Effect.sleep(Math.min(time() - now, USUAL_PAUSE_MS))
})

/** The quotas of each runtime, by origin and key. A runtime is known by its own `Egress`. */
const quotas = new WeakMap<object, Map<string, Quota>>()

/** The quota of a key at a service. One that is not Safe's own has no monthly limit until its answers state one. */
export const quotaOf = (egress: Egress["Service"], { origin }: URL, key: string | undefined): Quota => {
  const runtime = egress.base ?? egress
  const known = quotas.get(runtime) ?? new Map<string, Quota>()
  const name = `${origin} ${key ?? ""}`
  const quota = known.get(name) ?? new Quota(origin === SAFE_ORIGIN ? publishedGapMs(key !== undefined) : 0)
  quotas.set(runtime, known.set(name, quota))
  return quota
}
