import { deliveryId } from "../../../model/sink-event.ts"
import type { BulkInserts } from "../../bulk.ts"
import { ENCODING, matchType } from "../../events.ts"
import type { NewDelivery } from "../../committed-rows.ts"
import type { Group } from "../group.ts"
import { type Native, rows } from "../native.ts"
import { bulkInsert } from "./bulk-insert.ts"
import { actionDeliveryColumns, deliveryColumns, eventColumns, sql, matchColumns } from "./sql.ts"

/** Prepares the inserts of anchors, matches, deliveries and events. */
export const makeInserts = (native: Native) => {
  const matchRows = bulkInsert(native, "matches", matchColumns)
  const anchorRows = bulkInsert(
    native,
    "anchors",
    "network, primary_pos, hash",
    "ON CONFLICT (network, primary_pos) DO UPDATE SET hash = excluded.hash",
  )
  const deliveryRows = bulkInsert(native, "deliveries", `${deliveryColumns}, cause`)
  const last = rows<readonly [seq: number]>(native, sql.lastEvent)
  const eventOf = rows<readonly [seq: number]>(native, sql.eventOf)
  const eventRows = bulkInsert(native, "blockwatcher_events", eventColumns)
  const actionRows = bulkInsert(native, "blockwatcher_action_deliveries", actionDeliveryColumns)
  const retractEvent = native.prepare(sql.retractEvent)
  const retractTo = native.prepare(sql.retractTo)

  const next = (): number => (last.get()?.[0] ?? 0) + 1

  return (group: Group, network: string): BulkInserts => {
    const addDeliveries = (kind: "match" | "retracted", deliveries: ReadonlyArray<NewDelivery>, now: number): void => {
      const insert = deliveryRows()
      for (const { seq, sink, pk, cursor, state, slot, digest, dead, reason } of deliveries) {
        insert.add(
          seq,
          network,
          sink,
          pk,
          kind,
          cursor.primary,
          cursor.secondary,
          state,
          0,
          slot ? 1 : 0,
          digest,
          now,
          state === "pending" || state === "offered" ? null : now,
          dead === null ? null : dead.died,
          dead === null ? null : dead.monitor,
          dead === null ? null : kind,
          reason ?? null,
          dead === null ? null : "permanent",
        )
      }
      insert.flush()
    }

    return {
      takeNumbers: (name, count) => {
        let number = count === 0 ? 0 : group.take(name, count)
        return () => number++
      },

      putAnchors: (anchors) => {
        const insert = anchorRows()
        for (const { primary, hash } of anchors) insert.add(network, primary, hash)
        insert.flush()
      },

      addMatches: ({ matches, deliveries }, lateness, now) => {
        const insert = matchRows()
        for (const { match, life, pk, position, emission, kept } of matches) {
          insert.add(
            pk,
            match.id,
            life,
            network,
            match.monitor,
            match.revision,
            match.cursor.primary,
            match.cursor.secondary,
            match.time,
            position,
            lateness,
            0,
            emission,
            kept === null ? null : kept.primary,
            kept === null ? null : kept.secondary,
            match.payload,
          )
        }
        insert.flush()
        addDeliveries("match", deliveries, now)
      },

      addRetractions: (retractions, now) => {
        const first = group.take("delivery", retractions.length)
        const deliveries = retractions.map((row, i) => ({
          ...row,
          seq: first + i,
          slot: false,
          digest: null,
          dead: null,
        }))
        addDeliveries("retracted", deliveries, now)
      },

      addEvents: (events, { actions, traceparent = null }, now) => {
        if (events.length === 0) return
        group.wroteEvents = true
        const insertEvent = eventRows()
        const insertDelivery = actionRows()
        let seq = next()
        for (const { monitor, pk, matchId, life, primary, emission } of events) {
          insertEvent.add(
            seq,
            deliveryId(matchId, life, "match"),
            matchType(monitor),
            1,
            ENCODING,
            traceparent,
            0,
            now,
            pk,
            matchId,
            life,
            "match",
            network,
            primary,
            emission,
          )
          for (const action of actions?.get(monitor) ?? []) {
            insertDelivery.add(seq, action, matchId, "waiting", 0, now, now)
          }
          seq++
        }
        insertEvent.flush()
        insertDelivery.flush()
      },

      wakeActions: () => {
        group.wroteEvents = true
      },

      retractEvents: (pks, { traceparent = null }, now) => {
        let seq: number | null = null
        for (const pk of pks) {
          const taken = eventOf.get(pk)?.[0]
          group.wroteEvents = true
          if (taken === undefined) continue
          seq = seq === null ? next() : seq + 1
          retractEvent.run(seq, traceparent, now, taken)
          retractTo.run(seq, now, now, taken)
        }
      },
    }
  }
}
