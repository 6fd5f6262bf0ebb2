/*
 * Stores each keyed event once. Its key is the row `event:<id>` among the handled deliveries. The row stays for ever,
 * because the sweeps of all releases delete only the rows that they can name by a delivery.
 */
import { Effect, Iterable } from "effect"
import { canonicalJson } from "../../model/canonical.ts"
import { codeOf } from "../../storage/error.ts"
import type { StoreFailed } from "./error.ts"
import { type NewEvent, writeEvents } from "./outbox.ts"
import { places, type Session } from "./session.ts"

/** The events that were dropped as repeats although the stored event of their key has another payload. */
export type ChangedRepeats = ReadonlyArray<NewEvent>

const KEYS_PER_STATEMENT = 1_000

/** How long a shared transaction waits for a key that another transaction has taken but not committed. */
const SHARED_WAIT = "20ms"
const LOCK_TIMEOUT = "55P03"

const rowOf = ({ id }: NewEvent): string => `event:${id}`

/** Inserts the rows of keys, and returns the new ones. They are sorted, so that two batches cannot deadlock. */
const takeKeys = async (session: Session, rows: ReadonlyArray<string>, now: number): Promise<Set<string>> => {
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
const takeKeysPromptly: typeof takeKeys = async (session, rows, now) => {
  if (session.database === "sqlite") return takeKeys(session, rows, now)
  const [timeout] = await session.all<{ readonly usual: string }>(
    "select usual, set_config('lock_timeout', ?, true) from current_setting('lock_timeout') usual",
    [SHARED_WAIT],
  )
  const taken = await takeKeys(session, rows, now)
  await session.all("select set_config('lock_timeout', ?, true)", [timeout!.usual])
  return taken
}

const isSameJson = (one: string, other: string): boolean =>
  one === other || canonicalJson(JSON.parse(one)) === canonicalJson(JSON.parse(other))

const findChanged = async (session: Session, repeats: ReadonlyArray<NewEvent>): Promise<ChangedRepeats> => {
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

const writingOnce =
  (take: typeof takeKeys) =>
  async (session: Session, events: ReadonlyArray<NewEvent>, now: number): Promise<ChangedRepeats> => {
    const rows = events.filter(({ isKeyed }) => isKeyed).map(rowOf)
    const unused = rows.length === 0 ? new Set() : await take(session, rows, now)
    const { firsts = [], repeats = [] } = Object.groupBy(events, (event) =>
      !event.isKeyed || unused.delete(rowOf(event)) ? "firsts" : "repeats",
    )
    await writeEvents(session, firsts, now)
    return findChanged(session, repeats)
  }

/** Writes the events that are no repeats, in a transaction of the program. It waits for others that hold their keys. */
export const writeOnce = writingOnce(takeKeys)

/**
 * Writes the events that are no repeats, in the store's shared transaction. It fails with a conflict if another transaction
 * holds a key, because all other writes of the process would wait too, and the holder may be waiting for one of those.
 */
export const writeOnceShared = writingOnce(takeKeysPromptly)

/** Whether `writeOnceShared` has failed because another transaction holds a key. */
export const isKeyHeld = ({ cause }: StoreFailed): boolean => codeOf(cause) === LOCK_TIMEOUT

/** Logs repeats with another payload. Keys and payloads may be private, so it names only the events. */
export const warnOfRepeats = (repeats: ChangedRepeats): Effect.Effect<void> =>
  Effect.forEach(
    repeats,
    ({ id, type }) =>
      Effect.logWarning(
        `an event "${type}" repeats the key of event ${id} with another payload, and was dropped; ` +
          "if it is a different request, emit it with a key of its own",
      ),
    { discard: true },
  )
