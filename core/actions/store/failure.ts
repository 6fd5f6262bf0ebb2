import { OptimisticLockError } from "@mikro-orm/core"
import { errorText } from "../../base/error-text.ts"
import { codeOf, hasCode, isLock, SQLITE_TRANSIENT, StorageError } from "../../storage/error.ts"
import { isPassing, queryFailed } from "../../storage/postgres/error.ts"
import { type Failure, StoreFailed } from "./error.ts"
import { RUNTIME } from "./name.ts"

const duplicateKeys = new Set(["23505", "SQLITE_CONSTRAINT_UNIQUE", "SQLITE_CONSTRAINT_PRIMARYKEY"])
// The numbers stand for serialization failures, deadlocks and lock timeouts.
const conflicts = new Set(["40001", "40P01", "55P03", ...duplicateKeys])

export const isDuplicateKey = (cause: unknown): boolean => duplicateKeys.has(codeOf(cause))

const failureOf = (cause: unknown): Failure => {
  if (cause instanceof OptimisticLockError) return "conflict"
  if (conflicts.has(codeOf(cause))) return "conflict"
  if (isLock(cause)) return "locked"
  return hasCode(cause, SQLITE_TRANSIENT) || isPassing(queryFailed(cause)) ? "away" : "refused"
}

/** Wraps a thrown error, with a one-line reason. */
export const storeFailed = (store: string, operation: string, cause: unknown): StoreFailed => {
  if (cause instanceof StoreFailed) return cause
  const text = errorText(cause)
  // MikroORM prefixes the database's message with the statement and its values.
  const reason = cause instanceof Error && "query" in cause ? text.slice(text.lastIndexOf(" - ") + 1) : text
  return new StoreFailed({ store, operation, failure: failureOf(cause), reason: reason.trim(), cause })
}

/** The error of an operation of the runtime that has failed in a store. */
export const storageErrorOf =
  (operation: string) =>
  (cause: StoreFailed): StorageError =>
    new StorageError({ operation, reason: cause.message, retryable: cause.failure !== "refused", cause })

/** The error of a start that has failed in a store. */
export const startFailed = storageErrorOf("start the actions")

/** Turns the failure of a read through `Storage` into one of the runtime's store. */
export const asStoreFailed = (cause: Error): StoreFailed =>
  cause instanceof StoreFailed
    ? cause
    : new StoreFailed({ store: RUNTIME, operation: "read matches", failure: "away", reason: cause.message, cause })
