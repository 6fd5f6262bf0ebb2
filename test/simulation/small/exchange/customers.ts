/* The requests for payouts: withdrawals, which customers may repeat, and the returns of unwanted deposits. */
import { Effect } from "effect"
import { Actions, EventStore } from "../../../../core/index.ts"
import type { Instance } from "../instance.ts"
import type { Scene } from "../scene.ts"
import { WAYS, Withdrawal, type WithdrawalOrder } from "./actions.ts"
import type { Request } from "./audit.ts"
import { Payout } from "./books.ts"

/** An emit has a transaction of its own, or joins one of the program. */
const TRANSACTIONS = ["alone", "alone", "alone", "committed", "committed", "rolled back"] as const

interface Form {
  readonly order: WithdrawalOrder
  readonly options: { readonly tenant: string; readonly key?: string }
}

export const makeCustomers = ({ randomFor, log, reach }: Scene) => {
  const random = randomFor("customers")
  const requests = new Map<string, Request>()
  const forms: Array<Form> = []

  const submit = async (instance: Instance, { order, options }: Form) => {
    const { payout: id, amount, way } = order
    const how = random.pick(TRANSACTIONS)
    const isRepeat = requests.has(id)
    const request = requests.get(id) ?? { amount, state: "rolled back" }
    // Its key may have been lost with the database.
    if (request.state === "by hand") return
    if (isRepeat) reach(`a repeat of a request that was ${request.state}`)
    if (request.state === "rolled back" && how !== "rolled back") request.state = "unanswered"
    requests.set(id, request)
    log(`${id} is requested from process ${instance.process.pid}: ${way}, ${how}`)
    const emit = Effect.gen(function* () {
      const [actions, { orm }] = [yield* Actions, yield* EventStore]
      if (how === "alone") return yield* actions.emit(Withdrawal, order, options)
      return yield* Effect.tryPromise(() =>
        orm.em.fork().transactional(async (em) => {
          if (!isRepeat) em.create(Payout, { id, amount, tenant: options.tenant, history: "requested" })
          const event = await Effect.runPromise(actions.emit(Withdrawal, order, { ...options, em }))
          return how === "committed" ? event : Promise.reject(new Error("the program rolls back"))
        }),
      )
    })
    if ((await instance.ask(Effect.as(emit, true))) && request.state === "unanswered") request.state = "accepted"
  }

  /** Asks one of these processes for a payout, and returns its id. A double click also reaches each of the others. */
  const withdraw = (instances: ReadonlyArray<Instance>, way = random.pick(WAYS)): string => {
    const order = { payout: `payout ${forms.length + 1}`, amount: random.between(1, 99), way }
    const tenant = random.pick(["north", "south"])
    // Each tenant counts by itself, so different requests have the same key.
    const key = `request ${forms.filter(({ options }) => options.tenant === tenant).length}`
    const form: Form = { order, options: { tenant, ...(random.chance(0.7) && { key }) } }
    forms.push(form)
    const clicks = [random.pick(instances), ...(form.options.key !== undefined && random.chance(0.4) ? instances : [])]
    if (new Set(clicks).size > 1) reach("one request in several processes")
    for (const instance of clicks) void submit(instance, form)
    return order.payout
  }

  return {
    /** What has been asked for, by the id of its payout. */
    requests,
    withdraw,
    withdrawSome: (instance: Instance) => {
      for (let left = random.pick([1, 1, 3]); left > 0; left--) withdraw([instance])
    },
    /** Sends some earlier requests again, whose events may have been removed since. */
    repeatSome: (instance: Instance) => {
      const keyed = forms.filter(({ options }) => options.key !== undefined)
      for (const form of random.shuffle(keyed).slice(0, 3)) void submit(instance, form)
    },
    /** Notes that a run wants to return a deposit. It may do so unless the operator has taken that payout over. */
    mayReturn: ({ payout, amount }: WithdrawalOrder): boolean => {
      if (!requests.has(payout)) requests.set(payout, { amount, state: "unanswered" })
      return requests.get(payout)!.state !== "by hand"
    },
  }
}

export type Customers = ReturnType<typeof makeCustomers>
