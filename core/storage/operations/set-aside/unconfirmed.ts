/* Sets aside the payments that an edit has stopped selecting while they waited for the confirmations of a ledger. */
import { Struct } from "effect"
import { paymentIdOf } from "../../../model/sink-event.ts"
import type { Cursor } from "../../../model/cursor.ts"
import { bulk } from "../../bulk.ts"
import { columnsOf, cursorIn, rowOf } from "../../columns.ts"
import { DeliveryEntity, MatchEntity } from "../../entities/rows.ts"
import { actionOf, OUTBOX_SINK } from "../../events.ts"
import { letterReason } from "../../letter-reason.ts"
import { type Queries, run, type Writes } from "../../queries.ts"
import { sql } from "../../sql.ts"
import { withPayment } from "../last-matches.ts"
import { type Recipient, recipientsOf } from "../recipients.ts"
import { rollbackSql } from "../rollback.ts"
import { UNCONFIRMED_MATCHES } from "../unconfirmed.ts"
import { putSetAsideRecord, readSetAsideRecords, recipientIn } from "./payments.ts"
import { type LedgerTerms, readDelivered } from "./screen.ts"

/** A payment that waits for the confirmations of a sink or an action. */
export interface UnconfirmedPayment {
  readonly seq: number
  readonly pk: number
  readonly id: string
  readonly monitor: string
  readonly revision: string
  readonly cursor: Cursor
  readonly time: number | null
  readonly payload: string
}

/** A page of a recipient's unconfirmed payments up to a primary, oldest first. */
export interface UnconfirmedPage {
  readonly recipient: string
  readonly upTo: number
  readonly after: UnconfirmedPayment | undefined
  readonly limit: number
}

const m = columnsOf(MatchEntity, "m")
const PAYMENT = rowOf({
  seq: columnsOf(DeliveryEntity, "d").seq,
  ...Struct.pick(m, ["pk", "id", "monitor", "revision", "payload"]),
  cursor: cursorIn(m),
  time: m.eventTime,
})

export const unconfirmedPaymentSql = {
  unconfirmedPayments: sql`SELECT ${PAYMENT} FROM ${UNCONFIRMED_MATCHES} AND d.network = $1 AND d.sink = $2
    AND d.primary_pos <= $3 AND (d.primary_pos, d.seq) > ($4, $5) AND d.reason IS NULL AND m.emission IS NULL
    AND m.payload LIKE ${withPayment("m.network")} ORDER BY d.primary_pos, d.seq LIMIT $6`,
  setAsideUnconfirmed: sql`UPDATE deliveries SET state = 'dead', settled_at = $2, died = $3, dead_kind = 'match',
    dead_monitor = $4, cause = 'permanent', reason = $5 WHERE seq = $1`,
}

export const readUnconfirmedPayments = (
  network: string,
  { recipient, upTo, after, limit }: UnconfirmedPage,
): Queries<ReadonlyArray<UnconfirmedPayment>> => {
  const place = after === undefined ? [-1, 0] : [after.cursor.primary, after.seq]
  return PAYMENT.all(unconfirmedPaymentSql.unconfirmedPayments, network, recipient, upTo, ...place, limit)
}

/** A payment that its monitor no longer selects. */
export interface UnselectedPayment extends UnconfirmedPayment {
  /** The ledgers of the other monitors that select it. */
  readonly ledgersOfOthers: ReadonlyArray<string>
}

/**
 * Turns the unconfirmed deliveries of these payments into dead letters, for all ledgers, unless an operator has sent them.
 *
 * If another monitor selects one, it is credited once without an operator. Either that monitor has a match of its own, and
 * these deliveries are cancelled. Or it has begun after the block, as after a rename, and those to its own ledgers stay.
 */
export function* setAsideUnconfirmed(
  network: string,
  payments: ReadonlyArray<UnselectedPayment>,
  terms: LedgerTerms,
  now: number,
): Writes<void> {
  const code = "no_longer_selected"
  for (const match of payments) {
    const { pk, id: matchId, monitor, cursor, payload } = match
    const paymentId = paymentIdOf(payload)!
    const records = yield* readSetAsideRecords([paymentId])
    if (records.some((record) => record.monitor === monitor && record.state === "sent")) continue
    const recipients = (yield* recipientsOf(network, [{ pk, keptAt: cursor.primary }]))(pk)
    const unconfirmed = recipients.filter(({ state, sink }) => state === "unconfirmed" && terms.mayKeep(sink))
    if (unconfirmed.length > 0 && match.ledgersOfOthers.length > 0) {
      const delivered = (yield* readDelivered(network, [{ paymentId, match }], terms)).get(paymentId) ?? []
      if (delivered.some(({ id, ledgers }) => id !== matchId && ledgers.length > 0)) {
        yield* run(
          rollbackSql.cancelOrDiscard,
          now,
          unconfirmed.map(({ seq }) => seq),
        )
        continue
      }
    }
    const isKept = ({ sink }: Recipient) => match.ledgersOfOthers.includes(actionOf(sink) === null ? sink : OUTBOX_SINK)
    const waiting = unconfirmed.flatMap((one) => (isKept(one) ? [] : one.seq))
    if (waiting.length === 0) continue
    const nextDied = yield* bulk("takeNumbers", "died", waiting.length)
    const reason = letterReason.set_aside(code, paymentId)
    for (const seq of waiting)
      yield* run(unconfirmedPaymentSql.setAsideUnconfirmed, seq, now, nextDied(), monitor, reason)
    const recipientLists = terms.monitorOf(monitor)?.recipientLists ?? []
    const about = { paymentId, monitor, network, recipient: recipientIn(payload), recipientLists, cursor, matchId }
    yield* putSetAsideRecord({ ...about, code, state: "waiting", isMoved: false })
  }
}
