import { Effect } from "effect"
import { deliveryId } from "../../../model/sink-event.ts"
import type { BulkInserts } from "../../bulk.ts"
import { matchType } from "../../events.ts"
import type { NewDelivery } from "../../committed-rows.ts"
import type { Group, Remote } from "../group.ts"
import { storable, type Value } from "../native.ts"
import { sql } from "./sql.ts"

/** Converts deliveries to one array per column, in the order of the statement's parameters. */
const deliveryValues = (rows: ReadonlyArray<NewDelivery>): ReadonlyArray<Value> => [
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
  rows.map(({ reason }) => (reason === undefined ? null : storable(reason))),
]

export const insertsOf = (group: Group): Remote<BulkInserts> => ({
  takeNumbers: (name, count) =>
    Effect.map(group.take(name, count), (taken) => {
      const numbers = taken.values()
      return () => numbers.next().value!
    }),

  putAnchors: (anchors) => {
    // A statement may change a row only once.
    const hashes = new Map(anchors.map(({ primary, hash }) => [primary, hash]))
    return group.session.run(sql.putAnchors, [group.network.id, [...hashes.keys()], [...hashes.values()]])
  },

  addMatches: ({ matches, deliveries }, lateness, now) =>
    group.session.run(sql.addMatches, [
      group.network.id,
      now,
      "match",
      lateness,
      matches.map(({ pk }) => pk),
      matches.map(({ match }) => match.id),
      matches.map(({ life }) => life),
      matches.map(({ match }) => match.monitor),
      matches.map(({ match }) => match.revision),
      matches.map(({ match }) => match.cursor.primary),
      matches.map(({ match }) => match.cursor.secondary),
      matches.map(({ match }) => match.time),
      matches.map((one) => one.position),
      matches.map(({ emission }) => emission),
      matches.map(({ kept }) => kept?.primary ?? null),
      matches.map(({ kept }) => kept?.secondary ?? null),
      matches.map(({ match }) => match.payload),
      ...deliveryValues(deliveries),
    ]),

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

  wakeActions: () =>
    Effect.sync(() => {
      group.wroteEvents = true
    }),

  retractEvents: (pks, { traceparent = null }, now) => {
    if (pks.length === 0) return Effect.void
    group.wroteEvents = true
    return group.session.run(sql.retractEvents, [now, traceparent, pks])
  },
})
