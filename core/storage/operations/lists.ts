import { Array, Effect } from "effect"
import { columnsOf, rowOf } from "../columns.ts"
import { ListEntryEntity, ListMarkEntity } from "../entities/lists.ts"
import { all, type Database, type Read, run, type Write } from "../queries.ts"
import type { Owner } from "../network-row.ts"
import { amongJson, JOIN, sql } from "../sql.ts"

/** A change of a list, which is created if it is missing. Values are in their normal form. */
export interface ListChange {
  readonly id: string
  readonly add: ReadonlyArray<string>
  readonly remove: ReadonlyArray<string>
  /** The networks whose monitors use the list. */
  readonly networks: ReadonlyArray<string>
  /** The time in ms from which the added values count, if that is before the change. */
  readonly since?: number
  /** By network: the head after which the whole change counts. Elsewhere, it counts from what is not committed. */
  readonly heads?: ReadonlyMap<string, number>
  /**
   * The networks that record their head at the change, because a payment monitor uses the list. For recipients, they
   * include the other networks of that chain to or from whose ledgers a value may move.
   */
  readonly recordsHeadOn?: ReadonlyArray<string>
  /** Set if the user has decided from when the removals count, so that no payment is set aside for them. */
  readonly forgets?: boolean
  /** The change fails with `StaleResources` unless this is the newest entry of the list. */
  readonly revision?: number
  readonly isNew: boolean
  readonly isSeed: boolean
}

/** Gives a network those marks of a list that it lacks, and that another network of its chain has. */
export interface ListInheritance {
  readonly list: string
  readonly from: string
  readonly to: string
  /** The first primary that the other network has not committed. */
  readonly next: number
}

/** A piece of a change. Lists are stored as one log of these, so a change costs the same in a list of any size. */
export interface ListEntry {
  readonly seq: number
  readonly list: string
  /** `seed` and `unseed` add and remove on behalf of a seed file. */
  readonly kind: "create" | "add" | "remove" | "seed" | "unseed" | "delete"
  /** The values, one per line. An `add` without any announces that the network of its mark has inherited marks. */
  readonly lines: string
  /** Whether it removes values with `afterHead`. */
  readonly forgets?: boolean
}

/**
 * Where an entry counts on one network. An entry without a mark counts from the beginning.
 *
 * The mark of a change after the head is *fixed*: no rollback lowers it, or a value that has moved would be in two lists.
 * An entry only adds or only removes, so its other number is free to show that: `addsFrom` is then above `removesFrom`.
 * For an addition, `removesFrom` is the last primary that was committed at the time.
 */
export interface ListMark {
  readonly network: string
  readonly seq: number
  readonly list: string
  /** The first primary in which added values count. A rollback lowers it, and so does reading back to `since`. */
  readonly addsFrom: number
  /** The first primary in which removed values no longer count. */
  readonly removesFrom: number
  /** The time back to which primaries must still be read. */
  readonly since: number | null
  /** Whether primaries after the change may have been read without it. */
  readonly isOpen: boolean
  /** Whether the change had a `since`, which is cleared once its past is read. */
  readonly isBackdated: boolean
  /**
   * The time of the change in ms, if it records the chain's head. `maxHead` is null until that is found. `minHead` is -1 from
   * the start if the network was paused or was reading history.
   */
  readonly changedAt: number | null
  readonly minHead: number | null
  readonly maxHead: number | null
}

/** The bounds of the chain's head at an entry of the log. They are equal if the head is known exactly. */
export interface ListHeads {
  readonly seq: number
  /** The time in ms at which the node must have been current: that of the change, or of an answer that came late. */
  readonly changedAt: number
  /** It is -1 if no block is known to be older. */
  readonly minHead: number
  readonly maxHead: number
}

/** How long the caller of a change of a list waits for its head. */
export const HEAD_WAIT_MS = 5000

/** The same for the edit of a payment monitor, which may be an emergency. A later head only sets more payments aside. */
const EDIT_WAIT_MS = 1000

/** How often to look for heads that another process has found. */
export const HEAD_POLL = "50 millis"

export const isFixed = ({ addsFrom, removesFrom }: ListMark): boolean => addsFrom > removesFrom

/**
 * The `removesFrom` of an addition that is inherited and not fixed. Its network starts before that mark without any
 * rollback, so only a reorg lowers it.
 */
export const INHERITED = Number.MAX_SAFE_INTEGER

