import { Predicate, Schema } from "effect"
import { replaceMessage } from "../../base/replace-message.ts"
import { errorText } from "../../base/error-text.ts"
import { codeOf, StorageError } from "../error.ts"

/** A statement or a connection failed. */
export class QueryFailed extends Schema.TaggedError<QueryFailed>()("QueryFailed", {
  /** The SQLSTATE, the system error code of a failed connection, or an empty string. */
  code: Schema.String,
  reason: Schema.String,
  cause: Schema.optionalKey(Schema.Defect()),
}) {
  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }

  /** The connection was lost, so the statement may or may not have run. */
  get lost(): boolean {
    return isLoss(this)
  }
}

const textOf = (cause: unknown): string => {
  // A host with several addresses fails once per address, and the aggregate error has no message.
  if (cause instanceof AggregateError && cause.message === "") return cause.errors.map(textOf).join("; ")
  return errorText(cause)
}

export const queryFailed = (cause: unknown): QueryFailed => {
  const code = codeOf(cause)
  const text = textOf(cause)
  return new QueryFailed({ code, reason: code === "" || text.includes(code) ? text : `${text} (${code})`, cause })
}

const isSqlState = (code: string): boolean => /^[0-9A-Z]{5}$/.test(code) && /\d/.test(code)
const isOneOf = (code: string, prefixes: ReadonlyArray<string>): boolean => prefixes.some((p) => code.startsWith(p))

export const READ_ONLY = "25006"

// Connection exceptions; server shutdown, crash or start-up; session and transaction timeouts.
const losses = ["0800", "57P01", "57P02", "57P03", "57P05", "25P03", "25P04"]

/** The beginnings of the codes of all errors that may pass by themselves, for storage and for event stores alike. */
const PASSING = [
  ...losses,
  // PgBouncer reports its own failures as 08P01.
  "08",
  // No disk space, memory or connections; a cancelled statement or another intervention; an I/O error.
  "53",
  "57",
  "58",
  // A transaction conflict; a lock timeout.
  "40",
  "55P03",
  // A standby that is not promoted yet, or an old primary.
  READ_ONLY,
  // The network.
  "ECONN",
  "EPIPE",
  "ETIMEDOUT",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "ENOTFOUND",
  "EAI_",
]

// The driver has no codes for these.
const driverLoss =
  /^(Connection terminated|Client (has encountered|was closed)|timeout exceeded|timeout expired|Cannot use a pool)/

/**
 * The error that ends a connection on which the server has stopped answering. It has a field that says so, because
 * MikroORM copies the fields of an error, not its class.
 */
export class Silence extends Error {
  readonly isSilence = true
}

const isDriverLoss = ({ reason, cause }: QueryFailed): boolean =>
  Predicate.hasProperty(cause, "isSilence") || driverLoss.test(reason)

const isLoss = (failed: QueryFailed): boolean =>
  isSqlState(failed.code) ? isOneOf(failed.code, losses) : failed.code !== "" || isDriverLoss(failed)

/** Whether PostgreSQL or its driver reports a failure that may pass by itself. */
export const isPassing = (failed: QueryFailed): boolean => isOneOf(failed.code, PASSING) || isDriverLoss(failed)

export const SERIALIZATION_FAILURE = "40001"
const DEADLOCK_DETECTED = "40P01"

/** Whether the transaction conflicted with another one and can be retried. */
export const isConflict = ({ code }: QueryFailed): boolean =>
  code === SERIALIZATION_FAILURE || code === DEADLOCK_DETECTED

export const classify = (operation: string, failed: QueryFailed): StorageError =>
  new StorageError({
    operation,
    reason: failed.reason,
    retryable: failed.lost || isPassing(failed),
    cause: failed.cause,
  })
