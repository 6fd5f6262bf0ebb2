import type { EntityManager } from "@mikro-orm/core"
import { Array, type Effect } from "effect"
import { columnsOf, rowOf, type RowOf } from "../columns.ts"
import { AuditEntity } from "../entities/changes.ts"
import type { StorageError } from "../error.ts"
import { execute } from "../orm.ts"
import { all, type Database, type Queries, type Read, run } from "../queries.ts"
import { among, indexedBy, type Sql, sql, unindexed } from "../sql.ts"

/** How an audited operation ended. `REFUSED` changed nothing, and `FAILED` may have done a part of its work. */
export type AuditOutcome = "SUCCEEDED" | "REFUSED" | "FAILED" | "UNKNOWN"

export interface AuditRow {
  /** The row's id. The writer chooses it, so that any server can complete the row, and a repeated write adds none. */
  readonly id: string
  /** The time of the operation, in ms since 1970. */
  readonly time: number
  readonly actor: string
  readonly operation: string
  readonly kind: string | null
  readonly resource: string | null
  /** As JSON: the arguments, and the definition before and after. */
  readonly details: string
  readonly outcome: AuditOutcome
  /** The code of the error. */
  readonly code: string | null
  /** Whether the operation was refused or only a trial. */
  readonly noEffect: boolean
}

export interface AuditFilter {
  readonly by: { readonly column: "actor" | "resource"; readonly value: string } | null
  /** Leaves out the rows without effect. */
  readonly changesOnly: boolean
}

/** A row of the audit log. It has `details` only if it is about a network or a sink, whose configs can hold secrets. */
export interface AuditedConfig extends Pick<AuditRow, "id" | "kind"> {
  readonly seq: number
  readonly details: string | null
}

export interface AuditOperations {
  /** Adds a row, or completes the one with its id. An outcome that is known stays. */
  readonly putAuditRow: (row: AuditRow) => Effect.Effect<void, StorageError>
  /** A page of the audit log, newest first. */
  readonly auditRows: (
    filter: AuditFilter,
    page: { readonly before: number; readonly limit: number },
  ) => Read<ReadonlyArray<AuditRow & { readonly seq: number }>>
  /** The `limit` rows after a `seq`, oldest first. */
  readonly auditedConfigs: (after: number, limit: number) => Read<ReadonlyArray<AuditedConfig>>
  /** Replaces the `details` of a row with a version that has fewer secrets, unless they have changed meanwhile. */
  readonly maskAuditRow: (id: string, details: string, masked: string) => Effect.Effect<void, StorageError>
  /** Among the oldest `limit` rows, deletes those from before a time. Returns their number. */
  readonly pruneAudit: (before: number, limit: number) => Effect.Effect<number, StorageError>
  /** Deletes up to `limit` of an actor's rows without effect, but not the newest `keep`. */
  readonly trimAudit: (actor: string, keep: number, limit: number) => Effect.Effect<void, StorageError>
}

const COLUMNS = "id, created_at, actor, operation, kind, resource, details, outcome, code, no_effect"

const { createdAt, ...audit } = columnsOf(AuditEntity)
const ROW = rowOf({
  ...audit,
  time: createdAt,
  outcome: audit.outcome.narrow<AuditOutcome>(),
  noEffect: audit.noEffect.map(Boolean),
})

const tupleOf = (row: AuditRow) => [
  row.id,
  row.time,
  row.actor,
  row.operation,
  row.kind,
  row.resource,
  row.details,
  row.outcome,
  row.code,
  Number(row.noEffect),
]

const upsert = (rows: string): string => `INSERT INTO blockwatcher_audit (${COLUMNS}) VALUES ${rows}
  ON CONFLICT (id) DO UPDATE SET kind = excluded.kind, resource = excluded.resource, details = excluded.details,
    outcome = excluded.outcome, code = excluded.code, no_effect = excluded.no_effect
  WHERE blockwatcher_audit.outcome = 'UNKNOWN'`

/** Two columns as the expressions that PostgreSQL's indexes are on, so that only one index fits each statement. */
const SEQ = unindexed("seq")
const NO_EFFECT = unindexed("no_effect")

