/*
 * Judges the errors of an operation without a `refusal` schema. Clients shape their errors in countless ways, so theirs
 * leave the outcome unknown unless they show a refusal.
 *
 * A timeout, a broken connection or a 5xx leaves the outcome unknown. A 4xx, a request that never left, words of a
 * refusal, and the program's own plain error are refusals. After an unanswered request, those that say nothing about it
 * are not.
 */
import { STATUS_CODES } from "node:http"
import { Cause, Predicate } from "effect"
import { causeChain } from "../model/describe-error.ts"
import { type Field, nestedFields, STATUS_NAME, statusesAmong } from "../model/error-fields.ts"
import { isKeyInUse, isRateLimit } from "./codes.ts"
import { NothingDone } from "./error.ts"

/** Names, codes and statuses of errors after which a request may have taken effect. */
const NO_ANSWER =
  /^(\w*(Timeout|Connection)Error|(Abort|Syntax|Schema|Decode)Error|ECONN(RESET|ABORTED)|EPIPE|ETIMEDOUT|UND_ERR_(SOCKET|HEADERS_TIMEOUT|BODY_TIMEOUT))$/

/** The codes of errors for requests that never left. */
const NOT_SENT = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|E(HOST|NET)UNREACH|UND_ERR_CONNECT_TIMEOUT)$/

/** Statuses that say nothing about an earlier request with the same key. */
const NOT_PROCESSED = new Set([401, 403, 404, 409, 429])

const RATE_LIMITED = 429

/** Statuses with which clients and proxies report that they stopped waiting. */
const GAVE_UP = new Set([408, 499])

/** A 5xx status in a text: a number that is no part of a longer one or of an id, and has no currency. */
const STATUS = String.raw`5\d\d(?!\w|[.,-]\d|\s?(?:[$€£%]|(?:usd[ct]?|eur|gbp|cents|dollars|euros)\b))`
const BEFORE_STATUS = String.raw`https?(?:/[\d.]+)?|status|(?<!(?:decline|reason)[ _]?)code|error|failed|response|responded|returned|answered|replied|got|received|gateway|server|upstream`
const PHRASES = Object.entries(STATUS_CODES).flatMap(([status, phrase]) => (status.startsWith("5") ? [phrase] : []))

/**
 * A text that reports a server error. A number from 500 to 599 may be an amount or an id, so the words around it
 * decide.
 */
const SERVER_ERROR = new RegExp(
  [
    String.raw`server[ _-]?error|bad[ _-]?gateway|service[ _-]?(?:temporarily )?unavailable|gateway[ _-]?time-?out|\b5xx\b`,
    String.raw`(?:${BEFORE_STATUS})(?:[\s:="'([_-]{1,4}(?:with|an?|of|is|was)){0,2}[\s:="'([_-]{0,4}${STATUS}`,
    String.raw`(?:GET|POST|PUT|PATCH|DELETE)\W{1,3}\S{0,200}/\S{0,200}[\s:=>(→-]{1,5}${STATUS}`,
    String.raw`\b5\d\d\W{1,3}(?:error|status|response|from|${PHRASES.join("|")})\b`,
    String.raw`^\W?${STATUS}(?!\s*\w)`,
  ].join("|"),
  "i",
)

/**
 * Matches a 5xx status that no word introduces, as in `${status} ${body}`. It must start the text, or follow a colon or
 * an opening bracket. The commonest ones, 502 to 504, also count after a space.
 */
const BARE_STATUS = new RegExp(
  String.raw`(?<!(?:\b(?:id|no|order|invoice|account|user|customer)|#)\W{0,3})(?:(?<=^|[:([]\s?)|(?<=\s)(?=50[234]))${STATUS}(?! (?:is|was|has)\b)`,
  "i",
)
/** Words with which a bare number is more likely an amount, or the provider's code for a refusal. */
const OF_REFUSAL = /funds|balance|amount|limit|insufficient|exceed|minimum|maximum|declin|\b4\d\d\b/i

/** A 4xx that a message quotes, as in `HTTP 429` or `409: …`. */
const QUOTED_STATUS = /(?:^|\b(?:http(?:\/[\d.]+)?|status(?:.?code)?)\W{1,3})(4\d\d)(?![\w.,-]\d|\w| (?:is|was|has)\b)/i

const STATUS_OF_PHRASE = new Map(Object.entries(STATUS_CODES).map(([status, phrase]) => [phrase, status]))

/** The status that a text quotes, or NaN if it has none. */
const statusIn = (text: string): number => Number(QUOTED_STATUS.exec(text)?.[1] ?? STATUS_OF_PHRASE.get(text))

/** The fields in which an error describes itself. Others may quote the request. */
const DESCRIBING = /^(_tag|cause|status(Text)?|error|(error|result)?_?(name|type|code|message|reason))$/i

const SAYS_REFUSED =
  /declin|refus|reject|denied|insufficient|fraud|honou?r|no such|card.?(error|expired)|(expired|stolen|lost).?card|account.{0,12}(closed|frozen)|limit.?exceeded|invalid.?(argument|request|card|account|amount)|failed.?precondition|(http|status|code)\W{1,3}(400|402|422)\b/i

