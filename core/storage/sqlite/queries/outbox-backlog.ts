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
  const letter = rows<ActionRowTuple>(native, sql.letterToActions)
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

    /** Turns a dead letter of the outbox sink into an event. False if it is gone or its match was retracted. */
    emitDeadLetter: (group: Group, network: NetworkRow, seq: number, terms: EventTerms, now: number): boolean => {
      const found = letter.get(seq, network.id)
      if (found !== undefined) events.add(group, network.id, [toNewEvent(found)], terms, now)
      return found !== undefined
    },
  }
}
