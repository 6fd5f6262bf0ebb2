/*
 * Stores each keyed event once. Its key is the row `event:<id>` among the handled deliveries. The row stays for ever,
 * because the sweep deletes only the rows that it can name by a delivery.
 */
import { Iterable } from "effect"
import { canonicalJson } from "../../model/canonical.ts"
import { codeOf } from "../../storage/error.ts"
import type { StoreFailed } from "./error.ts"
import type { NewEvent } from "./outbox.ts"
import { places, type Session } from "./session.ts"

const KEYS_PER_STATEMENT = 1_000

/** How long a shared transaction waits for a key that another transaction has taken but not committed. */
const SHARED_WAIT = "20ms"
const LOCK_TIMEOUT = "55P03"

const rowOf = ({ id }: NewEvent): string => `event:${id}`

/** Inserts the rows of keys, and returns the new ones. They are sorted, so that two batches cannot deadlock. */
const insertKeys = async (session: Session, rows: ReadonlyArray<string>, now: number): Promise<Set<string>> => {
  const taken = new Set<string>()
  for (const piece of Iterable.chunksOf(rows.toSorted(), KEYS_PER_STATEMENT)) {
    const inserted = await session.all<{ readonly delivery: string }>(
      `insert into blockwatcher_handled_deliveries (delivery, handled_at) values ${places(piece.length, 2)}
        on conflict do nothing returning delivery`,
      piece.flatMap((row) => [row, now]),
    )
    for (const { delivery } of inserted) taken.add(delivery)
  }
  return taken
}

/** Takes keys within `SHARED_WAIT`. If that fails, the rollback restores the timeout. */
const insertKeysPromptly: typeof insertKeys = async (session, rows, now) => {
  if (session.database === "sqlite") return insertKeys(session, rows, now)
  const [timeout] = await session.all<{ readonly usual: string }>(
    "select usual, set_config('lock_timeout', ?, true) from current_setting('lock_timeout') usual",
    [SHARED_WAIT],
  )
  const taken = await insertKeys(session, rows, now)
  await session.all("select set_config('lock_timeout', ?, true)", [timeout!.usual])
  return taken
}

const isSameJson = (one: string, other: string): boolean =>
  one === other || canonicalJson(JSON.parse(one)) === canonicalJson(JSON.parse(other))

/** Finds the repeats whose key has a stored event with another payload. */
export const findChanged = async (
  session: Session,
  repeats: ReadonlyArray<NewEvent>,
): Promise<ReadonlyArray<NewEvent>> => {
  const stored = new Map<string, string>()
  for (const ids of Iterable.chunksOf(new Set(repeats.map(({ id }) => id)), KEYS_PER_STATEMENT)) {
    const rows = await session.all<Pick<NewEvent, "id" | "payload">>(
      `select id, payload from blockwatcher_events where id in ${places(1, ids.length)}`,
      ids,
    )
    for (const { id, payload } of rows) stored.set(id, payload)
  }
  return repeats.filter(({ id, payload }) => !isSameJson(stored.get(id) ?? payload, payload))
}

/**
 * Takes the keys of events, and tells the repeats from the others. A transaction of the program waits for another that holds
 * a key. The store's shared one fails with a conflict instead, because all other writes of the process would wait too, and
 * the holder may be waiting for one of those.
 */
export const takeKeys = async (session: Session, events: ReadonlyArray<NewEvent>, now: number) => {
  const rows = events.filter(({ isKeyed }) => isKeyed).map(rowOf)
  const insert = session.ofProgram === undefined ? insertKeysPromptly : insertKeys
  const unused = rows.length === 0 ? new Set() : await insert(session, rows, now)
  const { firsts = [], repeats = [] } = Object.groupBy(events, (event) =>
    !event.isKeyed || unused.delete(rowOf(event)) ? "firsts" : "repeats",
  )
  return { firsts, repeats }
}

/** Whether `takeKeys` has failed because another transaction holds a key. */
export const isKeyHeld = ({ cause }: StoreFailed): boolean => codeOf(cause) === LOCK_TIMEOUT
