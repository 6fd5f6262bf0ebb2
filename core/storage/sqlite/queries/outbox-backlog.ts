import type { NetworkRow } from "../../network-row.ts"
import type { EventTerms } from "../../events.ts"
import { type ActionRowTuple, toNewEvent } from "../../tuples/action-row.ts"
import { makeEvents } from "./events.ts"
import type { Group } from "../group.ts"
import { type Native, rows } from "../native.ts"
import { sql } from "./sql.ts"

/** Prepares the writes that add events to deliveries of the outbox sink that were stored without them. */
export const makeOutboxBacklog = (native: Native) => {
  const events = makeEvents(native)
  const undelivered = rows<ActionRowTuple>(native, sql.owedToActions)
  const emitted = native.prepare(sql.emitted)

  return {
    /** Converts up to `limit` undelivered rows and returns their number. */
    emitOwed: (group: Group, network: NetworkRow, terms: EventTerms, limit: number, now: number): number => {
      const found = undelivered.all(network.id, limit)
      events.add(group, network.id, found.filter(([, kind]) => kind === "match").map(toNewEvent), terms, now)
      const ended = found.filter(([, kind]) => kind === "retracted").map(([, , , pk]) => pk)
      events.retract(group, ended, terms, now)
      for (const [seq] of found) emitted.run(now, seq)
      return found.length
    },
  }
}
