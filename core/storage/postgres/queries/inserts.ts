import { Effect } from "effect"
import { deliveryId } from "../../../model/sink-event.ts"
import { matchType } from "../../events.ts"
import type { NewDelivery } from "../../minted-rows.ts"
import type { Inserts } from "../../queries.ts"
import type { QueryFailed } from "../error.ts"
import type { Group } from "../group.ts"
import { storable, type Value } from "../native.ts"
import { sql } from "./sql.ts"

/** Converts deliveries to one array per column, in the order of the statement's parameters. */
export const deliveryValues = (rows: ReadonlyArray<NewDelivery>): ReadonlyArray<Value> => [
  rows.map(({ seq }) => seq),
  rows.map(({ sink }) => sink),
  rows.map(({ pk }) => pk),
  rows.map(({ cursor }) => cursor.primary),
  rows.map(({ cursor }) => cursor.secondary),
  rows.map(({ state }) => state),
  rows.map(({ slot }) => (slot ? 1 : 0)),
  rows.map(({ digest }) => digest),
  rows.map(({ dead }) => dead?.died ?? null),
  rows.map(({ dead }) => dead?.monitor ?? null),
  rows.map(({ dead }) => (dead === null ? null : storable(dead.reason))),
]

export const insertsOf = (group: Group): Inserts<Effect.Effect<unknown, QueryFailed>> => ({
  addRetractions: (retractions, now) =>
    Effect.flatMap(group.take("delivery", retractions.length), (seqs) => {
      const rows = retractions.map((row, i) => ({ ...row, seq: seqs[i]!, slot: false, digest: null, dead: null }))
      return group.session.run(sql.addDeliveries, [group.network.id, now, "retracted", ...deliveryValues(rows)])
    }),

  addEvents: (events, { actions, traceparent = null }, now) => {
    if (events.length === 0) return Effect.void
    group.wroteEvents = true
    const monitors = [...new Set(events.map(({ monitor }) => monitor))]
    const subscribed = monitors.flatMap((monitor) =>
      (actions?.get(monitor) ?? []).map((action) => ({ type: matchType(monitor), action })),
    )
    return group.session.run(sql.addEvents, [
      group.network.id,
      now,
      traceparent,
      events.map(({ matchId, life }) => deliveryId(matchId, life, "match")),
      events.map(({ monitor }) => matchType(monitor)),
      events.map(({ pk }) => pk),
      events.map(({ matchId }) => matchId),
      events.map(({ life }) => life),
      events.map(({ primary }) => primary),
      events.map(({ emission }) => emission),
      subscribed.map(({ type }) => type),
      subscribed.map(({ action }) => action),
    ])
  },

  retractEvents: (pks, { traceparent = null }, now) => {
    if (pks.length === 0) return Effect.void
    group.wroteEvents = true
    return group.session.run(sql.retractEvents, [now, traceparent, pks])
  },
})
