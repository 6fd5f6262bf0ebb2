/* Reads what the two databases know about the matches that an operator has named. */
import { Effect, Struct } from "effect"
import { canonicalJson } from "../../model/canonical.ts"
import { placeOf } from "../../model/event-place.ts"
import type { Match } from "../../model/sink-event.ts"
import type { DeliveryName } from "../keys.ts"
import type { AppliedRow } from "../store/applied.ts"
import type { Code } from "../store/deliveries.ts"
import { IN_LIST, numberOf, type Session } from "../store/session.ts"
import type { Store } from "../store/store.ts"
import type { DeliveryState } from "../store/views.ts"

export interface KnownDelivery extends DeliveryName {
  readonly state: DeliveryState
  readonly kind: "match" | "retracted"
  readonly life: number
  readonly attempts: number
  readonly code: Code | null
  /** One of `SUCCESS_MARKS`, if it has succeeded with a mark. */
  readonly mark: number | null
}

export const readKnownDeliveries = async (
  session: Session,
  matches: ReadonlyArray<string>,
  names: ReadonlyArray<string>,
): Promise<ReadonlyArray<KnownDelivery>> => {
  const rows = await session.all<KnownDelivery>(
    `select d.pk, d.action, d.state, d.attempts, d.code, d.reader as mark, e.id as event, e.kind, e.life from blockwatcher_events e
      cross join blockwatcher_action_deliveries d where e.match_id ${IN_LIST[session.database]} and d.event_seq = e.seq`,
    [matches],
  )
  return rows
    .filter(({ action }) => names.includes(action))
    .map((row) => ({
      ...row,
      pk: Number(row.pk),
      life: Number(row.life),
      attempts: Number(row.attempts),
      mark: numberOf(row.mark),
    }))
}

/** How a stored match was sent: whether it is in the feed, whether it has an event, and its state at each recipient. */
export const readDispatch = async (session: Session, pk: number) => {
  const rows = await session.all<
    Record<"position" | "event", unknown> & Record<"emission" | "sink" | "state", string | null>
  >(
    `select m.position, m.emission, d.sink, d.state,
        (select e.seq from blockwatcher_events e where e.match_id = m.id and e.life = m.life limit 1) as event
      from matches m left join deliveries d on d.network = m.network and d.match_pk = m.pk and d.kind = 'match'
        and d.primary_pos = coalesce(m.kept_primary, m.primary_pos) where m.pk = ? order by d.seq`,
    [pk],
  )
  const { position = null, event = null, emission = null } = rows[0] ?? {}
  return {
    isInFeed: position !== null,
    hasEvent: event !== null,
    emission,
    states: new Map(rows.map(({ sink, state }) => [sink, state])),
  }
}

const contentOf = ({ event }: Match) => canonicalJson(Struct.omit(event, ["block", "transaction", "log", "payment"]))

/** Whether two matches of one transaction may report one transfer, although no payment's id tells so. */
const areTwins = (a: Match, b: Match): boolean =>
  (a.payment_id === undefined || b.payment_id === undefined) &&
  (a.network !== b.network || a.monitor !== b.monitor || placeOf(a.event)?.hash !== placeOf(b.event)?.hash) &&
  contentOf(a) === contentOf(b)

const PAGE = 1_000

/** How many applied matches of each network are kept, to tell its chain by. */
const NEIGHBOURS = 8

/** Reads all matches that an action has applied, because their payloads have no index. It keeps what concerns `named`. */
export const surveyApplied = Effect.fnUntraced(function* (
  written: Store,
  names: ReadonlyArray<string>,
  named: ReadonlyArray<Match>,
) {
  const ofTransactions = new Map(
    named.map(({ event }): [string | null | undefined, Array<Match>] => [placeOf(event)?.transaction, []]),
  )
  const oldest = new Map<string, ReadonlyArray<{ readonly pk: number; readonly match: Match }>>()
  for (const name of names) {
    for (let after: string | undefined = ""; after !== undefined;) {
      const values = [name, after]
      const rows: ReadonlyArray<Pick<AppliedRow, "key" | "pk" | "payload">> = yield* written.read(
        "read applied matches",
        (session) =>
          session.all<AppliedRow>(
            `select match_id as "key", delivery_pk as pk, payload from blockwatcher_applied_matches
            where action = ? and match_id > ? and match_id not like 'payment:%' order by match_id limit ${PAGE}`,
            values,
          ),
      )
      for (const { pk, payload } of rows) {
        const match = JSON.parse(payload!) as Match
        const transaction = placeOf(match.event)?.transaction
        if (transaction != null) ofTransactions.get(transaction)?.push(match)
        const kept = [...(oldest.get(match.network) ?? []), { pk: Number(pk), match }]
        oldest.set(match.network, kept.toSorted((a, b) => a.pk - b.pk).slice(0, NEIGHBOURS))
      }
      after = rows[PAGE - 1]?.key
      yield* Effect.yieldNow
    }
  }
  return {
    /** The matches of a network that were applied first. */
    oldestOf: (network: string) => oldest.get(network) ?? [],
    twinsOf: (match: Match) =>
      (ofTransactions.get(placeOf(match.event)?.transaction) ?? []).filter((other) => areTwins(match, other)),
    /** Counts a match that the repair is going to apply. */
    add: (match: Match): void => {
      const transaction = placeOf(match.event)?.transaction
      if (transaction != null) ofTransactions.get(transaction)?.push(match)
    },
  }
})

export type Survey = Effect.Success<ReturnType<typeof surveyApplied>>
