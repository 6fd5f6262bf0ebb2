import { Array as Arr, Effect } from "effect"
import {
  type Alert,
  deliveryId,
  digestBody,
  digestId,
  gateFieldsOf,
  type Match,
  matchBody,
  paymentIdOf,
  retractedBody,
  retractionId,
  type SinkEvent,
} from "../../model/sink-event.ts"
import type { OwnedNetwork } from "../ownership/owned-network.ts"
import type { Delivery, DeliveryItem } from "../../plugin/contract/sink.ts"
import type { StorageError } from "../../storage/error.ts"
import { generationOfRow, type Generations } from "../../storage/generation.ts"
import { keysOfAlert } from "../../storage/operations/alerts.ts"
import type { DeliveryRow, Original } from "../../storage/storage.ts"
import type { Firing } from "../../rules/gates/alert-state.ts"

/** What an envelope is made of: an undelivered row or a dead letter. */
export type Row = Pick<DeliveryRow, "seq" | "network" | "monitor" | "matchId" | "life" | "kind" | "payload" | "event"> &
  Partial<Pick<DeliveryRow, "digest" | "attempts" | "cursor" | "pk" | "revision">>

/** What a sink gets, the same in every attempt. */
export interface Envelope {
  readonly rows: ReadonlyArray<Row>
  readonly event: SinkEvent
  readonly id: string
  readonly body: string
  /**
   * The firing match whose alert this retraction opens again. This and the next fields are set when they are needed.
   */
  reopens?: Match | undefined
  hasEnded?: boolean
  originals?: ReadonlyArray<Original>
  items?: ReadonlyArray<DeliveryItem> | undefined
}

const matchOf = ({ matchId, monitor, network, payload, event }: Row): Match =>
  event === undefined ? (JSON.parse(payload) as Match) : { id: matchId, monitor, network, event }

/** The envelope for one row, or for the rows of a digest. */
export const envelopeOf = (rows: ReadonlyArray<Row>, generations: Generations): Envelope => {
  if (rows.length > 1) {
    return {
      rows,
      event: { type: "digest", matches: rows.map(matchOf) },
      id: digestId(rows),
      body: digestBody(rows.map(({ payload }) => payload)),
    }
  }
  const row = rows[0]!
  const { matchId: id, life, monitor, network, payload, event } = row
  if (row.kind === "retracted") {
    return {
      rows,
      event: { type: "retracted", match_id: id },
      id: retractionId(id, life, generationOfRow(row.seq, generations)),
      body: retractedBody(id),
    }
  }
  return {
    rows,
    // A literal is several times faster than a spread.
    event: event === undefined ? { type: "match", ...matchOf(row) } : { type: "match", id, monitor, network, event },
    id: deliveryId(id, life, "match"),
    body: matchBody(payload),
  }
}

/**
 * The life of each row's match, as the sink sees it. A retraction also ends the lives that a lost database may have
 * begun.
 */
export const livesOf = ({ rows }: Envelope, generations: Generations): Delivery["lives"] =>
  rows.map(({ kind, life, cursor, seq }) =>
    kind === "match" ? { life, cursor } : { life: Math.max(life, generationOfRow(seq, generations)) },
  )

/** The alert that a row's match belongs to. The retraction of a firing match knows it only if it has an `incident`. */
export const alertOf = ({ event, payload }: Row): Alert | undefined =>
  event === undefined ? gateFieldsOf(payload).alert : undefined

/**
 * The alert that a row fires or resolves. A reminder has none: like a plain match it has its own receipt, and leaves
 * that of its alert alone.
 */
export const changedAlertOf = (row: Row): Alert | undefined => {
  const alert = alertOf(row)
  return alert?.reminder === undefined ? alert : undefined
}

/** The key of the incident that a row's match belongs to, if its gate names one. A resolution belongs to none. */
export const incidentOf = ({ event, payload }: Row): string | undefined => {
  if (event !== undefined || !payload.includes('"incident":')) return undefined
  const { alert, incident } = gateFieldsOf(payload)
  return alert?.status === "firing" ? alert.incident : incident
}