const SAYS_BROKEN =
  /time[d _-]{0,2}out|deadline|unavailable|internal|abort|socket|connection|network.?(error|fail)|fetch failed|terminated|json|(no|empty|invalid|unexpected) (answer|response)|unknown (error|outcome)/i

const textsOf = (error: unknown, ...names: ReadonlyArray<string>): ReadonlyArray<string> =>
  names.flatMap((name) => (Predicate.hasProperty(error, name) && Predicate.isString(error[name]) ? [error[name]] : []))

const namesServerError = (text: string): boolean =>
  SERVER_ERROR.test(text) || (BARE_STATUS.test(text) && !OF_REFUSAL.test(text))

const hasNoAnswer = (error: unknown): boolean => {
  const labels = textsOf(error, "name", "_tag", "type", "code")
  const texts = Predicate.isString(error) ? [error] : [...labels, ...textsOf(error, "message", "reason")]
  return error instanceof NothingDone || labels.some((label) => NO_ANSWER.test(label)) || texts.some(namesServerError)
}

/** Whether a field of a tagged error cannot be a client's error or status. */
const isPlainField = ([name, value]: readonly [string, unknown]): boolean =>
  (typeof value !== "object" || value === null) &&
  !(STATUS_NAME.test(name) && Predicate.isNumber(value)) &&
  (!namesServerError(String(value)) || OF_REFUSAL.test(name) || /id$/i.test(name))

/** Whether the program itself has worded the error: a text, an `Error` with only a message, or a flat tagged error. */
const isProgramsOwn = (error: unknown): boolean => {
  if (!Predicate.isObject(error)) return Predicate.isString(error)
  if (Cause.isUnknownError(error)) return error.cause !== undefined
  const fields = Object.entries(error).filter(([name]) => !["name", "message", "stack", "cause"].includes(name))
  if ("_tag" in error) return fields.every(isPlainField)
  const isBug = [TypeError, RangeError, ReferenceError].some((type) => error instanceof type)
  return error instanceof Error && !isBug && fields.length === 0
}

const describingTexts = (fields: ReadonlyArray<Field>): ReadonlyArray<string> =>
  fields.flatMap(([name, value]) => (DESCRIBING.test(name) ? [`${value}`] : []))

const saysBroken = (text: string): boolean => NO_ANSWER.test(text) || SAYS_BROKEN.test(text) || namesServerError(text)

const showsRefusal = (error: unknown, repeated: boolean): boolean => {
  const chain = causeChain(error)
  if (chain.some(hasNoAnswer)) return false
  const fields = nestedFields(error)
  if (isKeyInUse(fields) || (repeated && isRateLimit(fields))) return false
  const statuses = statusesAmong(fields)
  // Inside a 4xx, a `code` of 530 is the provider's own.
  if (statuses.some(([name, status], i) => status >= 500 && (i === 0 || /status/i.test(name)))) return false
  const status = statuses[0]?.[1]
  const provesNothing = (one: number) => GAVE_UP.has(one) || (repeated && NOT_PROCESSED.has(one))
  if (status !== undefined) return !provesNothing(status)
  const texts = describingTexts(fields)
  if (texts.map(statusIn).some(provesNothing)) return false
  if (texts.some((text) => NOT_SENT.test(text))) return !repeated
  if (texts.some(saysBroken)) return false
  if (repeated && texts.includes("TransportError")) return false
  return texts.some((text) => SAYS_REFUSED.test(text)) || chain.every(isProgramsOwn)
}

/**
 * Whether a failure shows that the provider refused the call. `repeated` says whether an earlier request with the same
 * key may have taken effect.
 */
export const mayBeRefusal = (cause: Cause.Cause<unknown>, repeated: boolean): boolean => {
  const error = Cause.squash(cause)
  const parts = causeChain(error).flatMap((link) => (link instanceof AggregateError ? link.errors : []))
  return [error, ...parts].every((one) => showsRefusal(one, repeated))
}

const mayRejectDuplicate = (status: number): boolean => status < 500 && status !== RATE_LIMITED && !GAVE_UP.has(status)

/** The status of each `NothingDone` that `Provider.post` has made of an answer. */
export const answeredStatuses = new WeakMap<NothingDone, number>()

/**
 * Whether a repeat's failure may be the provider's rejection of a duplicate. Any failure may be, unless it shows an
 * outage or a rate limit, after which a further repeat can still get an answer.
 */
export const mayBeRejection = (cause: Cause.Cause<unknown>): boolean => {
  if (Cause.hasInterruptsOnly(cause)) return false
  if (mayBeRefusal(cause, true)) return true
  const error = Cause.squash(cause)
  const fields = nestedFields(error)
  const texts = describingTexts(fields)
  if (error instanceof NothingDone)
    return answeredStatuses.has(error) && mayRejectDuplicate(answeredStatuses.get(error)!)
  if (isRateLimit(fields)) return false
  const status = statusesAmong(fields)[0]?.[1] ?? texts.map(statusIn).find(Number.isInteger)
  if (status !== undefined) return mayRejectDuplicate(status)
  return !texts.some((text) => NOT_SENT.test(text) || saysBroken(text) || text === "TransportError")
}
