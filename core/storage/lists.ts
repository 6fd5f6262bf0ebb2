import { setImmediate } from "node:timers/promises"
import type { EntityManager } from "@mikro-orm/core"
import { Struct } from "effect"
import { MAX_SECONDARY } from "../model/cursor.ts"
import { INHERITED, type ListChange, type ListEntry } from "./operations/lists.ts"
import { execute, select } from "./orm.ts"
import type { ResourceChanges } from "./stored.ts"

/** The most values in one entry of the lists' log. A larger change takes several entries. */
const VALUES = 1000

export const valuesOf = (lines: string): ReadonlyArray<string> => (lines === "" ? [] : lines.split("\n"))

export const isAddition = (kind: ListEntry["kind"]): boolean => kind === "add" || kind === "seed"

/**
 * Whether changes only add to or remove from lists that exist. Those are frequent, so they do not make other processes
 * reload all resources.
 */
export const changesOnlyValues = ({ lists = [], ...others }: ResourceChanges): boolean =>
  lists.length > 0 &&
  !lists.some(({ isNew }) => isNew) &&
  Object.values(Struct.omit(others, ["audit", "stamps"])).every(
    (other) => typeof other === "number" || other.length === 0,
  )

export const hasStaleList = async (em: EntityManager, { lists = [] }: ResourceChanges): Promise<boolean> => {
  const newer = "SELECT 1 FROM list_entries WHERE list = ? AND seq > ? LIMIT 1"
  for (const { id, revision } of lists) {
    if (revision !== undefined && (await select(em, newer, id, revision)).length > 0) return true
  }
  return false
}

/** The `min_head` of a new mark on the network `p`: -1 if it is paused or held, or is reading history. */
const MIN_HEAD = `CASE WHEN p.caught_up = 1 AND p.paused = 0
  AND NOT EXISTS (SELECT 1 FROM blockwatcher_holds WHERE holds_networks = 1 AND (p.is_held = 1 OR cause <> 'new_database'))
  THEN NULL ELSE CAST(? AS bigint) END`

/**
 * Marks new entries on a network, so that they count from what it has not committed. In a primary that is partly
 * committed, both the added and the removed values count.
 */
const MARK = `INSERT INTO list_marks (network, seq, adds_from, removes_from, since, is_open, changed_at, min_head, is_backdated)
  SELECT n.id, e.seq, COALESCE(p.minted_primary + CASE p.minted_secondary WHEN ${MAX_SECONDARY} THEN 1 ELSE 0 END, 0),
    COALESCE(p.minted_primary + 1, 0), CASE e.kind WHEN 'add' THEN CAST(? AS bigint) END, 1,
    CAST(? AS bigint), ${MIN_HEAD}, CAST(? AS integer)
  FROM networks n LEFT JOIN pipelines p ON p.network = n.id CROSS JOIN list_entries e WHERE n.id = ? AND e.seq > ?`

/**
 * Copies the marks of new entries to a network that does not use their list, and so reads nothing again. They tell it which
 * blocks the list's own network had read, and it finds a head of its own.
 */
const SIBLING_MARK = `INSERT INTO list_marks (network, seq, adds_from, removes_from, is_open, changed_at, min_head, is_backdated)
  SELECT n.id, m.seq, m.adds_from, m.removes_from, 0, m.changed_at, ${MIN_HEAD}, m.is_backdated
  FROM networks n LEFT JOIN pipelines p ON p.network = n.id CROSS JOIN list_marks m
  WHERE n.id = ? AND m.network = ? AND m.seq > ?`

const FIXED_MARK = `INSERT INTO list_marks (network, seq, adds_from, removes_from, is_open)
  SELECT n.id, e.seq, CAST(? AS bigint), CAST(? AS bigint), 1
  FROM networks n CROSS JOIN list_entries e WHERE n.id = ? AND e.seq > ? AND e.kind = ?`

/** Copies marks. One whose `since` is still being read is left out, so that its values count from the beginning. */
const INHERIT = `INSERT INTO list_marks
    (network, seq, adds_from, removes_from, is_open, is_backdated, changed_at, min_head, max_head)
  SELECT CAST(? AS text), m.seq, m.adds_from,
    CASE WHEN e.kind IN ('add', 'seed') AND m.adds_from <= m.removes_from THEN ${INHERITED} ELSE m.removes_from END, 0,
    m.is_backdated, m.changed_at, m.min_head, m.max_head
  FROM list_marks m JOIN list_entries e ON e.seq = m.seq WHERE m.network = ? AND e.list = ? AND m.since IS NULL
  ON CONFLICT (network, seq) DO NOTHING`

