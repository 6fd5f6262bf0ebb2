/*
 * Finds what a subscriber has missed while it passed for dropped. If a process with `credit` and `mail` stops, and one with
 * only `mail` starts, `credit` gets nothing until its own process starts too.
 *
 * Emitted events are parked for it. Matches are only reported, because their network's owner alone knows when they are
 * confirmed.
 */
import { Effect } from "effect"
import { CAUSES } from "../../model/causes.ts"
import { monitorOfType, parkingRecipientOf, recipientOfAction } from "../../storage/events.ts"
import type { StuckAction } from "../model/stuck-action.ts"
import type { Subscriber } from "../store/known-actions.ts"
import { addLossNotes, type MissedNote, readLossNotes, removeLossNotes } from "../store/loss-notes.ts"
import { RUNTIME } from "../store/name.ts"
import { parkMissed } from "../store/outbox.ts"
import type { Session } from "../store/session.ts"
import type { Store } from "../store/store.ts"

const MISSED_BLOCKS = `select e.network, min(e.primary_pos) as "from", max(e.primary_pos) as "to"
  from blockwatcher_events e join matches m on m.pk = e.match_pk
  where e.type = ? and e.kind = 'match' and e.created_at >= ? and m.ended = 0
    and not exists (select 1 from blockwatcher_action_deliveries d where d.event_seq = e.seq and d.action = ?)
    and m.pk not in (select match_pk from deliveries where state = 'unconfirmed' and sink in (?, ?))
  group by e.network`

/** Parks or notes the events of a store that a subscriber has missed since a time in ms. */
export const recordMissed = async (session: Session, store: Store["name"], subscriber: Subscriber, since: number) => {
  const { action, type } = subscriber
  const monitor = monitorOfType(type)
  if (monitor === null) await parkMissed(session, subscriber, since)
  if (monitor === null || store !== RUNTIME) return
  const values = [type, Math.floor(since), action, recipientOfAction(action), parkingRecipientOf(action)]
  for (const { network, from, to } of await session.all<Pick<MissedNote, "network" | "from" | "to">>(
    MISSED_BLOCKS,
    values,
  ))
    await addLossNotes(session, [{ kind: "missed", action, monitor, network, from: Number(from), to: Number(to) }])
}

const faultOf = (action: string, ranges: ReadonlyArray<MissedNote>): StuckAction => ({
  name: action,
  cause: "action_matches_missed",
  text: "it got no deliveries of the matches that another process stored while no process had this action",
  remedy: CAUSES.action_matches_missed.remedy({ resource: action, ranges }),
  since: null,
})

/** The faults of missed matches, and the function that ends an action's. That returns false if the action has none. */
export const missedMatches = (ofRuntime: Store) => {
  const byAction = Effect.map(ofRuntime.read("read the missed blocks", readLossNotes), (notes) =>
    Map.groupBy(
      notes.filter((note) => note.kind === "missed"),
      ({ action }) => action,
    ),
  )
  return {
    faults: Effect.map(byAction, (all) => Array.from(all, ([action, notes]) => faultOf(action, notes))),
    dismiss: (action: string) =>
      Effect.flatMap(byAction, (all) =>
        ofRuntime.write("dismiss missed blocks", (session) => removeLossNotes(session, all.get(action) ?? [])),
      ),
  }
}
