import { Effect } from "effect"
import { respond, startReceiver } from "../../support/receiver.ts"
import { RECIPIENT, SENDER, startNode } from "../chain.ts"
import { startReceivers } from "../receivers.ts"
import { mistakes, resources } from "./resources.ts"

/** What the nodes and the web service answer. */
export interface Answers {
  readonly state: ReadonlyArray<number>
  readonly stuck: ReadonlyArray<number>
  /** The amount of each order on the second page, by its id. */
  readonly orders: Readonly<Record<string, number>>
  readonly price: number
}

/** The first page never changes. Its numbers are text here, because parsing and printing would change their digits. */
const FIRST_PAGE = `{ "next": "/orders?page=2", "results": [
  { "id": 1.50, "amount": 123456789012345678901234567890, "rate": 0.1000, "note": 1234.567890123456789012,
    "signatures": [{ "weight": 1.0, "owner": "${SENDER}" }, { "owner": "${RECIPIENT}", "weight": 2e0 }] },
  { "id": 12345678901234567890, "amount": "0x10", "rate": "1e-7", "note": { "b": 1e3, "a": [0.10, null] } },
  { "id": "misfit", "amount": 1.50, "rate": "none", "note": 1e21, "signatures": "none" }
] }`

/** The nodes, the web service and the receivers of the resources in this folder. */
export const startServices = Effect.fnUntraced(function* (first: Answers) {
  const state = yield* startNode(first.state)
  const stuck = yield* startNode(first.stuck)
  const web = yield* startReceiver()
  const receivers = yield* startReceivers([...resources.sinks, ...mistakes.sinks])
  const setWeb = ({ orders, price }: Pick<Answers, "orders" | "price">) => {
    const pages: Record<string, string> = {
      "/orders": FIRST_PAGE,
      "/orders?page=2": JSON.stringify({ results: Object.entries(orders).map(([id, amount]) => ({ id, amount })) }),
      "/price": `{ "coin": { "usd": ${price} }, "supply": 1234.567890123456789012 }`,
    }
    web.always(({ path }) => respond(200, { headers: { "content-type": "application/json" }, body: pages[path]! }))
  }
  setWeb(first)
  const urls = {
    STATE_NODE: state.url,
    STUCK_NODE: stuck.url,
    ORDERS: `${web.origin}/orders`,
    PRICE: `${web.origin}/price`,
  }
  return { ...receivers, state, stuck, setWeb, secrets: { ...receivers.secrets, ...urls } }
})

export type Services = Effect.Success<ReturnType<typeof startServices>>