/** Makes the entries that come with a move count from a later primary, on a network that has read nothing. */
const POSTPONE = `UPDATE list_marks SET is_open = 0, adds_from = ?,
    removes_from = CASE WHEN e.kind IN ('add', 'seed') THEN ${INHERITED} ELSE ? END,
    min_head = (SELECT ${MIN_HEAD} FROM pipelines p WHERE p.network = ?)
  FROM list_entries e WHERE e.seq = list_marks.seq AND network = ? AND e.list = ? AND e.seq > ? AND removes_from = 0`

const APPEND = "INSERT INTO list_entries (seq, list, kind, lines, forgets) VALUES (?, ?, ?, ?, ?)"

const CLOSED_MARK = "INSERT INTO list_marks (network, seq, adds_from, removes_from, is_open) VALUES (?, ?, 0, 0, 0)"

/** Returns a function that gives fixed marks to the entries after `seq`. See `ListMark` for their numbers. */
const fixedMarker = (em: EntityManager) => {
  /**
   * The last committed primary of each network. It is read once, so that both halves of a move count from the same
   * primary.
   */
  const committedOf = new Map<string, number>()
  return async (network: string, head: number, seq: number) => {
    if (!committedOf.has(network)) {
      const [row] = await select(em, "SELECT minted_primary FROM pipelines WHERE network = ?", network)
      committedOf.set(network, Number(row?.["minted_primary"] ?? -1))
    }
    const committed = committedOf.get(network)!
    const from = Math.max(head, committed) + 1
    await execute(em, FIXED_MARK, from, committed, network, seq, "add")
    await execute(em, FIXED_MARK, from + 1, from, network, seq, "remove")
  }
}

/** Appends to the log. The caller holds the lock of the resources, so entries commit in the order of their numbers. */
export const changeLists = async (
  em: EntityManager,
  { lists = [], deleteLists = [], inheritances = [] }: ResourceChanges,
  now: number,
) => {
  if (lists.length + deleteLists.length + inheritances.length === 0) return
  let seq = Number((await select(em, "SELECT max(seq) AS seq FROM list_entries"))[0]!["seq"] ?? 0)
  const lastStored = seq
  const append = (list: string, kind: ListEntry["kind"], lines = "", forgets = false) =>
    execute(em, APPEND, ++seq, list, kind, lines, Number(forgets))
  const appendValues = async (
    list: string,
    kind: ListEntry["kind"],
    values: ReadonlyArray<string>,
    forgets = false,
  ) => {
    for (let i = 0; i < values.length; i += VALUES) {
      if (i > 0) await setImmediate()
      await append(list, kind, values.slice(i, i + VALUES).join("\n"), forgets)
    }
  }
  for (const id of deleteLists) {
    await execute(
      em,
      `DELETE FROM list_marks
        WHERE network IN (SELECT id FROM networks) AND seq IN (SELECT seq FROM list_entries WHERE list = ?)`,
      id,
    )
    await execute(em, "DELETE FROM list_entries WHERE list = ?", id)
    await append(id, "delete")
  }
  const markAfterHead = fixedMarker(em)
  /** The time of a change on a network, and its `min_head` if that is not reading. Both are null if it records no head. */
  const headTerms = (change: ListChange | undefined, network: string) =>
    change?.recordsHeadOn?.includes(network) ? [now, -1] : [null, null]
  // Removals come first, so that a value which moves is never seen in both lists.
  for (const change of lists.toSorted((a, b) => Math.sign(b.remove.length) - Math.sign(a.remove.length))) {
    const { id, add, remove, networks, recordsHeadOn = [], heads, since = null, isNew, isSeed, forgets } = change
    if (isNew) await append(id, "create")
    const before = seq
    await appendValues(id, isSeed ? "seed" : "add", add)
    await appendValues(id, isSeed ? "unseed" : "remove", remove, forgets)
    const isBackdated = Number(since !== null)
    for (const network of networks) {
      const head = heads?.get(network)
      if (head === undefined)
        await execute(em, MARK, since, ...headTerms(change, network), isBackdated, network, before)
      else await markAfterHead(network, head, before)
    }
    const user = recordsHeadOn.find((network) => networks.includes(network))
    for (const network of user === undefined ? [] : recordsHeadOn) {
      if (!networks.includes(network)) await execute(em, SIBLING_MARK, -1, network, user, before)
    }
  }
  for (const { list, from, to, next } of inheritances) {
    const change = lists.find(({ id }) => id === list)
    const [, minHead] = headTerms(change, to)
    await execute(em, POSTPONE, next, next, minHead, from, to, list, lastStored)
    await execute(em, INHERIT, to, from, list)
  }
  for (const [network, list] of new Map(inheritances.map((one) => [one.to, one.list]))) {
    await append(list, "add")
    await execute(em, CLOSED_MARK, network, seq)
  }
}

export const removeListMarks = (em: EntityManager, network: string) =>
  execute(em, "DELETE FROM list_marks WHERE network = ?", network)
