/*
 * Reads what is stored about the ids that an operator gives to `actions repair`. Each is the id of a match or of a payment.
 *
 * The action keeps a row for each match that it has applied. Several matches can report one payment, so it also keeps a
 * record for each applied payment, which names the match that was applied and all others that report it. Rows are stored
 * under the action's name at that time, which may be one that this program no longer declares.
 */
import { Effect } from "effect"
import type { Match } from "../../model/sink-event.ts"
import { matchType } from "../../storage/events.ts"
import type { MatchRow } from "../../storage/operations/match-search.ts"
import type { Action } from "../define/action.ts"
import { type AppliedRow, paymentKey, type PaymentRecord, readApplied } from "../store/applied.ts"
import { findStoredMatches, readRecords } from "./credits.ts"
import type { UndeclaredNames } from "./former-names.ts"
import type { ChainInquiry, RepairParts } from "./parts.ts"
import { type KnownDelivery, readKnownDeliveries } from "./survey.ts"

/** One repair of named matches. */
export interface Request extends RepairParts {
  readonly action: Action
  /** Whether the operator has corrected their tables already, so that the repair only records that. */
  readonly byHand: boolean
  readonly inquiry: ChainInquiry
}

/** What is stored about a match that the action or the runtime holds. */
export interface KnownMatch {
  readonly id: string
  readonly match: Match
  /** The runtime's copy, unless it was pruned or lost. */
  readonly stored: MatchRow | null
  /** Its deliveries to this action. */
  readonly deliveries: ReadonlyArray<KnownDelivery>
  /** Its row, if the action has applied it. */
  readonly appliedRow: AppliedRow | undefined
  /** The record of its payment, if that is applied. */
  readonly record: (PaymentRecord & { readonly row: AppliedRow }) | undefined
  /** Its row under a name that this program lacks, which may be the action's name before a rename. */
  readonly undeclaredRow: AppliedRow | undefined
}

/** An id whose match nobody holds. Its deliveries may still exist. */
interface UnknownMatch extends Pick<KnownMatch, "id" | "deliveries"> {
  readonly match: undefined
}

export type NamedId = KnownMatch | UnknownMatch

const subscribesTo = ({ action, registry }: Request, monitor: string): boolean =>
  registry.subscribed(action.name, matchType(monitor)) !== undefined

/** Reads the rows that these names of actions have under a key. */
const readRows = ({ written }: Request, names: ReadonlyArray<string>, key: string) =>
  written.read("read applied matches", (session) =>
    readApplied(
      session,
      names.map((action) => ({ action, key })),
    ),
  )

/** Reads what is stored about a match. `rowKey` is the key of its row, which a payment's record may give. */
const readMatch = Effect.fnUntraced(function* (
  id: string,
  undeclared: UndeclaredNames,
  request: Request,
  rowKey = id,
): Effect.fn.Return<NamedId, Error> {
  const { action, registry, runtime, storage } = request
  const names = registry.namesOf(action.name)
  const deliveries = yield* runtime.read("read deliveries", (session) => readKnownDeliveries(session, [id], names))
  const [declaredRow] = yield* readRows(request, names, rowKey)
  const hasReachedAction = declaredRow !== undefined || deliveries.length > 0
  const [undeclaredRow] = hasReachedAction ? [] : yield* readRows(request, undeclared.all, rowKey)
  const stored = yield* storage.matchById(id)

  const payload = (declaredRow ?? undeclaredRow ?? stored)?.payload
  if (payload == null) return { id, deliveries, match: undefined }
  const match = JSON.parse(payload) as Match

  // After a rename without `formerly`, the action inherits the rows of its old name for the monitors that it still takes.
  const isInherited =
    undeclaredRow !== undefined &&
    undeclared.former.includes(undeclaredRow.action) &&
    subscribesTo(request, match.monitor)
  const appliedRow = isInherited ? undeclaredRow : declaredRow

  const recordNames = isInherited ? [undeclaredRow.action] : [...names, ...undeclared.former]
  const recordRows =
    match.payment_id === undefined ? [] : yield* readRows(request, recordNames, paymentKey(match.payment_id))
  const recordRow = recordRows.find((row) => names.includes(row.action)) ?? recordRows[0]
  const record = recordRow && { ...(JSON.parse(recordRow.payload!) as PaymentRecord), row: recordRow }
  return { id, match, stored, deliveries, appliedRow, record, undeclaredRow }
})

/** Finds the keys of the matches that these payments stand for: the applied match, or else those that the runtime holds. */
const findMatchesOfPayments = Effect.fnUntraced(function* (
  paymentIds: ReadonlyArray<string>,
  undeclared: UndeclaredNames,
  request: Request,
) {
  const { action, registry, runtime, written } = request
  const records = yield* readRecords(written, [...registry.namesOf(action.name), ...undeclared.former], paymentIds)
  const unappliedIds = new Set(paymentIds.filter((id) => !records.has(id)))
  const stored = yield* findStoredMatches(runtime, unappliedIds)
  const subscribed = stored.filter(({ monitor }) => subscribesTo(request, monitor))

  const keysByPayment = new Map<string | undefined, ReadonlyArray<string>>()
  for (const [paymentId, matches] of Map.groupBy(subscribed, ({ payment_id }) => payment_id)) {
    const matchIds = matches.map(({ id }) => id)
    keysByPayment.set(paymentId, matchIds)
  }
  for (const [paymentId, record] of records) keysByPayment.set(paymentId, [record.applied.key])
  return keysByPayment
})

/** A row's key is the id of its match, which a space and a suffix may follow. */
const matchIdOf = (rowKey: string): string => rowKey.split(" ")[0]!

/** Reads the matches that these ids name, each once. An id that belongs to no match is tried as that of a payment. */
export const readNamed = Effect.fnUntraced(function* (
  ids: ReadonlyArray<string>,
  undeclared: UndeclaredNames,
  request: Request,
): Effect.fn.Return<ReadonlyArray<NamedId>, Error> {
  const asMatches = yield* Effect.forEach(new Set(ids), (id) => readMatch(id, undeclared, request))
  const unknownIds = asMatches
    .filter(({ match, deliveries }) => match === undefined && deliveries.length === 0)
    .map(({ id }) => id)
  const keysByPayment = yield* findMatchesOfPayments(unknownIds, undeclared, request)

  const byKey = new Map<string, NamedId>()
  for (const named of asMatches) {
    const keys = keysByPayment.get(named.id)
    if (keys === undefined) {
      byKey.set(named.id, named)
      continue
    }
    for (const key of keys) byKey.set(key, yield* readMatch(matchIdOf(key), undeclared, request, key))
  }
  return [...byKey.values()]
})