export interface ListOperations {
  readonly listEntries: (after: number, limit: number) => Read<ReadonlyArray<ListEntry>>
  readonly listMarks: (networks: ReadonlyArray<string>, after: number, upTo: number) => Read<ReadonlyArray<ListMark>>
  /** Closes the marks `from` to `to`, inclusive. */
  readonly closeListMarks: (owner: Owner, from: number, to: number) => Write<void>
  readonly putListHeads: (owner: Owner, heads: ReadonlyArray<ListHeads>) => Write<void>
  /**
   * Until when a caller waits for the heads of these entries, and of ended definitions. Only networks count that have an
   * owner and are reading, and of each only the oldest change.
   */
  readonly headDeadlines: (networks: ReadonlyArray<string>, after: number, upTo: number) => Read<ReadonlyArray<number>>
  /** Moves `addsFrom` of the marks back. With `isComplete`, their `since` is cleared. */
  readonly lowerListMarks: (
    owner: Owner,
    marks: ReadonlyArray<{ readonly seq: number; readonly addsFrom: number; readonly isComplete: boolean }>,
  ) => Write<void>
}

const e = columnsOf(ListEntryEntity, "e")
const m = columnsOf(ListMarkEntity, "m")
const ENTRY = rowOf({ ...e, kind: e.kind.narrow<ListEntry["kind"]>(), forgets: e.forgets.map(Boolean) })
const MARK = rowOf({ ...m, list: e.list, isOpen: m.isOpen.map(Boolean), isBackdated: m.isBackdated.map(Boolean) })

export const listSql = {
  listEntries: sql`SELECT ${ENTRY} FROM list_entries e WHERE e.seq > $1 ORDER BY e.seq LIMIT $2`,
  listMarks: sql`SELECT ${MARK} FROM list_marks m ${JOIN} list_entries e ON e.seq = m.seq
    WHERE m.network ${amongJson("$1")} AND m.seq > $2 AND m.seq <= $3 ORDER BY m.seq`,
  closeListMarks: sql`UPDATE list_marks SET is_open = 0 WHERE network = $1 AND seq BETWEEN $2 AND $3`,
  putListHeads: sql`UPDATE list_marks SET min_head = $3, max_head = $4, changed_at = $5 WHERE network = $1 AND seq = $2`,
  headDeadlines: sql`SELECT c.deadline FROM (
      SELECT network, min(changed_at) + ${String(HEAD_WAIT_MS)} AS deadline FROM list_marks
        WHERE network ${amongJson("$1")} AND seq > $2 AND seq <= $3 AND changed_at IS NOT NULL AND min_head IS NULL GROUP BY network
      UNION ALL SELECT network, min(changed_at) + ${String(EDIT_WAIT_MS)} FROM ended_definitions
        WHERE network ${amongJson("$1")} AND head IS NULL GROUP BY network) c
    ${JOIN} pipelines p ON p.network = c.network
    WHERE p.paused = 0 AND p.is_held = 0 AND p.caught_up = 1 AND p.lease_until > 0`,
  lowerListMark: sql`UPDATE list_marks SET adds_from = $3, since = CASE WHEN $4 = 0 THEN since END
    WHERE network = $1 AND seq = $2`,
}

/** The most marks of lists that one transaction changes. */
const MARKS = 200

export const listOperations = ({ read, write }: Database): ListOperations => ({
  listEntries: (after, limit) => read("listEntries", () => ENTRY.all(listSql.listEntries, after, limit)),

  listMarks: (networks, after, upTo) =>
    read("listMarks", () => MARK.all(listSql.listMarks, JSON.stringify(networks), after, upTo)),

  closeListMarks: (owner, from, to) =>
    Effect.asVoid(write("closeListMarks", owner, ({ id }) => run(listSql.closeListMarks, id, from, to))),

  putListHeads: Effect.fnUntraced(function* (owner, heads) {
    for (const some of Array.chunksOf(heads, MARKS)) {
      yield* write("putListHeads", owner, function* ({ id }) {
        for (const { seq, minHead, maxHead, changedAt } of some)
          yield* run(listSql.putListHeads, id, seq, minHead, maxHead, changedAt)
      })
    }
  }),

  headDeadlines: (networks, after, upTo) =>
    read("headDeadlines", function* () {
      const rows = yield* all<readonly [unknown]>(listSql.headDeadlines, JSON.stringify(networks), after, upTo)
      return rows.map(([deadline]) => Number(deadline))
    }),

  lowerListMarks: Effect.fnUntraced(function* (owner, marks) {
    for (const some of Array.chunksOf(marks, MARKS)) {
      yield* write("lowerListMarks", owner, function* ({ id }) {
        for (const { seq, addsFrom, isComplete } of some) {
          yield* run(listSql.lowerListMark, id, seq, addsFrom, Number(isComplete))
        }
      })
    }
  }),
})
