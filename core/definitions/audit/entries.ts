import { Clock, Effect, Struct } from "effect"
import { keyOfPageCursor, pageCursor } from "../../base/page-cursor.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import { InvalidPosition, Refused } from "../error.ts"
import type { Json, JsonObject } from "../../model/fields.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { StorageError } from "../../storage/error.ts"
import type { AuditFilter, AuditOutcome, AuditRow } from "../../storage/operations/audit.ts"
import type { Storage } from "../../storage/storage.ts"
import { maskedAgain } from "./mask-again.ts"
import { errorOf } from "./outcome.ts"

/** One entry of the audit log: who asked for which operation, when, and what came of it. */
export interface AuditEntry {
  readonly id: string
  /** Pass it as `before` to read the older entries. */
  readonly cursor: string
  /** When the request was made, in ms since 1970. */
  readonly time: number
  readonly actor: string
  readonly operation: string
  readonly kind: string | null
  readonly resource: string | null
  readonly arguments: JsonObject
  readonly before: Json
  readonly after: Json
  readonly outcome: AuditOutcome
  readonly error: string | null
}

/** Selects a page of the audit log, for `AuditLog.entries`. */
export interface AuditPageRequest {
  /** How many of the newest entries to read. The default is 50. */
  readonly last?: number
  readonly before?: string
  readonly actor?: string
  /** Selects the entries about the resource with this id. It cannot be combined with `actor`. */
  readonly resource?: string
  /** Leaves out refusals and trials. */
  readonly changesOnly?: boolean
}

/** A page of the audit log, as `AuditLog.entries` returns it. */
export interface AuditPage {
  /** The newest entries that were asked for, oldest first. Fewer than `last` if they are large. */
  readonly entries: ReadonlyArray<AuditEntry>
  readonly hasOlder: boolean
}

/** Rows per read. */
const STEP = 100

/** A page ends once its rows are this large. */
const MAX_PAGE_BYTES = 8_000_000

const cursorOf = (seq: number): string => pageCursor("audit", String(seq))

const seqOf = (cursor: string): Effect.Effect<number, InvalidPosition> => {
  const seq = Number(keyOfPageCursor("audit", cursor))
  const reason = "this is not a cursor of the audit log: pass the cursor of an entry, or null to begin with the newest"
  return Number.isSafeInteger(seq) && cursorOf(seq) === cursor ? Effect.succeed(seq) : new InvalidPosition({ reason })
}

const entryOf = ({ seq, details, code, ...row }: AuditRow & { readonly seq: number }): AuditEntry => ({
  ...Struct.omit(row, ["noEffect"]),
  ...(JSON.parse(details) as Pick<AuditEntry, "arguments" | "before" | "after">),
  cursor: cursorOf(seq),
  error: errorOf({ outcome: row.outcome, code }),
})

const filterOf = ({ actor, resource }: AuditPageRequest): AuditFilter["by"] => {
  if (actor !== undefined) return { column: "actor", value: actor }
  return resource === undefined ? null : { column: "resource", value: resource }
}

export const readEntries = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  plugins: Plugins["Service"],
  request: AuditPageRequest,
): Effect.fn.Return<AuditPage, Refused | InvalidPosition | StorageError> {
  const { last = 50, changesOnly = false } = request
  if (request.actor !== undefined && request.resource !== undefined) {
    const problems = [{ path: "resource", message: "cannot be combined with actor; give one of them" }]
    return yield* new Refused({ resource: "the query of the audit log", problems })
  }
  const by = filterOf(request)
  let before = request.before === undefined ? Number.MAX_SAFE_INTEGER : yield* seqOf(request.before)
  const entries: Array<AuditEntry> = []
  // No row has this character, and PostgreSQL would refuse it.
  if (by?.value.includes("\0")) return { entries, hasOlder: false }
  let bytes = 0
  while (true) {
    const limit = Math.min(STEP, last - entries.length) + 1
    const rows = yield* storage.auditRows({ by, changesOnly }, { before, limit })
    for (const row of rows) {
      if (entries.length >= last || bytes > MAX_PAGE_BYTES) return { entries: entries.toReversed(), hasOlder: true }
      entries.push(maskedAgain(plugins, entryOf(row)))
      bytes += row.details.length
      before = row.seq
    }
    if (rows.length < limit) return { entries: entries.toReversed(), hasOlder: false }
  }
})

const PRUNE_EVERY_MS = 60_000
const PRUNE_STEP = 500

/** Deletes old entries, a step a second. It rests for a minute once it has caught up. */
export const pruneAuditLog = (storage: Storage["Service"], retentionMs: number): Effect.Effect<never> => {
  const step = Effect.flatMap(Clock.currentTimeMillis, (now) =>
    storage.pruneAudit(Math.max(0, Math.floor(now - retentionMs)), PRUNE_STEP),
  )
  return backgroundJob("prune the audit log", step, {
    before: "1 second",
    after: (deleted) => (deleted > PRUNE_STEP / 2 ? Effect.void : Effect.sleep(PRUNE_EVERY_MS)),
  })
}
