/*
 * A bank that fails. Its routes `/first` and `/second` treat idempotency keys as Stripe does, `/strict` rejects a key
 * that it knows, `/wire` ignores keys, and `/quote` and `/closed` change nothing. After a while, it forgets each key.
 */
import { text } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"
import { Effect } from "effect"
import { listen } from "../../../support/listen.ts"
import type { Scene } from "../scene.ts"

/** How long the exchange's bank remembers a key. */
export const KEY_LASTS_MS = 600_000

/** The longest that the bank works on a request. The actions give up before. */
export const LONGEST_DELAY_MS = 3000

/** The status of a failure that paid nothing, and that the bank stores under the key. */
export const KEY_SPENT = 507

const UUID_4 = /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/

const MISHAPS = [
  "rate limit",
  "error before",
  "lost request",
  "stored failure",
  "slow",
  "error after",
  "lost answer",
  "garbled answer",
] as const

type Mishap = (typeof MISHAPS)[number] | null

export interface Order {
  readonly payout: string
  readonly amount: number
}

interface Answer {
  readonly status: number
  readonly body?: object
}

/** `onPayment` is called before each payment is added to `payments`. */
export const startBank = Effect.fnUntraced(function* (
  { randomFor, log, reach, report }: Pick<Scene, "randomFor" | "log" | "reach" | "report">,
  { demandsUuids, keyLastsMs }: { readonly demandsUuids: boolean; readonly keyLastsMs: number },
  onPayment: (order: Order) => void,
) {
  const random = randomFor("bank")
  const keys = new Map<string, { readonly since: number; readonly request: string; answer: Answer }>()
  const bank = {
    payments: [] as Array<Order & { readonly key: string; readonly receipt: number }>,
    /** The payouts of the requests that it has declined, and of those that it has left without a clear answer. */
    declined: new Set<string>(),
    unanswered: new Set<string>(),
    failingShare: 0,
    /** How many requests it is working on. */
    inProgress: 0,
  }

  const pay = async (key: string, order: Order, mishap: Mishap): Promise<Answer> => {
    bank.inProgress++
    await sleep(random.between(1, mishap === "slow" ? LONGEST_DELAY_MS : 20))
    bank.inProgress--
    if (mishap === "stored failure") return { status: KEY_SPENT }
    if (random.chance(0.25)) {
      bank.declined.add(order.payout)
      return { status: 402, body: { error: "declined", details: [order.amount, null] } }
    }
    const receipt = bank.payments.length + 1
    if (demandsUuids && receipt === 1) reach("a bank that demands UUIDs")
    onPayment(order)
    bank.payments.push({ ...order, key, receipt })
    return { status: 200, body: { receipt } }
  }

  const handle = async (route: string, key: string, request: string, mishap: Mishap): Promise<Answer> => {
    if (route === "/quote") return { status: 200, body: { rate: random.between(1, 1000) } }
    if (route === "/closed") return { status: 402 }
    if (demandsUuids && !UUID_4.test(key)) report(`the key ${key} is no UUID of version 4`)
    if (route === "/wire") return pay(key, JSON.parse(request), mishap)
    if (Date.now() - (keys.get(route + key)?.since ?? Infinity) >= keyLastsMs) keys.delete(route + key)
    const known = keys.get(route + key)
    if (known !== undefined && route === "/strict") {
      reach(`a rejected repeat of ${known.answer.status === 200 ? "a paid" : "an unpaid"} call`)
      return { status: 400, body: { error: "duplicate" } }
    }
    if (known !== undefined)
      return known.request === request ? known.answer : { status: 400, body: { error: "the key has other arguments" } }
    const entry = { since: Date.now(), request, answer: { status: 409 } }
    keys.set(route + key, entry)
    return (entry.answer = await pay(key, JSON.parse(request), mishap))
  }

  /** Null closes the connection. */
  const answerWith = async (mishap: Mishap, work: () => Promise<Answer>): Promise<Answer | null> => {
    if (mishap === "rate limit") return { status: 429 }
    if (mishap === "error before") return { status: 503 }
    if (mishap === "lost request") return null
    const answer = await work()
    if (mishap === "error after") return { status: random.pick([500, 502, 504]) }
    if (mishap === "garbled answer") return { status: 200 }
    return mishap === "lost answer" ? null : answer
  }

  const url = yield* listen(async (request, response) => {
    const body = await text(request).catch(() => null)
    if (body === null) return
    const key = String(request.headers["idempotency-key"] ?? "none")
    const mishap = random.chance(bank.failingShare) ? random.pick(MISHAPS) : null
    if (mishap !== null && mishap !== "rate limit") bank.unanswered.add(JSON.parse(body).payout)
    const answer = await answerWith(mishap, () => handle(request.url!, key, body, mishap))
    log(`the bank: ${request.url} ${body}, key ${key.slice(0, 6)}: ${mishap ?? "answers"} ${answer?.status ?? ""}`)
    if (answer === null) response.destroy()
    else response.writeHead(answer.status).end(JSON.stringify(answer.body))
  })
  /** Takes an order at the counter, where no answer is lost. Returns whether it is paid. */
  const payByHand = async (order: Order) => (await pay("none", order, null)).status === 200
  return Object.assign(bank, { url, payByHand })
})

export type Bank = Effect.Success<ReturnType<typeof startBank>>
