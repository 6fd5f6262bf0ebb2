/*
 * The table `blockwatcher_applied_matches`, which has two kinds of row for each `whileStanding` action. A match has a row,
 * with the payload that `apply` got, from that call until `revert`. An applied payment has a further row, whose payload is
 * its `PaymentRecord`. 0.9.0 never looks such a row up.
 */
import { hash } from "node:crypto"
import { Effect, Option, Stream } from "effect"
import type { Claimed } from "./claim.ts"
import type { StoreFailed } from "./error.ts"
import { inOneTrip } from "./one-trip.ts"
import { Overtaken } from "./records.ts"
import { IN_LIST, numberOf, type Session, type Value } from "./session.ts"
import type { Store } from "./store.ts"

export interface RowId {
  readonly action: string
  /** A match's id, or a `paymentKey`. It has both for a match that is also applied for another payment. */
  readonly key: string
}

/** A row, with the `pk` and `life` of the delivery that has written it last. */
export interface AppliedRow extends RowId, Pick<Claimed, "pk" | "encoding" | "payload"> {
  readonly life: number
}

/** A match of a payment that an action has got, and whose retraction it has not. */
export interface StandingMatch extends Pick<AppliedRow, "life" | "pk"> {
  /** The id of the runtime's database that has found it. */
  readonly database: number
  readonly network: string
  /** When its delivery found it canonical, in ms. */
  readonly recordedAt: number
}

export interface PaymentRecord {
  /** The row of the match for which `apply` has run. */
  readonly applied: RowId
  /** The payment's standing matches, by their ids. */
  readonly standing: Readonly<Record<string, StandingMatch>>
}

/** The key of a payment's record. The id is hashed, because a source may choose any text. */
export const paymentKey = (payment: string): string => `payment:${hash("sha256", payment, "base64url")}`

export const isSameRow = (a: RowId, b: RowId): boolean => a.key === b.key && a.action === b.action

/** Reads the rows that have one of these actions and one of these keys. */
export const readApplied = async (session: Session, ids: ReadonlyArray<RowId>): Promise<ReadonlyArray<AppliedRow>> => {
  if (ids.length === 0) return []
  const listed = IN_LIST[session.database]
  const rows = await session.all<AppliedRow>(
    `select action, match_id as "key", delivery_pk as pk, life, encoding, payload from blockwatcher_applied_matches
      where action ${listed} and match_id ${listed}`,
    [[...new Set(ids.map(({ action }) => action))], ids.map(({ key }) => key)],
  )
  return rows.map((row) => ({ ...row, pk: Number(row.pk), life: Number(row.life), encoding: numberOf(row.encoding) }))
}

const PAGE = 500

/** Reads the rows of all matches that these actions have applied, a page at a time. */
export const streamApplied = (
  written: Store,
  actions: ReadonlyArray<string>,
): Stream.Stream<{ readonly action: string; readonly pk: number; readonly payload: string }, StoreFailed> =>
  Stream.flatMap(Stream.fromIterable(actions), (action) =>
    Stream.paginate("", (after) =>
      written
        .read("read applied matches", async (session) => {
          const rows = await session.all<Pick<AppliedRow, "key" | "pk" | "payload">>(
            `select match_id as "key", delivery_pk as pk, payload from blockwatcher_applied_matches
            where action = ? and match_id > ? order by match_id limit ${PAGE}`,
            [action, after],
          )
          const matches = rows
            .filter(({ key }) => !key.startsWith("payment:"))
            .map(({ pk, payload }) => ({ action, pk: Number(pk), payload: payload! }))
          return [matches, rows.length < PAGE ? Option.none() : Option.some(rows.at(-1)!.key)] as const
        })
        .pipe(Effect.tap(() => Effect.yieldNow)),
    ),
  )

/** A change of one row. An insert needs the row to be missing, and the others need it to be as it was read. */
export type RowChange =
  | { readonly kind: "insert" | "delete"; readonly row: AppliedRow }
  | { readonly kind: "update"; readonly row: AppliedRow; readonly next: Pick<AppliedRow, "pk" | "life" | "payload"> }

/**
 * The statement of a change, which affects no row if another run has come between. That needs no level of isolation:
 * `read committed` tests the newest row, and the stricter levels report a conflict.
 *
 * @param condition SQL that must hold too
 */
export const statementOf = (
  change: RowChange,
  condition = "true",
): { readonly sql: string; readonly values: ReadonlyArray<Value> } => {
  const { action, key, pk, life, encoding, payload } = change.row
  const where = `where action = ? and match_id = ? and delivery_pk = ? and coalesce(payload, '') = ? and ${condition}`
  const asRead = [action, key, pk, payload ?? ""]
  switch (change.kind) {
    case "insert":
      return {
        sql: `insert into blockwatcher_applied_matches (action, match_id, delivery_pk, life, encoding, payload)
          select ?, ?, ?, ?, ?, ? where ${condition} on conflict do nothing`,
        values: [action, key, pk, life, encoding, payload],
      }
    case "update":
      return {
        sql: `update blockwatcher_applied_matches set delivery_pk = ?, life = ?, payload = ? ${where}`,
        values: [change.next.pk, change.next.life, change.next.payload, ...asRead],
      }
    case "delete":
      return { sql: `delete from blockwatcher_applied_matches ${where}`, values: asRead }
  }
}

/** Writes changes, or throws `Overtaken` if another run has changed one of their rows. */
export const writeChanges = async (session: Session, changes: ReadonlyArray<RowChange>): Promise<void> => {
  if (changes.length === 0) return
  const statements = changes.map((change) => statementOf(change))
  const counts = await inOneTrip(session, (trip) =>
    Promise.all(statements.map(({ sql, values }) => trip.run(sql, values))),
  )
  if (counts.includes(0)) throw new Overtaken()
}

/** Whether another run has changed a row since these changes were decided. */
export const areOutdated = async (session: Session, changes: ReadonlyArray<RowChange>): Promise<boolean> => {
  const rows = await readApplied(
    session,
    changes.map(({ row }) => row),
  )
  return changes.some(({ kind, row }) => {
    const current = rows.find((one) => isSameRow(one, row))
    return kind === "insert" ? current !== undefined : current?.pk !== row.pk || current.payload !== row.payload
  })
}

/** The actions that have applied matches. One index lookup per action. */
export const readAppliers = async (session: Session): Promise<ReadonlyArray<string>> => {
  const rows = await session.all<{ readonly action: string }>(
    `with recursive names (action) as (
      select min(action) from blockwatcher_applied_matches
      union all
      select (select min(a.action) from blockwatcher_applied_matches a where a.action > names.action)
        from names where names.action is not null
    ) select action from names where action is not null`,
  )
  return rows.map(({ action }) => action)
}
