/* Reads what the two databases know about the matches that an operator has named. */
import { Effect, Stream } from "effect"
import { placeOf } from "../../model/event-place.ts"
import { areEqual, areTwins, factsOf } from "../../model/match-facts.ts"
import type { Match } from "../../model/sink-event.ts"
import type { DeliveryName } from "../model/keys.ts"
import type { Terms } from "../runner/correction.ts"
import { streamApplied } from "../store/applied.ts"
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
  /** Whether it records a correction that was made by hand. */
  readonly byHand: boolean
}

export const readKnownDeliveries = async (
  session: Session,
  matches: ReadonlyArray<string>,
  names: ReadonlyArray<string>,
): Promise<ReadonlyArray<KnownDelivery>> => {
  const rows = await session.all<KnownDelivery & { readonly correction: string | null }>(
    `select d.pk, d.action, d.state, d.attempts, d.code, d.reader as mark, e.id as event, e.kind, e.life,
        case when e.life = 0 then e.payload end as correction from blockwatcher_events e
      cross join blockwatcher_action_deliveries d where e.match_id ${IN_LIST[session.database]} and d.event_seq = e.seq`,
    [matches],
  )
  return rows
    .filter(({ action }) => names.includes(action))
    .map(({ correction, ...row }) => ({
      ...row,
      byHand: correction !== null && (JSON.parse(correction) as { readonly repair?: Terms }).repair?.byHand === true,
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

/** Whether one match is certainly from an earlier block than another. Only times can be compared across chains. */
const precedes = (a: Match, b: Match): boolean => {
  const first = placeOf(a.event)
  const second = placeOf(b.event)
  if (first === null || second === null) return false
  return a.network === b.network || a.monitor === b.monitor || (first.chain !== null && first.chain === second.chain)
    ? first.primary < second.primary
    : (first.time ?? Infinity) < (second.time ?? -Infinity)
}

/** The field that marks the stored payload of a match for which `apply` has never run. */
export const BY_HAND_FIELD = "by_hand"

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
  const unappliedPayments = new Set(named.map(({ payment_id }) => payment_id))
  const earliestRun = new Map<string, Match>()
  const add = (match: Match): void => {
    const transaction = placeOf(match.event)?.transaction
    if (transaction != null) ofTransactions.get(transaction)?.push(match)
  }
  yield* Stream.runForEach(streamApplied(written, names), ({ pk, payload }) =>
    Effect.sync(() => {
      const match = JSON.parse(payload) as Match
      const { network } = match
      add(match)
      unappliedPayments.delete(match.payment_id)
      const kept = [...(oldest.get(network) ?? []), { pk, match }]
      oldest.set(network, kept.toSorted((a, b) => a.pk - b.pk).slice(0, NEIGHBOURS))
      const earliest = earliestRun.get(network)
      if (!(BY_HAND_FIELD in match) && (earliest === undefined || precedes(match, earliest)))
        earliestRun.set(network, match)
    }),
  )
  const removed = new Set<string>()
  const besides = ({ event }: Match) =>
    (ofTransactions.get(placeOf(event)?.transaction) ?? []).filter(({ id }) => !removed.has(id))
  return {
    /** Whether `apply` has run for an earlier block, so that the action was no `Action.make` at this match's time. */
    hasAppliedBefore: (match: Match) => earliestRun.values().some((earliest) => precedes(earliest, match)),
    /** The matches of a network that were applied first. */
    oldestOf: (network: string) => oldest.get(network) ?? [],
    hasPaymentOf: ({ payment_id }: Match) => payment_id !== undefined && !unappliedPayments.has(payment_id),
    twinsOf: (match: Match) => besides(match).filter((other) => areTwins(factsOf(match), factsOf(other))),
    /** How many other applied matches are equal to this one. */
    equalsOf: (match: Match) =>
      new Set(besides(match).flatMap((other) => (areEqual(factsOf(match), factsOf(other)) ? [other.id] : []))).size,
    /** No longer counts a match that the repair is going to revert. */
    remove: ({ id }: Match) => void removed.add(id),
    /** Counts a match that the repair is going to apply. */
    add,
  }
})

export type Survey = Effect.Success<ReturnType<typeof surveyApplied>>
