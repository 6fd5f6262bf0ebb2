import { Context, Effect } from "effect"
import type { AuditPage, AuditPageRequest } from "../definitions/audit/entries.ts"
import type { Recorder } from "../definitions/audit/recorder.ts"
import type { InvalidPosition, Refused } from "../definitions/error.ts"
import type { StorageError } from "../storage/error.ts"

export interface AuditLogOperations extends Recorder {
  readonly entries: (request?: AuditPageRequest) => Effect.Effect<AuditPage, Refused | InvalidPosition | StorageError>
}

/**
 * Who changed what. Every runtime provides it. It has a default, so that a program which serves the API over services of
 * its own still can.
 */
export const AuditLog = Context.Reference<AuditLogOperations>("blockwatcher/AuditLog", {
  defaultValue: () => ({
    record: (_, work) => work,
    recordRefusal: () => Effect.void,
    entries: () => Effect.succeed({ entries: [], hasOlder: false }),
  }),
})
