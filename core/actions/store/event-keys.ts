/*
 * Stores each keyed event once. Its key is the row `event:<id>` among the handled deliveries. The row stays for ever,
 * because the sweep deletes only the rows that it can name by a delivery. It has a hash of the event's payload, so that a
 * key that is reused for another request is noticed also after the event has been deleted.
 */
import { Iterable } from "effect"
import { codeOf } from "../../storage/error.ts"
import { argumentsHash } from "../model/keys.ts"
import type { StoreFailed } from "./error.ts"
import type { NewEvent } from "./outbox.ts"
import { places, type Session } from "./session.ts"

const KEYS_PER_STATEMENT = 1_000

/** How long a shared transaction waits for a key that another transaction has taken but not committed. */
const SHARED_WAIT = "20ms"
const LOCK_TIMEOUT = "55P03"

const rowOf = ({ id }: NewEvent): string => `event:${id}`

const hashOf = (payload: string): string => argumentsHash(JSON.parse(payload))

/** Inserts the rows of keys, and returns the new ones. They are sorted, so that two batches cannot deadlock. */
const insertKeys = async (session: Session, events: ReadonlyArray<NewEvent>, now: number): Promise<Set<string>> => {
  const taken = new Set<string>()
  const byRow = Map.groupBy(events, rowOf)
  for (const piece of Iterable.chunksOf([...byRow.keys()].toSorted(), KEYS_PER_STATEMENT)) {
    const inserted = await session.all<{ readonly delivery: string }>(
      `insert into blockwatcher_handled_deliveries (delivery, handled_at, payload_hash) values ${places(piece.length, 3)}
        on conflict do nothing returning delivery`,
      piece.flatMap((row) => [row, now, hashOf(byRow.get(row)![0]!.payload)]),
    )
    for (const { delivery } of inserted) taken.add(delivery)
  }
  return taken
}

/** Takes keys within `SHARED_WAIT`. If that fails, the rollback restores the timeout. */
const insertKeysPromptly: typeof insertKeys = async (session, events, now) => {
  if (session.database === "sqlite") return insertKeys(session, events, now)
  const [timeout] = await session.all<{ readonly usual: string }>(
    "select usual, set_config('lock_timeout', ?, true) from current_setting('lock_timeout') usual",
    [SHARED_WAIT],
  )
  const taken = await insertKeys(session, events, now)
  await session.all("select set_config('lock_timeout', ?, true)", [timeout!.usual])
  return taken
}

/**
 * Finds the repeats whose key was first used with another payload. A key from before 0.13.0 has no hash, and can only be
 * compared while its event is stored.
 */
export const findChanged = async (
  session: Session,
  repeats: ReadonlyArray<NewEvent>,
): Promise<ReadonlyArray<NewEvent>> => {
  const firstHashes = new Map<string, string>()
  for (const piece of Iterable.chunksOf(new Set(repeats.map(rowOf)), KEYS_PER_STATEMENT)) {
    const rows = await session.all<{ delivery: string; hash: string | null; payload: string | null }>(
      `select k.delivery, k.payload_hash as hash, e.payload from blockwatcher_handled_deliveries k
        left join blockwatcher_events e on k.payload_hash is null and e.match_id is null
          and e.id = substr(k.delivery, length('event:') + 1)
        where k.delivery in ${places(1, piece.length)}`,
      piece,
    )
    for (const { delivery, hash, payload } of rows) {
      const firstHash = payload === null ? hash : hashOf(payload)
      if (firstHash !== null) firstHashes.set(delivery, firstHash)
    }
  }
  return repeats.filter((event) => {
    const firstHash = firstHashes.get(rowOf(event))
    return firstHash !== undefined && firstHash !== hashOf(event.payload)
  })
}

/**
 * Takes the keys of events, and tells the repeats from the others. A transaction of the program waits for another that holds
 * a key. The store's shared one fails with a conflict instead, because all other writes of the process would wait too, and
 * the holder may be waiting for one of those.
 */
export const takeKeys = async (session: Session, events: ReadonlyArray<NewEvent>, now: number) => {
  const keyed = events.filter(({ isKeyed }) => isKeyed)
  const insert = session.ofProgram === undefined ? insertKeysPromptly : insertKeys
  const unused = keyed.length === 0 ? new Set() : await insert(session, keyed, now)
  const { firsts = [], repeats = [] } = Object.groupBy(events, (event) =>
    !event.isKeyed || unused.delete(rowOf(event)) ? "firsts" : "repeats",
  )
  return { firsts, repeats }
}

/** Whether `takeKeys` has failed because another transaction holds a key. */
export const isKeyHeld = ({ cause }: StoreFailed): boolean => codeOf(cause) === LOCK_TIMEOUT

/** Whether the store has ever had an event with a key. The semicolon is the character after the colon. */
export const hasKeyedEvent = async (session: Session): Promise<boolean> => {
  const select =
    "select 1 as found from blockwatcher_handled_deliveries where delivery > 'event:' and delivery < 'event;'"
  return (await session.all(`${select} order by delivery limit 1`)).length > 0
}
