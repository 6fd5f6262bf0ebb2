import { readCalls, type RecordedCall } from "./calls.ts"
import { inOneTrip } from "./one-trip.ts"
import { IN_LIST, LIST, type Session } from "./session.ts"

/** Identifies a run of a delivery. */
export interface RunId {
  /** The delivery's key. */
  readonly key: string
  /** The key of its run counter: the match id, or the delivery's key. */
  readonly subject: string
  readonly number: number
}

/** A later run has begun, so this one may no longer write. */
export class Overtaken extends Error {
  override readonly name = "Overtaken"

  constructor() {
    super("a later run took over")
  }
}

/** An earlier run already handled the delivery. */
export class AlreadyHandled extends Error {
  override readonly name = "AlreadyHandled"

  constructor() {
    super("the delivery was handled before")
  }
}

/** The records of several deliveries, by key. */
export interface Records {
  readonly handled: ReadonlySet<string>
  readonly calls: ReadonlyMap<string, ReadonlyArray<RecordedCall>>
}

/** Returns the keys that are already handled. */
export const readHandled = async (session: Session, keys: ReadonlyArray<string>): Promise<ReadonlySet<string>> => {
  const rows = await session.all<{ readonly delivery: string }>(
    `select delivery from blockwatcher_handled_deliveries where delivery ${IN_LIST[session.database]}`,
    [keys],
  )
  return new Set(rows.map(({ delivery }) => delivery))
}

export const readRecords = async (session: Session, keys: ReadonlyArray<string>): Promise<Records> => {
  const [handled, calls] = await inOneTrip(session, (trip) =>
    Promise.all([readHandled(trip, keys), readCalls(trip, keys)]),
  )
  return { handled, calls }
}

/** Returns the latest run numbers, and blocks new runs until the transaction ends. */
export const holdNumbers = async (
  session: Session,
  subjects: ReadonlyArray<string>,
): Promise<ReadonlyMap<string, number>> => {
  const lock = session.database === "postgres" ? "order by subject for update" : ""
  const rows = await session.all<{ readonly subject: string; readonly number: number | string }>(
    `select subject, number from blockwatcher_runs where subject ${IN_LIST[session.database]} ${lock}`,
    [subjects],
  )
  return new Map(rows.map(({ subject, number }) => [subject, Number(number)]))
}

/**
 * Throws `Overtaken` if a later run than this one has begun, and otherwise blocks new runs of its subject until the
 * transaction ends.
 */
export const holdNumber = async (session: Session, { subject, number }: RunId): Promise<void> => {
  if ((await holdNumbers(session, [subject])).get(subject) !== number) throw new Overtaken()
}

/** Deletes the run counters of subjects that will have no more runs. */
export const endNumbers = async (session: Session, subjects: ReadonlyArray<string>): Promise<void> => {
  await session.run(`delete from blockwatcher_runs where subject ${IN_LIST[session.database]}`, [subjects])
}

export const recordHandled = async (session: Session, keys: ReadonlyArray<string>, now: number): Promise<void> => {
  await session.run(
    `insert into blockwatcher_handled_deliveries (delivery, handled_at) select value, ? from ${LIST[session.database]}`,
    [now, keys],
  )
}
