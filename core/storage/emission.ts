import { type Cursor, isAfter } from "../model/cursor.ts"
import { digestId } from "../model/sink-event.ts"
import type { NewMatch } from "./storage.ts"

/** A match that starts a new life. */
export interface OpenedMatch {
  readonly match: NewMatch
  readonly life: number
}

/** The unit that is minted, delivered and retracted: one match, or the members of a gate's emission. */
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

/** The checkpoint does not wait for the deliveries of a gate, because its hits are stored themselves. */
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
