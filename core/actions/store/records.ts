import { places, type Session } from "./session.ts"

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

/** A recorded provider call. A `never` call is also recorded as an intent before it is sent. */
export interface RecordedCall {
  readonly place: number
  readonly operation: string
  readonly argumentsHash: string
  readonly state: "intent" | "done"
  /** Its JSON, once it is done. */
  readonly result: string | null
}

/** The records of several deliveries, by key. */
export interface Records {
  readonly handled: ReadonlySet<string>
  readonly calls: ReadonlyMap<string, ReadonlyArray<RecordedCall>>
}

/** Returns the keys that are already handled. */
export const readHandled = async (session: Session, keys: ReadonlyArray<string>): Promise<ReadonlySet<string>> => {
  const rows = await session.all<{ readonly delivery: string }>(
    `select delivery from blockwatcher_handled_deliveries where delivery in ${places(1, keys.length)}`,
    keys,
  )
  return new Set(rows.map(({ delivery }) => delivery))
}

export const readRecords = async (session: Session, keys: ReadonlyArray<string>): Promise<Records> => {
  const handled = await readHandled(session, keys)
  const rows = await session.all<{ readonly [column: string]: unknown }>(
    `select delivery, place, operation, arguments_hash, state, result from blockwatcher_provider_calls
      where delivery in ${places(1, keys.length)} order by delivery, place`,
    keys,
  )
  const calls = Map.groupBy(rows, (row) => row["delivery"] as string)
  return {
    handled,
    calls: new Map(
      [...calls].map(([key, own]) => [
        key,
        own.map((row) => ({
          place: Number(row["place"]),
          operation: row["operation"] as string,
          argumentsHash: row["arguments_hash"] as string,
          state: row["state"] as RecordedCall["state"],
          result: row["result"] as string | null,
        })),
      ]),
    ),
  }
}

/** Returns the latest run numbers, and blocks new runs until the transaction ends. */
export const holdNumbers = async (
  session: Session,
  subjects: ReadonlyArray<string>,
): Promise<ReadonlyMap<string, number>> => {
  const lock = session.database === "postgres" ? "order by subject for update" : ""
  const rows = await session.all<{ readonly subject: string; readonly number: number | string }>(
    `select subject, number from blockwatcher_runs where subject in ${places(1, subjects.length)} ${lock}`,
    subjects,
  )
  return new Map(rows.map(({ subject, number }) => [subject, Number(number)]))
}

/** Like `holdNumbers` for one run. Throws `Overtaken` if a later run has begun. */
export const holdNumber = async (session: Session, { subject, number }: RunId): Promise<void> => {
  if ((await holdNumbers(session, [subject])).get(subject) !== number) throw new Overtaken()
}

/** Deletes the run counters of subjects that will have no more runs. */
export const endNumbers = async (session: Session, subjects: ReadonlyArray<string>): Promise<void> => {
  await session.run(`delete from blockwatcher_runs where subject in ${places(1, subjects.length)}`, subjects)
}

export const recordHandled = async (session: Session, keys: ReadonlyArray<string>, now: number): Promise<void> => {
  await session.run(
    `insert into blockwatcher_handled_deliveries (delivery, handled_at) values ${places(keys.length, 2)}`,
    keys.flatMap((key) => [key, now]),
  )
}

/** Records a call, or updates the record with the same index. */
export const recordCall = async (session: Session, key: string, call: RecordedCall, now: number): Promise<void> => {
  await session.run(
    `insert into blockwatcher_provider_calls (delivery, place, operation, arguments_hash, state, result, sent_at)
      values (?, ?, ?, ?, ?, ?, ?)
      on conflict (delivery, place) do update set state = excluded.state, result = excluded.result`,
    [key, call.place, call.operation, call.argumentsHash, call.state, call.result, now],
  )
}

/** Deletes the intent of a call that had no effect. Returns the number of deleted rows. */
export const forgetIntent = (session: Session, key: string): Promise<number> =>
  session.run(`delete from blockwatcher_provider_calls where delivery = ? and state = 'intent'`, [key])
