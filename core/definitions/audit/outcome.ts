/* The message of an error may quote the input, with its secrets. So the log keeps only the code. */
import { Cause, Exit, Predicate } from "effect"
import { errorCodes } from "../../base/error-codes.ts"
import type { AuditOutcome, AuditRow } from "../../storage/operations/audit.ts"
import type { Ending } from "./request.ts"

const INTERNAL = "INTERNAL_SERVER_ERROR"

const MEANINGS: Readonly<Record<string, readonly [AuditOutcome, string]>> = {
  UNAUTHENTICATED: ["REFUSED", "the token was removed during the request"],
  UNAVAILABLE: ["REFUSED", "the token could not be checked"],
  FORBIDDEN: ["REFUSED", "the caller lacks the scope"],
  INVALID: ["REFUSED", "the input was invalid"],
  INVALID_POSITION: ["REFUSED", "the cursor was invalid"],
  CONFLICT: ["REFUSED", "it conflicted with the state at the time"],
  NOT_FOUND: ["REFUSED", "what it names did not exist"],
  RETRACTED: ["REFUSED", "the match was retracted"],
  NO_REPLAY_RETRACTED: ["REFUSED", "a retraction cannot be replayed"],
  NO_REPLAY_PAYLOAD: ["REFUSED", "the payload was not kept"],
  NOT_OWNER: ["FAILED", "the network's owner did not carry it out"],
  STORAGE_UNAVAILABLE: ["FAILED", "the database failed"],
  [INTERNAL]: ["FAILED", "the server's log says why"],
}

const field = (value: unknown, name: string): unknown => (Predicate.hasProperty(value, name) ? value[name] : undefined)

/** The ending of a request that failed with an error of the services, or of the API, whose code is in `extensions`. */
export const failureOf = (error: unknown): Ending => {
  const facts = field(error, "extensions") ?? error
  const ofTag: Readonly<Record<string, string>> = errorCodes
  const found = ofTag[String(field(error, "_tag"))] ?? field(facts, "code")
  const code = typeof found === "string" && /^[A-Z_]{1,40}$/.test(found) ? found : INTERNAL
  return { outcome: field(facts, "outcomeUnknown") === true ? "UNKNOWN" : (MEANINGS[code]?.[0] ?? "FAILED"), code }
}

/** The ending of a request with this exit. A result that is a number is recorded as the count of what it affected. */
export const endingOf = (exit: Exit.Exit<unknown, unknown>): Ending => {
  if (Exit.isSuccess(exit)) {
    return { outcome: "SUCCEEDED", after: typeof exit.value === "number" ? { count: exit.value } : null }
  }
  if (Cause.hasInterruptsOnly(exit.cause)) return { outcome: "UNKNOWN" }
  return failureOf(exit.cause.reasons.find(Cause.isFailReason)?.error)
}

/** What went wrong, for people. Null after a success. */
export const errorOf = ({ outcome, code }: Pick<AuditRow, "outcome" | "code">): string | null => {
  if (outcome === "SUCCEEDED") return null
  if (outcome === "UNKNOWN")
    return "the outcome is unknown: it is still running, or its server stopped or did not answer"
  return `${code}: ${MEANINGS[code ?? INTERNAL]?.[1] ?? "it failed"}`
}
