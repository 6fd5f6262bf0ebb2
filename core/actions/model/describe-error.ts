import { Cause, Predicate } from "effect"
import { maskString } from "../../plugin/secrets/mask.ts"
import { nestedFields, statusesAmong } from "./error-fields.ts"

const MAX_CAUSES = 8

/** An error followed by its causes. */
export const causeChain = (error: unknown): ReadonlyArray<unknown> => {
  const chain = [error]
  for (let at = error; Predicate.isObject(at) && chain.length < MAX_CAUSES; chain.push(at)) {
    at = at instanceof AggregateError ? at.errors[0] : at["cause"]
    if (at === undefined) break
  }
  return chain
}

const textOf = (error: unknown, field: "message" | "_tag" | "name" | "code"): string =>
  Predicate.hasProperty(error, field) && typeof error[field] === "string" ? error[field] : ""

/**
 * Describes a thrown value that has no message. Of an object it shows only the status, because other fields may be
 * secret.
 */
const describeValue = (error: unknown): string => {
  if (!Predicate.isObject(error)) return String(error)
  return statusesAmong(nestedFields(error))[0]?.join(" ") ?? "an error without a message"
}

const messageOf = (error: unknown): string => {
  const message = textOf(error, "message")
  // Drizzle's message is only the statement and its values.
  if (Predicate.hasProperty(error, "query") && Predicate.hasProperty(error, "params")) return "a query failed"
  // MikroORM prefixes the database's message with the statement and its values.
  if (Predicate.hasProperty(error, "query")) return message.split(" - ").at(-1)!
  return message || textOf(error, "_tag") || textOf(error, "code") || textOf(error, "name") || describeValue(error)
}

/** Describes an error and its causes for an operator. URLs keep only their origin, because the rest may hold a key. */
export const describeError = (error: unknown): string => {
  const parts: Array<string> = []
  for (const link of causeChain(error)) {
    if (Cause.isUnknownError(link) && link.cause !== undefined) continue
    const message = messageOf(link)
    if (!parts.some((part) => part.includes(message))) parts.push(message)
    // The author of a typed error chose what to show of its cause.
    if (textOf(link, "_tag") !== "" && textOf(link, "message") !== "") break
  }
  // PostgreSQL cannot store NUL.
  return parts
    .join(": ")
    .replaceAll(/\b[a-z]{2,12}:\/\/[^\s"')]*[^\s"'):,.]/gi, maskString)
    .replaceAll("\0", " ")
}
