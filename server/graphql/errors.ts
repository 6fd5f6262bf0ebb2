import { Cause, Effect, Predicate, Struct } from "effect"
import { GraphQLError } from "graphql"
import type {
  ActionNotFound,
  DeliveryNotFound,
  DeliveryRefused,
  InvalidCursor,
  RepairRefused,
  ResultInvalid,
  RetireRefused,
  StoreFailed,
} from "../../core/actions/for-server.ts"
import { errorCodes } from "../../core/base/for-server.ts"
import type {
  Conflict,
  InvalidPosition,
  NotFound,
  NotReplayable,
  Refused,
  StalePosition,
} from "../../core/definitions/for-server.ts"
import { type Problem, problemsText } from "../../core/model/for-server.ts"
import type { SourceError } from "../../core/plugin/for-server.ts"
import type { NotOwner, StorageError } from "../../core/storage/for-server.ts"
import { type Caller, hasScope } from "../access/caller.ts"

/** The errors of the engine's services. */
export type EngineError =
  | Refused
  | Conflict
  | NotFound
  | NotReplayable
  | StalePosition
  | InvalidPosition
  | NotOwner
  | StorageError
  | SourceError
  | ActionNotFound
  | DeliveryNotFound
  | DeliveryRefused
  | InvalidCursor
  | RepairRefused
  | ResultInvalid
  | RetireRefused
  | StoreFailed

const codes = errorCodes satisfies Record<Exclude<EngineError["_tag"], "NotReplayable">, string>

const extensions = (error: EngineError): Record<string, unknown> => {
  switch (error._tag) {
    case "Refused":
    case "ResultInvalid":
      return { code: codes[error._tag], problems: error.problems }
    case "Conflict":
      return { code: codes.Conflict, ...Struct.pick(error, ["conflict", "backlog"]) }
    case "StalePosition":
      return { code: codes.StalePosition, ...Struct.pick(error, ["oldest", "networks", "resets", "resume"]) }
    case "NotOwner":
      return { code: codes.NotOwner, ...(error.outcomeUnknown && { outcomeUnknown: true }) }
    case "NotReplayable":
      return { code: error.code }
    default:
      return { code: codes[error._tag] }
  }
}

/** The message of `StalePosition` names the error's fields, which a client finds in `extensions`. */
const messageOf = (error: EngineError): string => {
  if (error._tag !== "StalePosition") return error.message
  return error.resume === undefined
    ? "items after this position are no longer kept, or the database was restored; continue from extensions.oldest, or from null (now)"
    : "the database was restored; undo the matches that extensions.resets names, and continue from extensions.resume"
}

/** A known error as clients see it: its message, and `extensions.code`. */
export const toGraphQLError = (error: EngineError): GraphQLError =>
  new GraphQLError(messageOf(error), { extensions: extensions(error) })

/** Turns a defect into a log entry, and a client error that reveals only a reference to that entry. */
export const maskDefect = (
  cause: Cause.Cause<unknown>,
): { readonly error: GraphQLError; readonly log: Effect.Effect<void> } => {
  const reference = crypto.randomUUID()
  return {
    error: new GraphQLError(`Something went wrong in the server; its log says more under reference ${reference}.`, {
      extensions: { code: "INTERNAL_SERVER_ERROR", reference },
    }),
    log: Effect.logError("an operation failed unexpectedly", cause).pipe(Effect.annotateLogs({ reference })),
  }
}

/** The error that a caller sees. A public token does not get the database's own words, which can name anything. */
const errorFor = (caller: Caller | undefined, error: EngineError | GraphQLError): GraphQLError => {
  if (error instanceof GraphQLError) return error
  if (error._tag !== "StorageError" || caller === undefined || hasScope(caller, "read")) return toGraphQLError(error)
  return new GraphQLError("The server cannot read its database; try again.", { extensions: extensions(error) })
}

/** The error that clients see for a failed resolver. */
export const fromCause = (
  cause: Cause.Cause<EngineError | GraphQLError>,
  caller: Caller | undefined,
): Effect.Effect<GraphQLError> => {
  const failure = cause.reasons.find(Cause.isFailReason)
  if (failure !== undefined) return Effect.succeed(errorFor(caller, failure.error))
  if (Cause.hasInterruptsOnly(cause)) {
    return Effect.succeed(
      new GraphQLError("The server is shutting down; try again.", { extensions: { code: "UNAVAILABLE" } }),
    )
  }
  const { error, log } = maskDefect(cause)
  return Effect.as(log, error)
}

/** Whether an error is meant for clients, that is, raised by a resolver, the parser or validation. */
export const isExpected = (error: unknown): error is GraphQLError =>
  error instanceof Error &&
  error.name === "GraphQLError" &&
  (!Predicate.hasProperty(error, "originalError") ||
    error.originalError === undefined ||
    isExpected(error.originalError))

/** An INVALID error that lists every problem, for checks that GraphQL's types cannot express. */
export const invalid = (problems: ReadonlyArray<Problem>): GraphQLError =>
  new GraphQLError(problemsText(problems), {
    extensions: { code: "INVALID", problems },
  })