/** Whether a row must come after the earlier deliveries of its alert. */
export const followsFiring = (row: Row): boolean =>
  isResolving(row) ||
  (row.event === undefined && row.payload.includes('"reminder":') && alertOf(row)?.reminder !== undefined)

/** Whether a row's match resolves an alert. */
export const isResolving = (row: Row): boolean =>
  row.event === undefined && row.payload.includes('"status":"resolved"') && alertOf(row)?.status === "resolved"

/** Whether an envelope has a match that reports a payment. */
export const reportsPayment = ({ event }: Envelope): boolean =>
  event.type === "digest" ? event.matches.some((match) => "payment_id" in match) : "payment_id" in event

/** The id of the payment whose match an envelope retracts, if it does. */
export const retractedPaymentOf = ({ event, rows }: Envelope): string | undefined =>
  event.type === "retracted" ? paymentIdOf(rows[0]!.payload) : undefined

/** Whether the row retracts a match that resolved an alert. */
export const mayReopen = (row: Row): boolean => row.kind === "retracted" && isResolving(row)

/** Whether the row's match fires an alert, or reminds of it. */
export const isFiring = (row: Row): boolean => row.kind === "match" && alertOf(row)?.status === "firing"

/** Alerts per read, which keeps it to a few ms. */
const PAGE = 256

/** The alerts that fire now for these keys of monitors, by id. */
export const readFirings = Effect.fnUntraced(function* (
  { network, storage, parseAddress }: OwnedNetwork["Service"],
  keys: ReadonlyArray<{ readonly monitor: string; readonly key: string }>,
): Effect.fn.Return<ReadonlyMap<string, Firing>, StorageError> {
  const firings = new Map<string, Firing>()
  const series = keys.length === 0 ? [] : yield* storage.alertSeries(network)
  for (const page of Arr.chunksOf(keys, PAGE)) {
    const wanted = page.flatMap(({ monitor, key }) => keysOfAlert(series, monitor, key, parseAddress))
    for (const { firing } of yield* storage.keyStates(network, wanted)) {
      if (firing !== null) firings.set(firing.alert.id, firing)
    }
  }
  return firings
})

const alertKeyOf = ({ rows: [row] }: Envelope) => ({ monitor: row!.monitor, key: alertOf(row!)!.key })

/**
 * Sets `reopens`: the firing match of the alert that is open again because its resolving match is retracted. There is none
 * if the firing match was retracted too, or if the alert has resolved again since.
 *
 * An alert with the same id may have fired anew. A sink learns that from its own delivery, or not at all: that may be
 * silenced or cancelled, and nothing would then close what the retraction opened.
 */
export const readReopened = Effect.fnUntraced(function* (
  owned: OwnedNetwork["Service"],
  sink: string,
  envelopes: ReadonlyArray<Envelope>,
): Effect.fn.Return<void, StorageError> {
  const { network, sinkHandle } = owned
  const firings = yield* readFirings(owned, envelopes.map(alertKeyOf))
  // Other sinks can get the resolution of an alert that they missed.
  const isDestination = sinkHandle(sink).runtime?.isDestination === true
  for (const envelope of envelopes) {
    const row = envelope.rows[0]!
    const { id, escalation } = alertOf(row)!
    const firing = firings.get(id)
    // A sink may have got only an escalation, which is retracted too.
    const mayHaveMissed = !isDestination && escalation === firing?.alert.escalation
    const reopens = firing?.isReopened === true && (mayHaveMissed || firing.sinks.includes(sink))
    envelope.reopens = reopens
      ? { id, monitor: row.monitor, network, event: firing.event, alert: firing.alert }
      : undefined
  }
})

/** Sets `hasEnded` for the replay of a firing match, which its resolution may have overtaken. */
export const readEnded = Effect.fnUntraced(function* (
  owned: OwnedNetwork["Service"],
  envelope: Envelope,
): Effect.fn.Return<void, StorageError> {
  const firings = yield* readFirings(owned, [alertKeyOf(envelope)])
  envelope.hasEnded = !firings.has(alertOf(envelope.rows[0]!)!.id)
  envelope.items = undefined
})
