import type { Types } from "effect"
import type { Emission, NewMatch, OpenedMatch } from "../rules/gates/emission.ts"
import { type EventTerms, goesToOutbox, type NewEvent } from "./events.ts"
import type { Cursor } from "../model/cursor.ts"
import type { DeliveryRow } from "./operations/deliveries.ts"
import type { SilencedDelivery } from "./operations/held-matches.ts"

export interface CommittedMatch extends OpenedMatch {
  readonly pk: number
  /** Its feed position. Null if it is not in the feed. */
  readonly position: number | null
  readonly emission: string | null
  readonly kept: Cursor | null
}

export interface NewDelivery {
  readonly seq: number
  readonly sink: string
  readonly pk: number
  readonly cursor: Cursor
  /** The state in which the delivery is stored. Only deliveries to the outbox sink start as delivered. */
  readonly state: "pending" | "offered" | "delivered" | "dead" | "silenced" | "unconfirmed"
  readonly slot: boolean
  readonly digest: string | null
  /** Set for a dead letter: its sequence number and the match's monitor. */
  readonly dead: { readonly died: number; readonly monitor: string } | null
  /** Why the event could not be judged. An unconfirmed delivery with a reason becomes a dead letter when it is released. */
  readonly reason?: string | undefined
}

/** How many numbers of each kind the rows need. */
export interface RowCounts {
  readonly match: number
  readonly delivery: number
  readonly died: number
  /** How many feed positions the rows need. */
  readonly published: number
}

const isPublished = ({ failure, setAside, isUnsilenced }: NewMatch): boolean =>
  failure === undefined && setAside === undefined && isUnsilenced !== true

export const countRows = (emissions: ReadonlyArray<Emission>): RowCounts => {
  let match = 0
  let delivery = 0
  let died = 0
  let published = 0
  for (const { members, sinks } of emissions) {
    const first = members[0]!
    if (first.pk === undefined) match += members.length
    delivery += members.length * (sinks.length + (first.match.silenced?.length ?? 0))
    if (isPublished(first.match)) published += members.length
    if (first.match.failure !== undefined) died += sinks.length
    if (first.match.setAside === undefined) continue
    delivery += first.match.setAside.ledgers.length
    died += first.match.setAside.ledgers.length
  }
  return { match, delivery, died, published }
}

/** Returns the next number of each kind. */
export type NextNumber = Readonly<Record<keyof RowCounts, () => number>>

/** The rows of a commit, in key order. `undelivered` repeats the rows to send, in the form that workers use. */
export interface CommittedRows {
  readonly matches: ReadonlyArray<CommittedMatch>
  readonly deliveries: ReadonlyArray<NewDelivery>
  readonly undelivered: ReadonlyArray<DeliveryRow>
  readonly silenced: ReadonlyArray<SilencedDelivery>
  readonly events: ReadonlyArray<NewEvent>
}

/** Tells a write which of its recipients wait for confirmations. */
export interface WaitTerms {
  /** Whether the deliveries for a sink or an action wait for confirmations. They are then stored as unconfirmed. */
  readonly mustWait: (recipient: string) => boolean
}

/** The `WaitTerms` of a write. If its caller gives none, nothing waits. */
export const waitTermsOf = ({
  mustWait = () => false,
}: {
  readonly mustWait?: WaitTerms["mustWait"] | undefined
}): WaitTerms => ({ mustWait })

export interface RowTerms extends Partial<EventTerms>, WaitTerms {
  /** How many rows of each sink are offered at once. */
  readonly offer: ReadonlyMap<string, number>
  /** The sinks whose deliveries the checkpoint does not wait for. */
  readonly durable: ReadonlySet<string>
}

const NONE: ReadonlyArray<string> = []

/**
 * Builds the rows for emissions. The deliveries of an emission are ordered by sink, then by member. A delivery to the
 * outbox sink is stored as delivered, with an event.
 */
export const rowsOf = (
  network: string,
  emissions: ReadonlyArray<Emission>,
  terms: RowTerms,
  next: NextNumber,
): CommittedRows => {
  const matches: Array<CommittedMatch> = []
  const deliveries: Array<NewDelivery> = []
  const undelivered: Array<DeliveryRow> = []
  const silenced: Array<SilencedDelivery> = []
  const events: Array<NewEvent> = []
  const offers = new Map(terms.offer)
  for (const { members, sinks, emission, kept, slot } of emissions) {
    const first = matches.length
    for (const { match, life, pk } of members) {
      if (pk !== undefined) continue
      const position = isPublished(match) ? next.published() : null
      matches.push({ match, life, pk: next.match(), position, emission, kept })
    }
    for (const sink of members[0]!.match.silenced ?? NONE) {
      // The members that a gate had stored have no `gate`.
      const gateKey = members.findLast(({ match }) => match.gate !== undefined)?.match.gate?.key
      for (const { match, life, pk } of matches.slice(first)) {
        const cursor = kept ?? match.cursor
        const seq = next.delivery()
        deliveries.push({ seq, sink, pk, cursor, state: "silenced", slot: false, digest: emission, dead: null })
        silenced.push({ seq, sink, pk, cursor, match, life, gateKey })
      }
    }
    const { setAside, monitor, cursor: at } = members[0]!.match
    for (const sink of setAside?.ledgers ?? NONE) {
      const pk = members[0]!.pk ?? matches[first]!.pk
      const dead = { died: next.died(), monitor }
      const { reason } = setAside!
      deliveries.push({
        seq: next.delivery(),
        sink,
        pk,
        cursor: at,
        state: "dead",
        slot: false,
        digest: null,
        dead,
        reason,
      })
    }
    for (const sink of sinks) {
      const isOutbox = goesToOutbox(sink, terms)
      const mustWait = terms.mustWait(sink)
      const holds = slot && !terms.durable.has(sink)
      for (let i = 0; i < members.length; i++) {
        const { match, life } = members[i]!
        const pk = members[i]!.pk ?? matches[first + i]!.pk
        const seq = next.delivery()
        const cursor = kept ?? match.cursor
        const reason = match.failure
        if (mustWait && !isOutbox) {
          deliveries.push({
            seq,
            sink,
            pk,
            cursor,
            state: "unconfirmed",
            slot: false,
            digest: emission,
            dead: null,
            reason,
          })
          continue
        }
        if (reason !== undefined) {
          const dead = { died: next.died(), monitor: match.monitor }
          deliveries.push({ seq, sink, pk, cursor, state: "dead", slot: false, digest: emission, dead, reason })
          continue
        }
        if (isOutbox) {
          deliveries.push({ seq, sink, pk, cursor, state: "delivered", slot: false, digest: emission, dead: null })
          events.push({ monitor: match.monitor, pk, matchId: match.id, life, primary: cursor.primary, emission })
          continue
        }
        const left = offers.get(sink) ?? 0
        if (left > 0) offers.set(sink, left - 1)
        const state = left > 0 || match.offeredTo?.includes(sink) === true ? "offered" : "pending"
        deliveries.push({ seq, sink, pk, cursor, state, slot: holds, digest: emission, dead: null })
        const row: Types.Mutable<DeliveryRow> = {
          seq,
          network,
          sink,
          monitor: match.monitor,
          matchId: match.id,
          life,
          pk,
          revision: match.revision,
          kind: "match",
          cursor,
          state,
          digest: emission,
          attempts: 0,
          slot: holds,
          payload: match.payload,
        }
        if (match.event !== undefined) row.event = match.event
        if (match.time !== null) row.time = match.time
        undelivered.push(row)
      }
    }
  }
  return { matches, deliveries, undelivered, silenced, events }
}
