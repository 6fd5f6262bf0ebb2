import { Struct } from "effect"
import { isFollowUp } from "../../model/acknowledgement.ts"
import { gateFieldsOf } from "../../model/sink-event.ts"
import type { NewMatch } from "../../rules/gates/emission.ts"
import { columnsOf, rowOf } from "../columns.ts"
import { DeliveryEntity, MatchEntity } from "../entities/rows.ts"
import { actionOf, OUTBOX_SINK } from "../events.ts"
import { type Queries, run } from "../queries.ts"
import { sql } from "../sql.ts"
import { matchRemovalSql } from "./match-removal.ts"
import { rollbackSql } from "./rollback.ts"
import { readOldestUnconfirmed, UNCONFIRMED_MATCHES } from "./unconfirmed.ts"

const d = columnsOf(DeliveryEntity, "d")
const m = columnsOf(MatchEntity, "m")
const REMINDER = rowOf({ ...Struct.pick(d, ["seq", "attempts"]), primary: d.primaryPos, payload: m.payload })

export const overtakenSql = {
  unconfirmedReminders: sql`SELECT ${REMINDER} FROM ${UNCONFIRMED_MATCHES} AND d.network = $1 AND d.sink = $2
    AND d.primary_pos > $3 AND m.payload LIKE '%"reminder":%' ORDER BY d.primary_pos, d.seq`,
}

/**
 * Drops the unconfirmed reminders that the resolutions among late matches would overtake, because each would open its
 * alert again for good. For example, an edit resolves an alert at block 100, where it fired. That block is confirmed long
 * before the reminder of block 400. Updates stay, because each has an event that its recipient must not miss.
 */
export function* dropOvertakenReminders(network: string, matches: ReadonlyArray<NewMatch>, now: number): Queries<void> {
  const resolutions = matches.flatMap(({ payload, cursor: { primary }, sinks }) => {
    const { alert } = gateFieldsOf(payload)
    return alert?.status === "resolved" ? [{ alert: alert.id, primary, sinks }] : []
  })
  if (resolutions.length === 0) return
  for (const { recipient } of yield* readOldestUnconfirmed(network)) {
    const sink = actionOf(recipient) === null ? recipient : OUTBOX_SINK
    const resolvedAt = new Map(
      resolutions.filter(({ sinks }) => sinks.includes(sink)).map(({ alert, primary }) => [alert, primary]),
    )
    if (resolvedAt.size === 0) continue
    const oldest = resolvedAt.values().reduce((a, b) => Math.min(a, b))
    const waiting = yield* REMINDER.all(overtakenSql.unconfirmedReminders, network, recipient, oldest)
    const overtaken = waiting.filter(({ payload, primary }) => {
      const { alert } = gateFieldsOf(payload)
      return alert?.status === "firing" && isFollowUp(alert) && primary > (resolvedAt.get(alert.id) ?? Infinity)
    })
    const unsent = overtaken.flatMap(({ seq, attempts }) => (attempts === 0 ? seq : []))
    // A replaced database may have sent these, so their rows stay for a retraction.
    const doubtful = overtaken.flatMap(({ seq, attempts }) => (attempts > 0 ? seq : []))
    yield* run(matchRemovalSql.deleteDeliveries, unsent)
    yield* run(rollbackSql.cancelOrDiscard, now, doubtful)
  }
}
