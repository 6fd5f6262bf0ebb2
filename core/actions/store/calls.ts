import { IN_LIST, type Session } from "./session.ts"

/**
 * The state of a recorded call.
 * - `intent`: it may have been sent, and its outcome is unknown.
 * - `done`, `refused`: the provider's final answer, which reruns get.
 * - `failed`: the action continued after its failure, so reruns get the same failure.
 * - `not_done`: it had no effect, and may be sent again.
 * - `key_spent`: the same, but with a new key.
 */
export type CallState = "intent" | "done" | "refused" | "failed" | "not_done" | "key_spent"

/** A recorded provider call. Unless it is `safe`, it is recorded as an intent before it is sent. */
export interface RecordedCall {
  readonly place: number
  readonly operation: string
  readonly argumentsHash: string
  readonly state: CallState
  /** The JSON of its result, or its encoded failure. */
  readonly result: string | null
  /** The current key of a `keyed` call. Null for other calls, and in rows from before keys could change. */
  readonly key: string | null
  /** The key that a `never` or `safe` call was given, unless that is its `callKey`. */
  readonly givenKey?: string
  /** The time of the first request that may have taken effect, in ms. */
  readonly sentAt: number
}

/** Marks a `givenKey` in the column of keys, because only a `key` allows a repeat. */
const GIVEN = "given "

const keysIn = (column: string | null): Pick<RecordedCall, "key" | "givenKey"> =>
  column?.startsWith(GIVEN) ? { key: null, givenKey: column.slice(GIVEN.length) } : { key: column }

/** The recorded calls of deliveries, by delivery key and in call order. */
export const readCalls = async (
  session: Session,
  deliveries: ReadonlyArray<string>,
): Promise<ReadonlyMap<string, ReadonlyArray<RecordedCall>>> => {
  const calls = new Map<string, Array<RecordedCall>>()
  if (deliveries.length === 0) return calls
  const rows = await session.all<RecordedCall & { readonly delivery: string }>(
    `select delivery, place, operation, arguments_hash as "argumentsHash", state, result, idempotency_key as "key",
        sent_at as "sentAt"
      from blockwatcher_provider_calls where delivery ${IN_LIST[session.database]} order by delivery, place`,
    [deliveries],
  )
  for (const { delivery, ...call } of rows) {
    calls
      .getOrInsert(delivery, [])
      .push({ ...call, ...keysIn(call.key), place: Number(call.place), sentAt: Number(call.sentAt) })
  }
  return calls
}

/** Records a call, or replaces the record with the same index. */
export const recordCall = async (session: Session, delivery: string, call: RecordedCall): Promise<void> => {
  const key = call.givenKey === undefined ? call.key : GIVEN + call.givenKey
  await session.run(
    `insert into blockwatcher_provider_calls
        (delivery, place, operation, arguments_hash, state, result, idempotency_key, sent_at)
      values (?, ?, ?, ?, ?, ?, ?, ?)
      on conflict (delivery, place) do update set operation = excluded.operation,
        arguments_hash = excluded.arguments_hash, state = excluded.state, result = excluded.result,
        idempotency_key = excluded.idempotency_key, sent_at = excluded.sent_at`,
    [delivery, call.place, call.operation, call.argumentsHash, call.state, call.result, key, call.sentAt],
  )
}

/** Records the outcome that an operator found for an intent. Returns false if that intent no longer exists. */
export const resolveIntent = async (
  session: Session,
  delivery: string,
  { place, sentAt }: RecordedCall,
  { state, result }: Pick<RecordedCall, "state" | "result">,
): Promise<boolean> => {
  const changed = await session.run(
    `update blockwatcher_provider_calls set state = ?, result = ?
      where delivery = ? and place = ? and sent_at = ? and state = 'intent'`,
    [state, result, delivery, place, sentAt],
  )
  return changed > 0
}

/**
 * Lets the last call of each delivery be sent again if it was refused. The refusal stays in the row, because a
 * concurrent run may already be making a later call.
 */
export const reopenRefusals = async (session: Session, deliveries: ReadonlyArray<string>): Promise<void> => {
  await session.run(
    `update blockwatcher_provider_calls as c set state = 'key_spent'
      where delivery ${IN_LIST[session.database]} and state = 'refused' and not exists (
        select 1 from blockwatcher_provider_calls later where later.delivery = c.delivery and later.place > c.place)`,
    [deliveries],
  )
}
