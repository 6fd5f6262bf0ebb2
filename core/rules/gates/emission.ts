import { type Cursor, isAfter } from "../../model/cursor.ts"
import type { JsonObject } from "../../model/fields.ts"
import type { Gate } from "../../model/policy.ts"
import type { PaymentDoubt } from "../../model/set-aside.ts"
import { digestId } from "../../model/sink-event.ts"

/** A match to commit, with the sinks to deliver it to. */
export interface NewMatch {
  readonly id: string
  readonly monitor: string
  /** The monitor's `matchRevision`. */
  readonly revision: string
  readonly cursor: Cursor
  readonly time: number | null
  /** The result of `encodePayload`. */
  readonly payload: string
  /** The payload's event. It is passed on to the deliveries, so that they need not parse the payload. */
  readonly event?: JsonObject | undefined
  readonly sinks: ReadonlyArray<string>
  /** Further sinks, which a silence keeps it from. Their deliveries are stored with that outcome. */
  readonly silenced?: ReadonlyArray<string> | undefined
  /** Those of `sinks` that must get its retraction even if it was not attempted. Their deliveries start as offered. */
  readonly offeredTo?: ReadonlyArray<string> | undefined
  /**
   * Why the predicate failed on this event, if it did. The deliveries are then committed as dead letters with this
   * reason, and the match is not shown in the feed.
   */
  readonly failure?: string
  /** Set for a payment about which a change of a list or monitor decides. The commit may set it aside. */
  readonly doubt?: PaymentDoubt
  /** Set by the commit for a payment that these ledgers get only as a dead letter. It is not shown in the feed. */
  readonly setAside?: { readonly ledgers: ReadonlyArray<string>; readonly reason: string }
  /** Set for a hit of a gated monitor. The gate decides in the same transaction whether it becomes a match. */
  readonly gate?: {
    readonly gate: Gate
    readonly key: string
    readonly amount?: bigint | undefined
    readonly value?: string | undefined
  }
  /** The id of the alert's series, for a match that fires or resolves an alert. */
  readonly series?: number
  /** Set to start a new life of the match, and so to deliver it again, even if it is canonical. */
  readonly isRepeat?: boolean
  /** Set for a match that was committed before, and now goes to sinks whose silence has ended or that a backfill names. It adds no feed item. */
  readonly isUnsilenced?: boolean
}

/** A match that starts a new life, unless it is unsilenced. */
export interface OpenedMatch {
  readonly match: NewMatch
  readonly life: number
  /** The key of the match's row, if it has one already. */
  readonly pk?: number
}

/** The unit that is committed, delivered and retracted: one match, or the members of a gate's emission. */
export interface Emission {
  readonly members: ReadonlyArray<OpenedMatch>
  readonly sinks: ReadonlyArray<string>
  /** The id that several members share in the feed, and the digest of their deliveries. Null for one member. */
  readonly emission: string | null
  /** The cursor of the newest member, under which the deliveries of all members are stored. Null for one member. */
  readonly kept: Cursor | null
  /** Whether the checkpoint waits for its deliveries. */
  readonly slot: boolean
}

export const newestOf = (members: ReadonlyArray<{ readonly cursor: Cursor }>): Cursor =>
  members.reduce((newest, { cursor }) => (isAfter(cursor, newest) ? cursor : newest), members[0]!.cursor)

/**
 * Builds the `Emission` of some matches. The checkpoint does not wait for the deliveries of a gate, because the gate's
 * hits are stored themselves.
 */
export const emissionOf = (members: ReadonlyArray<OpenedMatch>, slot: boolean): Emission => {
  const first = members[0]!.match
  const several = members.length > 1
  return {
    members,
    sinks: first.sinks,
    emission: several ? digestId(members.map(({ match, life }) => ({ matchId: match.id, life }))) : null,
    kept: several ? newestOf(members.map(({ match }) => match)) : null,
    slot: slot && !several && first.gate === undefined && first.series === undefined,
  }
}

/** Removes duplicates, and predicate failures of monitors without sinks. */
export const distinct = (matches: ReadonlyArray<NewMatch>): ReadonlyArray<NewMatch> => {
  const seen = new Set<string>()
  return matches.filter(({ id, failure, sinks }) => {
    if (seen.has(id) || (failure !== undefined && sinks.length === 0)) return false
    seen.add(id)
    return true
  })
}
