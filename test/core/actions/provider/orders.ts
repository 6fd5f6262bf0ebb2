import { Effect, Result, Schema } from "effect"
import { Action, type ActionContext, type Operations } from "../../../../core/actions/define/action.ts"
import { EventType } from "../../../../core/actions/define/event-type.ts"
import type { Choices } from "../../../support/seed.ts"
import { AT_ONCE } from "../contract/fixtures.ts"
import { Credit } from "../program.ts"
import { type Declined, type Fate, FATES, type Ledger, type ProviderName, withTimeout } from "./ledger.ts"

export interface Step {
  readonly provider: ProviderName
  /** The steps of one payment are fallbacks for each other. */
  readonly payment: number
  readonly fates: ReadonlyArray<Fate>
  /** How often the action itself retries the call. */
  readonly retries: number
}

/** A random action, and what happens to it. */
export interface Order {
  readonly id: string
  /** Only release 2 has the action `added`. */
  readonly action: "keyed" | "once" | "added"
  /** The release that emits it. Release 1 cannot read the payloads of release 2. */
  readonly release: number
  readonly steps: ReadonlyArray<Step>
  readonly concurrent: boolean
  readonly handlesLastFailure: boolean
  /** What happens to the first runs that get past their calls. */
  readonly reruns: Array<"conflict" | "failure">
}

/** The id of an existing credit. Creating it again is a write conflict. */
export const TAKEN = "taken"

export const eventFor = (action: string, release: number) =>
  EventType.make({ name: action, version: release, schema: Schema.String })

export const randomOrder = (id: string, release: number, { between, chance }: Choices): Order => {
  const pick = <const A>(all: ReadonlyArray<A>): A => all[between(0, all.length - 1)]!
  const some = <A>(least: number, most: number, make: () => A) => Array.from({ length: between(least, most) }, make)
  const action = pick<Order["action"]>(["keyed", "keyed", "keyed", "once", release === 2 ? "added" : "keyed"])
  const concurrent = chance(0.15)
  let payment = 0
  const steps = some(1, 4, (): Step => {
    const provider = chance(0.15) ? "lookup" : action === "once" ? "wire" : pick(["card", "card", "bank", "bank"])
    if (concurrent || chance(0.3)) payment++
    // Only a real timer ends the replay of a lookup that timed out.
    const fates = some(0, 3, () =>
      pick<Fate>(provider === "lookup" ? ["succeed", "refuse", "lose answer"] : ["refuse", ...FATES]),
    )
    return { provider, payment, fates, retries: !concurrent && chance(0.25) ? 1 : 0 }
  })
  const handlesLastFailure = chance(0.6)
  return {
    id,
    action,
    release,
    steps,
    concurrent,
    handlesLastFailure,
    reruns: some(0, 2, () => pick(["conflict", "failure"])),
  }
}

/** Falls back after any failure, and stores the receipts. Earlier outcomes are arguments of later calls. */
const fulfil = Effect.fnUntraced(function* (order: Order, { calls, em }: ActionContext) {
  const receipts = new Map<number, number>()
  let memo = ""
  const perform = Effect.fnUntraced(function* ({ provider, payment, retries }: Step, step: number) {
    if (receipts.has(payment)) return
    const call = calls[provider]!({ order: order.id, step, memo }) as Effect.Effect<
      number,
      Declined | { _tag?: "other" }
    >
    const result = yield* call.pipe(Effect.retry({ times: retries }), withTimeout, Effect.result)
    if (Result.isSuccess(result) && provider !== "lookup") receipts.set(payment, result.success)
    if (Result.isFailure(result) && step === order.steps.length - 1 && !order.handlesLastFailure)
      yield* Effect.fail(result.failure)
    if (order.concurrent) return
    memo += yield* Effect.fromResult(result).pipe(
      Effect.catchTag("Declined", ({ limit }) => Effect.succeed(limit + 1n)),
      Effect.orElseSucceed(() => "failed"),
    )
  })
  yield* Effect.forEach(order.steps, perform, { concurrency: order.concurrent ? "unbounded" : 1 })
  const rerun = order.reruns.shift()
  if (rerun === "failure") yield* Effect.fail(new Error("the run failed after its calls"))
  em.create(Credit, { id: rerun === "conflict" ? TAKEN : order.id, amount: [...receipts.values()].toSorted().join() })
})

export const actionsOf = (
  release: number,
  orders: ReadonlyMap<string, Order>,
  { wire, ...keyed }: ReturnType<Ledger["operations"]>,
) => {
  const action = (name: Order["action"], calls: Operations) =>
    Action.make({
      name,
      on: eventFor(name, release),
      calls,
      retry: { ...AT_ONCE, maxAttempts: 100 },
      run: (context) => fulfil(orders.get(context.event.payload)!, context),
    })
  return [
    action("keyed", keyed),
    action("once", { wire, lookup: keyed.lookup }),
    ...(release === 2 ? [action("added", keyed)] : []),
  ]
}
