import { Schema } from "effect"
import { replaceMessage } from "../base/replace-message.ts"

/**
 * A database operation failed after its retries. If `retryable`, the same call may succeed later: the database was
 * locked, full or unreachable.
 */
export class StorageError extends Schema.TaggedError<StorageError>()("StorageError", {
  operation: Schema.String,
  reason: Schema.String,
  retryable: Schema.Boolean,
  cause: Schema.optionalKey(Schema.Defect()),
}) {
  override get message() {
    return `storage: ${this.operation}: ${this.reason}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** The writer does not own the network: another claim has a later epoch. Nothing was written here. */
export class NotOwner extends Schema.TaggedError<NotOwner>()("NotOwner", {
  network: Schema.String,
  /** A description of the owner, if known. */
  holder: Schema.optionalKey(Schema.String),
  /** In a cluster: why the owner gave no answer. */
  reason: Schema.optionalKey(Schema.String),
  /** In a cluster: the request reached the owner, and may have been carried out. */
  outcomeUnknown: Schema.optionalKey(Schema.Boolean),
}) {
  override get message() {
    if (this.reason !== undefined) return this.reason
    return `network ${this.network} is run by ${this.holder ?? "another process"}, not by this one; send the request to that process`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** Another process holds an unexpired lease on the network. */
export class Held extends Schema.TaggedError<Held>()("Held", {
  network: Schema.String,
  /** The `holder` of its lease. */
  holder: Schema.String,
}) {
  override get message() {
    return `network ${this.network} is run by ${this.holder}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** Another process changed the resources since they were read. Nothing was written. */
export class StaleResources extends Schema.TaggedError<StaleResources>()("StaleResources", {}) {
  override get message() {
    return "the resources were changed by another process at the same moment; try again"
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

export const writerErrors = {
  closedError: ({ operation }: { readonly operation: string }): StorageError =>
    new StorageError({ operation, reason: "the storage is closed", retryable: false }),
  defectError: ({ operation }: { readonly operation: string }, cause: unknown): StorageError =>
    new StorageError({
      operation,
      reason: `the writer failed unexpectedly: ${String(cause)}`,
      retryable: false,
      cause,
    }),
}

/** The code of a driver's or the system's error, such as `SQLITE_FULL` or `ENOSPC`, or an empty string. */
export const codeOf = (cause: unknown): string =>
  typeof cause === "object" && cause !== null && "code" in cause && typeof cause.code === "string" ? cause.code : ""

export const hasCode = (cause: unknown, prefixes: ReadonlyArray<string>): boolean =>
  prefixes.some((prefix) => codeOf(cause).startsWith(prefix))

/** Whether another connection holds SQLite's lock. */
export const isLock = (cause: unknown): boolean => hasCode(cause, ["SQLITE_BUSY", "SQLITE_LOCKED"])

/** SQLite's errors that may clear by themselves: a full, failing or missing disk, or no memory. */
export const SQLITE_TRANSIENT = ["SQLITE_FULL", "SQLITE_IOERR", "SQLITE_READONLY", "SQLITE_CANTOPEN", "SQLITE_NOMEM"]
