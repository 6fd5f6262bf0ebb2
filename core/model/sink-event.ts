import { hash } from "node:crypto"
import { Struct } from "effect"
import type { Cursor } from "./cursor.ts"
import type { JsonObject } from "./fields.ts"

/** Says that a match of an `edge` or `absence` gate begins or ends an alert, or is a reminder of it. */
export interface Alert {
  readonly status: "firing" | "resolved"
  /** The value of the gate's `by`; empty without one. Text of over 127 characters is replaced by its hash. */
  readonly key: string
  /** When the predicate began to hold, or the absence began, in seconds since 1970. */
  readonly since: number
  /** The id of the firing match. */
  readonly id: string
  /**
   * The number of the reminder, from 1, if the match says that the alert still fires. A reminder's retraction does not
   * end the alert. A silenced destination gets no reminders, and a backfill sends none.
   */
  readonly reminder?: number
  /** Set if the match is a reminder with a new event, for which the gate's `repeatWhen` holds. */
  readonly update?: true
  /**
   * Set to `critical` from the first hit for which the gate's `criticalWhen` holds. Until then the alert has its
   * monitor's severity.
   */
  readonly severity?: "critical"
  /** The id of the update that made the alert critical after it had fired. That match and all later ones have it. */
  readonly escalation?: string
  /** For a gate with `incident`: the key of the incident that this critical match belongs to at a pager. Its end does not close that. */
  readonly incident?: string
  /**
   * Why the alert was resolved, if a change of the monitor, its list or its members, or the end of a backfill did that.
   * The match then repeats the event that fired the alert, or that made it critical.
   */
  readonly reason?: "monitor_edited" | "monitor_disabled" | "monitor_deleted" | "key_removed" | "backfill_ended"
}

/** A monitor's hit that passed its gate. `id` is the same whenever the same event is matched again. */
export interface Match<Event = JsonObject> {
  readonly id: string
  readonly monitor: string
  readonly network: string
  readonly event: Event
  /** The id of the payment that the match reports, if its source declares one. Other matches may report it too. */
  readonly payment_id?: string
  readonly alert?: Alert
  /** For a `sum` gate: the total as a decimal string, and the number of hits in it. */
  readonly sum?: string
  readonly count?: number
  /** For `max_once` and `sum` gates with `incident`: the key of the match's incident at a pager, as in an alert. */
  readonly incident?: string
}

/** What a sink receives: a match, the retraction of a match, or a digest of several matches. */
export type SinkEvent<Event = JsonObject> =
  | ({ readonly type: "match" } & Match<Event>)
  | { readonly type: "retracted"; readonly match_id: string }
  | { readonly type: "digest"; readonly matches: ReadonlyArray<Match<Event>> }

/**
 * Sent after a restore to sinks with `resets`. It tells the receiver to undo the network's matches after the cursor. Those
 * that still hold are then sent again. Another reset follows if a reorg or rewind later goes back before that cursor.
 *
 * The matches in the digest of a `threshold` gate must be undone together, so give each the cursor of the last one, as the
 * webhook's context header does. A webhook's `body_template` renders resets too.
 */
export interface ResetEvent {
  readonly type: "reset"
  readonly network: string
  readonly after: Cursor
}

/** Whether this is the update that made a firing alert critical. */
export const isEscalation = ({ id, alert }: { readonly id: string; readonly alert?: Alert | undefined }): boolean =>
  alert?.escalation === id

/** Moves an alert's `severity` to the end. It then ends the payload, and is found without parsing. */
const inStoredOrder = (alert: Alert | undefined) =>
  alert?.severity === undefined ? alert : { ...Struct.omit(alert, ["severity"]), severity: alert.severity }

/** The stored form of a match: its JSON, byte for byte what every attempt sends. */
export const encodePayload = ({
  id,
  monitor,
  network,
  payment_id,
  event,
  alert,
  sum,
  count,
  incident,
}: Match): string =>
  JSON.stringify({ id, monitor, network, payment_id, event, alert: inStoredOrder(alert), sum, count, incident })

/** The key follows the network, so it is found without parsing the event, which may have a field of that name too. */
const PAYMENT_ID = /^\{"id":"[^"]*","monitor":"[^"]*","network":"[^"]*","payment_id":("(?:[^"\\]|\\.)*")/

/** The id of the payment that a stored match reports, if any. Most other payloads are not parsed. */
export const paymentIdOf = (payload: string): string | undefined => {
  const quoted = PAYMENT_ID.exec(payload)?.[1]
  return quoted === undefined ? undefined : JSON.parse(quoted)
}

/** What a gate added to a stored match. Most payloads have none of it, and are not parsed. */
export const gateFieldsOf = (payload: string): Pick<Match, "alert" | "sum" | "count" | "incident"> =>
  /\},"(alert|sum|incident)":/.test(payload)
    ? Struct.pick(JSON.parse(payload) as Match, ["alert", "sum", "count", "incident"])
    : {}

/** Whether the gate made a stored match critical, whatever the severity of its monitor. */
export const isCriticalIn = (payload: string): boolean =>
  payload.endsWith('"severity":"critical"}}') && gateFieldsOf(payload).alert !== undefined

/** The wire body of a match, from its stored payload. */
export const matchBody = (payload: string): string => `{"type":"match",${payload.slice(1)}`

/** The wire body of a retraction. */
export const retractedBody = (matchId: string): string => JSON.stringify({ type: "retracted", match_id: matchId })

/** The wire body of a digest, from the stored payloads of its members. */
export const digestBody = (payloads: ReadonlyArray<string>): string =>
  `{"type":"digest","matches":[${payloads.join(",")}]}`

/** Identifies a delivery for its receiver: stable over attempts, different for each life of a match. */
export const deliveryId = (matchId: string, life: number, kind: "match" | "retracted"): string =>
  `${matchId}${life === 1 ? "" : `-${life}`}${kind === "retracted" ? "-r" : ""}`

/** The delivery id of a retraction. A life from before a restore may already have been retracted under its usual id. */
export const retractionId = (matchId: string, life: number, generation: number): string =>
  life > generation ? deliveryId(matchId, life, "retracted") : `${deliveryId(matchId, life, "match")}-${generation}-r`

export const resetId = ({ network, after }: ResetEvent, generation: number): string =>
  hash("sha256", `reset ${network} ${generation} ${after.primary} ${after.secondary}`, "hex")

/** The delivery id of a digest. It depends only on the members and their lives. */
export const digestId = (members: ReadonlyArray<{ readonly matchId: string; readonly life: number }>): string =>
  hash("sha256", members.map(({ matchId, life }) => deliveryId(matchId, life, "match")).join(" "), "hex")
