/* Reads and ends the deliveries of events that one action has got under two of its names. */
import { MAYBE_DUPLICATE, recipientOfAction } from "../../storage/events.ts"
import { DROPPED_STATE } from "../../storage/operations/recipients.ts"
import type { DeliveryName } from "../model/keys.ts"
import { notesUnder } from "./notes.ts"
import { IN_LIST, places, type Session } from "./session.ts"
import type { DeliveryState } from "./views.ts"

/** The reason of a possible duplicate that only an operator may cancel. */
export const BOTH_NAMES_HAVE_CALLED =
  "it has called a provider, and so may the same event's delivery under the action's other name; ask whether both took effect"

/** The reason of a duplicate that has called no provider. */
export const GOT_UNDER_OTHER_NAME = "its action has got the same event under another name"

/** The names of actions that got each event under two names, until `formerly` joined them. */
export const joinedLateNotes = notesUnder<{ readonly name: string }>("joined late ")

/** The keys of the deliveries that were parked because of a twin. If one waits again, an operator has decided that it runs. */
export const parkedDuplicateNotes = notesUnder<{ readonly delivery: string }>("duplicate parked ")

export interface Twin extends DeliveryName {
  readonly state: DeliveryState
}

/** An unfinished delivery, and one of the same event under another name of its action. */
export interface TwinPair {
  readonly delivery: Twin
  readonly twin: Twin
}

interface PairRow extends Twin {
  readonly twinPk: number
  readonly twinAction: string
  readonly twinState: DeliveryState
}

const isNoDuplicate = (table: string) => `coalesce(${table}.code, '') <> '${MAYBE_DUPLICATE.code}'`

/**
 * Reads a page of the unfinished deliveries under these names that have a twin, in key order. It leaves out retractions,
 * which can be owed under both names.
 */
export const readTwinPairs = async (
  session: Session,
  names: ReadonlyArray<string>,
  after: number,
  limit: number,
): Promise<ReadonlyArray<TwinPair>> => {
  const rows = await session.all<PairRow>(
    `select d.pk, d.action, d.state, e.id as event, t.pk as "twinPk", t.action as "twinAction", t.state as "twinState"
      from blockwatcher_action_deliveries d
      cross join blockwatcher_action_deliveries t cross join blockwatcher_events e
      where d.action in ${places(1, names.length)} and d.state in ('waiting', 'failed', 'parked') and d.pk + 0 > ?
        and t.event_seq = d.event_seq and t.action <> d.action and t.action || '' ${IN_LIST[session.database]}
        and t.state || '' <> 'cancelled' and ${isNoDuplicate("d")} and ${isNoDuplicate("t")}
        and e.seq = d.event_seq and coalesce(e.kind, '') <> 'retracted'
      order by d.pk + 0 limit ?`,
    [...names, after, names, limit],
  )
  return rows.map(({ pk, action, state, event, twinPk, twinAction, twinState }) => ({
    delivery: { pk: Number(pk), action, state, event },
    twin: { pk: Number(twinPk), action: twinAction, state: twinState, event },
  }))
}

/** Reads the other deliveries of a delivery's event under these names, and whether each has been ended as a possible duplicate. */
export const readTwinsOf = async (
  session: Session,
  { pk, event }: DeliveryName,
  names: ReadonlyArray<string>,
): Promise<ReadonlyArray<Twin & { readonly isDuplicate: boolean }>> => {
  const rows = await session.all<Omit<Twin, "event"> & { readonly code: string | null }>(
    `select pk, action, state, code from blockwatcher_action_deliveries
      where event_seq = (select event_seq from blockwatcher_action_deliveries where pk = ?)
        and pk <> ? and action || '' ${IN_LIST[session.database]}`,
    [pk, pk, names],
  )
  return rows.map(({ code, ...row }) => ({
    ...row,
    pk: Number(row.pk),
    event,
    isDuplicate: code === MAYBE_DUPLICATE.code,
  }))
}

/** Cancels or parks deliveries as possible duplicates, unless they have begun to run. Returns the `pk` of those that it changed. */
export const endAsDuplicates = async (
  session: Session,
  pks: ReadonlyArray<number>,
  state: "cancelled" | "parked",
  now: number,
): Promise<ReadonlySet<number>> => {
  const reason = state === "parked" ? BOTH_NAMES_HAVE_CALLED : GOT_UNDER_OTHER_NAME
  const rows = await session.all<{ readonly pk: number | string }>(
    `update blockwatcher_action_deliveries set state = ?, code = '${MAYBE_DUPLICATE.code}', reason = ?, settled_at = ?
      where pk ${IN_LIST[session.database]} and state || '' in ('waiting', 'failed', 'parked') returning pk`,
    [state, reason, state === "cancelled" ? now : null, pks],
  )
  return new Set(rows.map(({ pk }) => Number(pk)))
}

/** Drops the second of two deliveries in which a match waits for its confirmations under these names. */
export const dropSecondUnconfirmed = (session: Session, names: ReadonlyArray<string>): Promise<number> => {
  const recipients = names.map(recipientOfAction)
  const list = places(1, recipients.length)
  return session.run(
    `update deliveries set state = ${DROPPED_STATE}
      where state = 'unconfirmed' and network in (select network from pipelines) and sink in ${list}
        and exists (select 1 from deliveries twin
          where twin.network = deliveries.network and twin.primary_pos = deliveries.primary_pos
            and twin.match_pk = deliveries.match_pk and twin.state = 'unconfirmed'
            and twin.sink in ${list} and twin.sink <> deliveries.sink and twin.seq < deliveries.seq)`,
    [...recipients, ...recipients],
  )
}
