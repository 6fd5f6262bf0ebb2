/*
 * Remembers each payment that a monitor has set aside, under the payment's id. Its dead letters belong to one life of one
 * match, and a rollback removes them. This row stays, so that the payment is treated alike whenever it is found again.
 */
import { Predicate, Struct } from "effect"
import type { Cursor } from "../../../model/cursor.ts"
import { normalValue } from "../../../model/lists.ts"
import type { PrimaryRange } from "../../../model/ranges.ts"
import type { SetAsideCode } from "../../../model/set-aside.ts"
import type { Match } from "../../../model/sink-event.ts"
import { columnsOf, computed, cursorIn, rowOf } from "../../columns.ts"
import { SetAsidePaymentEntity } from "../../entities/set-aside.ts"
import { isSetAsideSql } from "../../letter-reason.ts"
import { all, type Queries, run } from "../../queries.ts"
import { anyOf, FENCE, indexedBy, sql, unindexed } from "../../sql.ts"
import { NOT_DEAD } from "../dead-letters.ts"

/** What is known of a payment that one monitor has set aside. */
export interface SetAsideRecord {
  readonly paymentId: string
  readonly monitor: string
  readonly network: string
  readonly code: SetAsideCode
  readonly state: "waiting" | "sent" | "discarded"
  /** The address that it pays, in the form that lists store. Null if the source does not tell. */
  readonly recipient: string | null
  /** As in `PaymentDoubt`. */
  readonly recipientLists: ReadonlyArray<string>
  /** As in `PaymentDoubt`. */
  readonly isMoved: boolean
  /** Where it was last found, and as which match. */
  readonly cursor: Cursor
  readonly matchId: string
}

/** A payment that is or was set aside. */
export interface SetAsidePayment extends SetAsideRecord {
  /** One of its dead letters that can be sent. Null if it is decided, or if a rollback has removed them. */
  readonly letterSeq: number | null
}

/** Selects payments that are or were set aside. It must name a payment, a recipient or a network. */
export interface SetAsideFilter {
  readonly paymentId?: string | undefined
  readonly recipient?: string | undefined
  readonly network?: string | undefined
  readonly monitor?: string | undefined
  readonly blocks?: PrimaryRange | undefined
}

const s = columnsOf(SetAsidePaymentEntity, "s")
const FIELDS = {
  ...Struct.omit(s, ["primaryPos", "secondaryPos"]),
  code: s.code.narrow<SetAsideCode>(),
  state: s.state.narrow<SetAsideRecord["state"]>(),
  recipientLists: s.recipientLists.map((json): ReadonlyArray<string> => JSON.parse(json)),
  isMoved: s.isMoved.map(Boolean),
  cursor: cursorIn(s),
}
const RECORD = rowOf(FIELDS)

/** The dead letters `d` of payments that are set aside, of any life of one match. */
const lettersOf = (network: string, primary: string, secondary: string, id: string) => sql`
  FROM (SELECT pk FROM matches ${indexedBy("matches_identity")}
    WHERE network = ${network} AND primary_pos = ${primary} AND secondary_pos = ${secondary} AND id = ${id} ${FENCE}) m,
    deliveries d ${indexedBy("deliveries_journal")}
  WHERE d.network = ${network} AND d.primary_pos = ${primary} AND d.match_pk = m.pk AND d.state = 'dead'
    AND ${isSetAsideSql("d.reason")}`

const LISTED = rowOf({
  ...FIELDS,
  letterSeq: computed<number | null>(
    sql`(SELECT min(d.seq) ${lettersOf("s.network", "s.primary_pos", "s.secondary_pos", "s.match_id")} AND d.dead_kind = 'match')`,
  ),
})

/** An arbitrary advisory lock key that other programs are unlikely to use. */
const PAYMENTS_LOCK = 7_042_651_937

