/*
 * The silenced deliveries that must be looked at again when their silence ends: those of critical matches, and of the
 * matches that fire or update an alert. No index of `deliveries` finds them, so each has a note in `receipts`, which is
 * stored with its match. Like a receipt, a note is backed up, and goes with its sink or network.
 *
 * The end of a silence removes a note, unless a newer match of its alert takes its place. Then the note stays and names
 * that match, because a reorg may retract it.
 */
import { Struct } from "effect"
import { isFollowUp } from "../../model/acknowledgement.ts"
import type { Cursor } from "../../model/cursor.ts"
import { gateFieldsOf, type Match } from "../../model/sink-event.ts"
import type { NewMatch, OpenedMatch } from "../../rules/gates/emission.ts"
import { columnsOf, computed, cursorIn, rowOf } from "../columns.ts"
import { ReceiptEntity } from "../entities/alerts.ts"
import { MatchEntity } from "../entities/rows.ts"
import { type Database, type Queries, type Read, run } from "../queries.ts"
import { insertedRows, MATCH_OF, sql } from "../sql.ts"

/** A new delivery with the outcome `silenced`. */
export interface SilencedDelivery extends Required<OpenedMatch> {
  readonly seq: number
  readonly sink: string
  readonly cursor: Cursor
  /** The key of its emission in a gate that makes no alerts. */
  readonly gateKey: string | undefined
}

/** What decides whether a silence still holds a match back from a sink. */
export interface Hold {
  readonly sink: string
  readonly monitor: string
  /** The key of the match in its monitor's gate. An alert has it in the form that it shows. */
  readonly key: string | null
  readonly isCritical: boolean
}

/** Where the note of a silenced delivery is stored. */
export interface HeldPlace {
  /** The delivery's `seq`. The next two fields are also those of the delivery. */
  readonly seq: number
  readonly keptAt: number
  readonly pk: number
}

/** A match that a silence has kept from one sink, and that is still stored. */
export interface HeldMatch
  extends Hold, HeldPlace, Pick<NewMatch, "id" | "revision" | "cursor" | "time">, Pick<Match, "alert" | "incident"> {
  /** The id of its alert, or else its own. */
  readonly subject: string
  /** Whether it tells of a change of a watch's control or code. It is stored, because the monitor may go before the note. */
  readonly isOfControl: boolean
  /** The match's payload. It is empty unless the match has an `alert` or an `incident`, or `isOfControl`. */
  readonly payload: string
  readonly isRetracted: boolean
  readonly isAcknowledged: boolean
  /** The row of the newer match that took its place when a silence ended, if one did. */
  readonly successor: number | null
}

export interface HeldMatchOperations {
  /** A page of a sink's held matches, ordered by `subject` and then by `seq`. With `subject`, only those that have it. */
  readonly heldMatches: (
    network: string,
    sink: string,
    page: {
      readonly subject?: string | undefined
      readonly after: Pick<HeldMatch, "subject" | "seq"> | undefined
      readonly limit: number
    },
  ) => Read<ReadonlyArray<HeldMatch>>
}

/**
 * The `status` of a note. Its `life` is the delivery's `seq`. Its `value` says whether the match is critical, and then names
 * its successor if it has one, as in `true 4711`. For a change of control or code, it is `OF_CONTROL` instead.
 */
export const HELD = "held"

/** The `value` of the note of a critical match that tells of a change of control or code. It has no alert, and so no successor. */
const OF_CONTROL = "control"

/** Starts the key of a note. No id of a match and no key of an incident starts with it. */
const PREFIX = "held-"

/** Sorts after the id of every match. */
const LAST_SUBJECT = "z"

const d = columnsOf(ReceiptEntity, "d")
const m = columnsOf(MatchEntity, "m")

