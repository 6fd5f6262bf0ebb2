import type { Delivery, Match, ResetEvent, SinkEvent, Waiting } from "../../../core/plugin/index.ts"

export interface BrokerMessage {
  /** The delivery id. A match that becomes canonical again has a new one, so no deduplication drops it. */
  readonly id: string
  /** The canonical JSON. */
  readonly body: string
  readonly type: (SinkEvent | ResetEvent)["type"]
  /** The message's network. All messages of a network must go to one partition or queue. */
  readonly network: string
}

export const messageOf = (event: SinkEvent | ResetEvent, { id, body, network = "" }: Delivery): BrokerMessage => ({
  id,
  body,
  type: event.type,
  network: "network" in event ? event.network : network,
})

const matchesOf = (event: SinkEvent): ReadonlyArray<Match> =>
  event.type === "match" ? [event] : event.type === "digest" ? event.matches : []

/**
 * The start of a backlog that may be in flight together. A broker can refuse one message and store the next, which then
 * overtakes it. So a batch has only messages whose order does not change what a consumer holds in the end: no matches
 * together with retractions, and no two changes of one alert. The next batch waits until all of this one is stored.
 */
export const batchOf = (backlog: ReadonlyArray<Waiting>, limit: number): ReadonlyArray<BrokerMessage> => {
  const retracts = backlog[0]!.event.type === "retracted"
  const alerts = new Set<string>()
  const batch: Array<BrokerMessage> = []
  for (const { event, delivery } of backlog) {
    if (batch.length === limit || (event.type === "retracted") !== retracts) break
    const changed = matchesOf(event).flatMap(({ monitor, alert }) => (alert ? `${monitor} ${alert.key}` : []))
    if (changed.some((alert) => alerts.has(alert))) break
    for (const alert of changed) alerts.add(alert)
    batch.push(messageOf(event, delivery))
  }
  return batch
}