export const setAsideSql = {
  // The owners of two networks may find or decide the two sides of one move at the same moment. SQLite has only one writer.
  lockPayments: { sqlite: "SELECT 1", postgres: `SELECT 1 FROM pg_advisory_xact_lock(${PAYMENTS_LOCK})` },
  setAsideRecords: sql`SELECT ${RECORD} FROM set_aside_payments s WHERE s.payment_id ${anyOf("$1", "text")}`,
  setAsideById: sql`SELECT ${LISTED} FROM set_aside_payments s WHERE s.payment_id = $1`,
  setAsideByRecipient: sql`SELECT ${LISTED} FROM set_aside_payments s WHERE s.recipient = $1`,
  setAsideByBlocks: sql`SELECT ${LISTED} FROM set_aside_payments s WHERE s.network = $1 AND s.primary_pos BETWEEN $2 AND $3`,
  putSetAsideRecord: sql`INSERT INTO set_aside_payments
      (payment_id, monitor, network, code, state, recipient, recipient_lists, primary_pos, secondary_pos, match_id, is_moved)
    VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11) ON CONFLICT (payment_id, monitor) DO UPDATE SET
      network = excluded.network, code = excluded.code, state = excluded.state, primary_pos = excluded.primary_pos,
      secondary_pos = excluded.secondary_pos, match_id = excluded.match_id`,
  setAsideAmong: sql`SELECT d.seq FROM deliveries d
    WHERE d.seq ${anyOf("$1")} AND ${unindexed("d.dead_kind")} = 'match' AND ${isSetAsideSql("d.reason")}`,
  lettersOfPayment: sql`SELECT d.seq ${lettersOf("$1", "$2", "$3", "$4")}`,
  endSetAsideLetters: sql`UPDATE deliveries SET state = $1, settled_at = $2, ${NOT_DEAD} WHERE seq ${anyOf("$3")}`,
}

/** The recipient in a match's payload, as a `SetAsideRecord` has it. */
export const recipientIn = (payload: string): string | null => {
  const { payment } = (JSON.parse(payload) as Match).event
  return Predicate.hasProperty(payment, "to") && typeof payment.to === "string" ? normalValue(payment.to) : null
}

/** The records of these payments, of all monitors. */
export const readSetAsideRecords = (paymentIds: ReadonlyArray<string>): Queries<ReadonlyArray<SetAsideRecord>> =>
  RECORD.all(setAsideSql.setAsideRecords, paymentIds)

export const putSetAsideRecord = (record: SetAsideRecord): Queries<number> => {
  const { paymentId, monitor, network, code, state, recipient, cursor, matchId } = record
  const recipientLists = JSON.stringify(record.recipientLists)
  const values = [paymentId, monitor, network, code, state, recipient, recipientLists, cursor.primary, cursor.secondary]
  return run(setAsideSql.putSetAsideRecord, ...values, matchId, Number(record.isMoved))
}

/** Ends the dead letters of the match that a record points to. */
export function* endLettersOf(
  { network, cursor, matchId }: SetAsideRecord,
  state: "cancelled" | "discarded",
  now: number,
): Queries<number> {
  const seqs = yield* all<[number]>(setAsideSql.lettersOfPayment, network, cursor.primary, cursor.secondary, matchId)
  return yield* run(setAsideSql.endSetAsideLetters, state, now, seqs.flat())
}

export function* readSetAsidePayments(filter: SetAsideFilter): Queries<ReadonlyArray<SetAsidePayment>> {
  const { paymentId, recipient, network, monitor, blocks = { from: 0, to: Number.MAX_SAFE_INTEGER } } = filter
  const read = () => {
    if (paymentId !== undefined) return LISTED.all(setAsideSql.setAsideById, paymentId)
    if (recipient !== undefined) return LISTED.all(setAsideSql.setAsideByRecipient, normalValue(recipient))
    return LISTED.all(setAsideSql.setAsideByBlocks, network ?? "", blocks.from, blocks.to)
  }
  const isSelected = (one: SetAsidePayment) =>
    one.network === (network ?? one.network) &&
    one.monitor === (monitor ?? one.monitor) &&
    (recipient === undefined || one.recipient === normalValue(recipient)) &&
    one.cursor.primary >= blocks.from &&
    one.cursor.primary <= blocks.to
  return (yield* read()).filter(isSelected).toSorted((a, b) => a.cursor.primary - b.cursor.primary)
}