const HELD_MATCH = rowOf({
  ...Struct.pick(d, ["sink", "seq"]),
  ...Struct.pick(m, ["pk", "id", "monitor", "revision"]),
  subject: d.receiptKey.map((key) => key.slice(PREFIX.length)),
  key: d.alertKey,
  keptAt: d.primaryPos,
  value: d.value,
  cursor: cursorIn(m),
  time: m.eventTime,
  isRetracted: m.ended.map(Boolean),
  isAcknowledged: m.acknowledgement.map((json) => json !== null),
  payload: computed<string>(
    `CASE WHEN d.value = '${OF_CONTROL}' OR m.payload LIKE '%},"alert":%' OR m.payload LIKE '%"incident":%' THEN m.payload ELSE '' END`,
  ),
}).map(({ value, ...row }): HeldMatch => {
  const [isCritical, successor] = value!.split(" ")
  return {
    ...row,
    ...Struct.pick(gateFieldsOf(row.payload), ["alert", "incident"]),
    isCritical: isCritical !== "false",
    isOfControl: value === OF_CONTROL,
    successor: successor === undefined ? null : Number(successor),
  }
})

export const heldSql = {
  heldMatches: sql`SELECT ${HELD_MATCH} FROM receipts d ${MATCH_OF}
    WHERE d.network = $1 AND d.sink = $2 AND (d.receipt_key, d.life) > ($3, $4) AND d.receipt_key <= $5
    ORDER BY d.receipt_key, d.life LIMIT $6`,
  noteHeld: sql`INSERT INTO receipts
    (network, sink, receipt_key, life, status, alert_key, value, monitor, primary_pos, match_pk, seq)
    ${insertedRows("text", "text", "bigint", "text", "text", "text", "text", "bigint", "bigint", "bigint")}`,
}

export type HeldNote = Hold & HeldPlace & Pick<HeldMatch, "subject" | "successor" | "isOfControl">

export function* insertNotes(network: string, notes: ReadonlyArray<HeldNote>): Queries<void> {
  if (notes.length === 0) return
  const rows = notes.map(({ sink, subject, seq, key, isCritical, isOfControl, successor, monitor, keptAt, pk }) => {
    const value = successor === null ? `${isCritical}` : `${isCritical} ${successor}`
    return [sink, `${PREFIX}${subject}`, seq, HELD, key, isOfControl ? OF_CONTROL : value, monitor, keptAt, pk, seq]
  })
  yield* run(heldSql.noteHeld, network, ...rows[0]!.map((_, i) => rows.map((row) => row[i]!)))
}

/** What a commit is told about its monitors, to note their silenced deliveries. */
export interface HoldTerms {
  /** @internal Whether all matches of a monitor are critical. Their silenced deliveries are then noted as held. */
  readonly isCritical?: (monitor: string) => boolean
  /** @internal Whether the matches of a monitor tell that the control or code of a watched address has changed. */
  readonly revealsControl?: ((monitor: string) => boolean) | undefined
}

/** Notes those of a commit's silenced deliveries that matter when their silence ends, and returns what holds them. */
export function* noteHeld(
  network: string,
  silenced: ReadonlyArray<SilencedDelivery>,
  { isCritical, revealsControl }: HoldTerms,
): Queries<ReadonlyArray<Hold>> {
  const notes = silenced.flatMap(({ sink, seq, pk, cursor, match: { id, monitor, payload }, gateKey }) => {
    const { alert } = gateFieldsOf(payload)
    const hold: Hold = {
      sink,
      monitor,
      key: alert?.key ?? gateKey ?? null,
      isCritical: alert?.severity === "critical" || isCritical?.(monitor) === true,
    }
    const matters = alert === undefined ? hold.isCritical : !isFollowUp(alert)
    if (!matters) return []
    const isOfControl = alert === undefined && revealsControl?.(monitor) === true
    return [{ ...hold, subject: alert?.id ?? id, seq, keptAt: cursor.primary, pk, successor: null, isOfControl }]
  })
  yield* insertNotes(network, notes)
  return notes
}

export const heldMatchOperations = ({ read }: Database): HeldMatchOperations => ({
  heldMatches: (network, sink, { subject, after, limit }) =>
    read("heldMatches", () => {
      const first = after?.subject ?? subject ?? ""
      const last = subject ?? LAST_SUBJECT
      return HELD_MATCH.all(heldSql.heldMatches, network, sink, PREFIX + first, after?.seq ?? 0, PREFIX + last, limit)
    }),
})
