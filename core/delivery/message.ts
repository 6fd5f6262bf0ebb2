import { Effect } from "effect"
import { normalValue } from "../model/lists.ts"
import {
  deliveryId,
  digestBody,
  digestId,
  type Match,
  matchBody,
  retractedBody,
  retractionId,
  type SinkEvent,
} from "../model/sink-event.ts"
import type { RetryingStorage } from "../ownership/until-stored.ts"
import type { StorageError } from "../storage/error.ts"
import { generationOfRow } from "../storage/generation.ts"
import type { DeliveryRow } from "../storage/storage.ts"

/** What a message is made of: an undelivered row or a dead letter. */
export type Row = Pick<DeliveryRow, "seq" | "network" | "monitor" | "matchId" | "life" | "kind" | "payload" | "event">

/** What a sink gets, the same in every attempt. */
export interface Message {
  readonly event: SinkEvent
  readonly id: string
  readonly body: string
  readonly reopens?: Match | undefined
}

const matchOf = ({ matchId, monitor, network, payload, event }: Row): Match =>
  event === undefined ? (JSON.parse(payload) as Match) : { id: matchId, monitor, network, event }

/** The message for one row, or for the rows of a digest. */
export const messageOf = (rows: ReadonlyArray<Row>): Message => {
  if (rows.length > 1) {
    return {
      event: { type: "digest", matches: rows.map(matchOf) },
      id: digestId(rows),
      body: digestBody(rows.map(({ payload }) => payload)),
    }
  }
  const row = rows[0]!
  const { matchId: id, life, monitor, network, payload, event } = row
  if (row.kind === "retracted") {
    return {
      event: { type: "retracted", match_id: id },
      id: retractionId(id, life, generationOfRow(row.seq)),
      body: retractedBody(id),
    }
  }
  return {
    // A literal is several times faster than a spread.
    event: event === undefined ? { type: "match", ...matchOf(row) } : { type: "match", id, monitor, network, event },
    id: deliveryId(id, life, "match"),
    body: matchBody(payload),
  }
}

/** Whether the row retracts a match that resolved an alert. */
export const mayReopen = ({ kind, payload }: Row): boolean => kind === "retracted" && payload !== ""

/**
 * The firing match of the alert that is open again because its resolving match is retracted. There is none if the firing match was
 * retracted too, or if the alert has resolved again since.
 */
export const reopenedBy = Effect.fnUntraced(function* (
  storage: RetryingStorage,
  { network, monitor, payload }: Row,
): Effect.fn.Return<Match | undefined, StorageError> {
  const { alert } = JSON.parse(payload) as Match
  if (alert?.status !== "resolved") return undefined
  const series = (yield* storage.alertSeries(network)).filter((one) => one.monitor === monitor)
  // An alert shows an address with its checksum, which the stored key does not have.
  const keys = [...new Set([alert.key, normalValue(alert.key)])]
  const states = yield* storage.keyStates(
    network,
    series.flatMap(({ id }) => keys.map((key) => ({ series: id, key }))),
  )
  const firing = states.find((state) => state.firing?.alert.id === alert.id)?.firing
  return firing ? { id: alert.id, monitor, network, event: firing.event, alert: firing.alert } : undefined
})
