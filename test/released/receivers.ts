import { Effect } from "effect"
import { startReceiver } from "../support/receiver.ts"
import { waitFor } from "../support/wait.ts"
import { blockHash } from "./chain.ts"

export const PATIENCE_MS = 30_000

/** What each sink's receiver accepted, in order, as the delivery id, a space and the body. */
export type Deliveries = Readonly<Record<string, ReadonlyArray<string>>>

export const bodyOf = (delivery: string) => JSON.parse(delivery.slice(delivery.indexOf(" ")))

/** One server that receives for all these webhook sinks, each at the path of its id. */
export const startReceivers = Effect.fnUntraced(function* (sinks: ReadonlyArray<{ readonly id: string }>) {
  const receiver = yield* startReceiver()
  let taken = 0
  const newDeliveries = (): Deliveries => {
    const deliveries: Record<string, Array<string>> = {}
    for (const { path, headers, body, answer } of receiver.requests.slice(taken)) {
      if (answer.kind !== "respond" || answer.status !== 200) continue
      const list = (deliveries[path.slice(1)] ??= [])
      list.push(`${headers["webhook-id"]} ${body}`)
    }
    return deliveries
  }
  return {
    receiver,
    /** The URL of each sink, by the name of its secret. */
    secrets: Object.fromEntries(sinks.map(({ id }) => [id, `${receiver.origin}/${id}`])),
    /** Waits until each sink was sent a match of the block with this label. */
    untilSent: (sinks: ReadonlyArray<string>, label: number) => {
      const hash = blockHash(label)
      const wasSent = (sink: string) =>
        receiver.requests.some(({ path, body }) => path === `/${sink}` && body.includes(hash))
      const unsent = Effect.sync(() => sinks.filter((sink) => !wasSent(sink)))
      return Effect.asVoid(waitFor(`no sink lacks block ${label}`, unsent, ({ length }) => length === 0, PATIENCE_MS))
    },
    /** What was accepted since the last call of `takeDeliveries`. */
    newDeliveries,
    takeDeliveries: (): Deliveries => {
      const deliveries = newDeliveries()
      taken = receiver.requests.length
      return deliveries
    },
  }
})
