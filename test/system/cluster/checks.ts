import { consumerFaults } from "../../support/consumer-faults.ts"
import { deliveriesAt, type Delivery, firstOf, type Place } from "../../support/consumer.ts"
import type { Received } from "../../support/receiver.ts"
import { type Deployment, SENDER } from "./deployment.ts"
import type { History } from "./rounds.ts"

/** Matches that first arrived while a later one was held. */
const orderFaults = (deliveries: ReadonlyArray<Delivery>): ReadonlyArray<string> => {
  const held = new Map<string, Place>()
  return firstOf(deliveries).flatMap((delivery) => {
    held.delete(delivery.id)
    if (delivery.kind === "retracted") return []
    const { block, index } = delivery.place
    const last = [...held.values()].at(-1)
    held.set(delivery.id, delivery.place)
    const isLate = last !== undefined && (last.block - block || last.index - index) > 0
    return isLate ? [`out of order: ${block}/${index} came after ${last.block}/${last.index}`] : []
  })
}

/**
 * A server that is frozen after it has begun a request completes it when it wakes, and no lease can prevent that. So the
 * first request after a thaw is left out if the next owner has already sent or retracted it.
 */
const withoutFrozen = (requests: ReadonlyArray<Received>, thaws: History["thaws"]) => {
  const begun = new Set(
    thaws.map(({ server, order }) =>
      requests.find((request) => request.order >= order && request.headers[SENDER] === server),
    ),
  )
  const seen = new Set<string>()
  return requests.filter((request) => {
    const id = request.headers["webhook-id"]!
    const isOvertaken = seen.has(id) || seen.has(`${id}-r`)
    seen.add(id)
    return !(isOvertaken && begun.has(request))
  })
}

/** Where the deliveries of a network differ from the chain, in content or order. */
export const deliveryFaults = ({ chain, receiver }: Deployment, network: string, thaws: History["thaws"] = []) => {
  const path = `/${network}`
  const requests = withoutFrozen(
    receiver.requests.filter((request) => request.path === path),
    thaws,
  )
  const canonical = chain.canonicalLogs(1).map(({ block, hash, index }) => ({ monitor: network, block, hash, index }))
  return [
    ...consumerFaults(requests, path, { canonical, areOnOneFork: chain.areOnOneFork.bind(chain) }),
    ...orderFaults(deliveriesAt(requests, path)),
  ].map((fault) => `${network}: ${fault}`)
}
