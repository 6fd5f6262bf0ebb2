import { Effect } from "effect"
import { type Received, startReceiver } from "../support/receiver.ts"
import { waitFor } from "../support/wait.ts"
import { blockHash } from "./chain.ts"

export const PATIENCE_MS = 90_000

/** What each sink's receiver accepted, in order, as the delivery id, a space and the body. */
export type Deliveries = Readonly<Record<string, ReadonlyArray<string>>>

export const bodyOf = (delivery: string) => JSON.parse(delivery.slice(delivery.indexOf(" ")))

const isAccepted = ({ answer }: Received): boolean => answer.kind === "respond" && answer.status === 200

/** One server that receives for all these webhook sinks, each at the path of its id. */
export const startReceivers = Effect.fnUntraced(function* (sinks: ReadonlyArray<{ readonly id: string }>) {
  const receiver = yield* startReceiver()
  let taken = 0
  const newDeliveries = (): Deliveries => {
    const deliveries: Record<string, Array<string>> = {}
    for (const { path, headers, body } of receiver.requests.slice(taken).filter(isAccepted)) {
      const list = (deliveries[path.slice(1)] ??= [])
      list.push(`${headers["webhook-id"]} ${body}`)
    }
    return deliveries
  }
  /** Waits until nothing lacks. A step may take long on a busy machine, so only a stall ends the wait. */
  const untilNoneLacks = Effect.fnUntraced(function* (what: string, lacking: () => ReadonlyArray<unknown>) {
    while (lacking().length > 0) {
      const seen = receiver.requests.length
      const isMoving = () => receiver.requests.slice(seen).some(isAccepted)
      const ends = ({ length }: ReadonlyArray<unknown>) => length === 0 || isMoving()
      yield* waitFor(`${what}, or any delivery comes`, Effect.sync(lacking), ends, PATIENCE_MS)
    }
  })
  return {
    receiver,
    untilNoneLacks,
    /** The URL of each sink, by the name of its secret. */
    secrets: Object.fromEntries(sinks.map(({ id }) => [id, `${receiver.origin}/${id}`])),
    /** Waits until each sink was sent a match of the block with this label. */
    untilSent: (sinks: ReadonlyArray<string>, label: number) => {
      const hash = blockHash(label)
      const wasSent = (sink: string) =>
        receiver.requests.some(({ path, body }) => path === `/${sink}` && body.includes(hash))
      return untilNoneLacks(`no sink lacks block ${label}`, () => sinks.filter((sink) => !wasSent(sink)))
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