const newest = (index: string, filter: Sql | string): Sql =>
  sql`SELECT ${ROW} FROM blockwatcher_audit ${indexedBy(`blockwatcher_audit_${index}`)}
    WHERE ${filter} = $1 AND ${SEQ} < $2 ORDER BY ${SEQ} DESC LIMIT $3`

export const auditSql = {
  putAuditRow: sql`${upsert("($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)")}`,
  auditRows: newest("effect", NO_EFFECT),
  auditRowsOfActor: newest("actor", "actor = $4 AND no_effect"),
  auditRowsOfResource: newest("resource", "resource = $4 AND no_effect"),
  auditedConfigs: sql`SELECT seq, id, kind, CASE WHEN kind IN ('network', 'sink') THEN details END
    FROM blockwatcher_audit WHERE seq > $1 ORDER BY seq LIMIT $2`,
  maskAuditRow: sql`UPDATE blockwatcher_audit SET details = $3 WHERE id = $1 AND details = $2`,
  pruneAudit: sql`DELETE FROM blockwatcher_audit
    WHERE seq ${among(sql`SELECT seq FROM blockwatcher_audit WHERE seq > 0 ORDER BY seq LIMIT $2`)} AND created_at < $1`,
  trimAudit: sql`DELETE FROM blockwatcher_audit WHERE seq ${among(sql`SELECT seq
    FROM blockwatcher_audit ${indexedBy("blockwatcher_audit_actor")}
    WHERE actor = $1 AND no_effect = 1 ORDER BY ${SEQ} DESC LIMIT $3 OFFSET $2`)}`,
}

/** The text and the values of a statement that puts these rows. */
export const auditStatement = (rows: ReadonlyArray<AuditRow>) =>
  [upsert(rows.map(() => "(?, ?, ?, ?, ?, ?, ?, ?, ?, ?)").join()), ...rows.flatMap(tupleOf)] as const

/** Rows per statement. */
const BATCH = 100

/** Adds rows to the audit log, or completes those with their ids, in the transaction of a change. */
export const putAuditRows = async (em: EntityManager, rows: ReadonlyArray<AuditRow>): Promise<void> => {
  for (const some of Array.chunksOf(rows, BATCH)) await execute(em, ...auditStatement(some))
}

export function* putAuditRow(row: AuditRow): Queries<void> {
  yield* run(auditSql.putAuditRow, ...tupleOf(row))
}

/**
 * The operations on the audit log. Its writes belong to no network. Each is one statement, which commits by itself, so
 * `read` can run it.
 */
export const auditOperations = ({ read }: Database): AuditOperations => ({
  putAuditRow: (row) => read("putAuditRow", () => putAuditRow(row)),

  auditRows: ({ by, changesOnly }, { before, limit }) =>
    read("auditRows", function* () {
      const filtered = { actor: auditSql.auditRowsOfActor, resource: auditSql.auditRowsOfResource }
      const [statement, values] = by === null ? [auditSql.auditRows, []] : [filtered[by.column], [by.value]]
      const found: Array<RowOf<typeof ROW>> = []
      for (const noEffect of changesOnly ? [0] : [0, 1]) {
        found.push(...(yield* ROW.all(statement, noEffect, before, limit, ...values)))
      }
      return found.toSorted((a, b) => b.seq - a.seq).slice(0, limit)
    }),

  auditedConfigs: (after, limit) =>
    read("auditedConfigs", function* () {
      const rows = yield* all<[number, string, string | null, string | null]>(auditSql.auditedConfigs, after, limit)
      return rows.map(([seq, id, kind, details]) => ({ seq, id, kind, details }))
    }),

  maskAuditRow: (id, details, masked) =>
    read("maskAuditRow", function* () {
      yield* run(auditSql.maskAuditRow, id, details, masked)
    }),

  pruneAudit: (before, limit) => read("pruneAudit", () => run(auditSql.pruneAudit, before, limit)),

  trimAudit: (actor, keep, limit) =>
    read("trimAudit", function* () {
      yield* run(auditSql.trimAudit, actor, keep, limit)
    }),
})
