/* Recognises the errors of HTTP clients after which a request may have taken effect. */
import { STATUS_CODES } from "node:http"
import { Cause, Predicate } from "effect"
import { NothingDone } from "./error.ts"
import { causeChain } from "./reason.ts"

/** Names, codes and statuses of errors after which a request may have taken effect. */
const NO_ANSWER =
  /^(\w*(Timeout|Connection)Error|(Abort|Syntax|Schema|Decode)Error|ECONN(RESET|ABORTED)|EPIPE|ETIMEDOUT|UND_ERR_(SOCKET|HEADERS_TIMEOUT|BODY_TIMEOUT))$/

/** Those of errors that say nothing about an earlier request with the same key. */
const NOT_PROCESSED =
  /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|E(HOST|NET)UNREACH|UND_ERR_CONNECT_TIMEOUT|TransportError|HTTP (401|403|404|408|409|429))$/

/** Not a part of a longer number or of an id, and without a currency. */
const STATUS = String.raw`5\d\d(?!\w|[.,-]\d|\s?(?:[$€£%]|(?:usd[ct]?|eur|gbp|cents|dollars|euros)\b))`
const BEFORE_STATUS = String.raw`https?(?:/[\d.]+)?|status|(?<!(?:decline|reason)[ _]?)code|error|failed|response|responded|returned|answered|replied|got|received|gateway|server|upstream`
const PHRASES = Object.entries(STATUS_CODES).flatMap(([status, phrase]) => (status.startsWith("5") ? [phrase] : []))

/** A number between 500 and 599 may be an amount or an id, so the words around it decide. */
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

/** Where a status is put without a word for it, as in `${status} ${body}`. The commonest ones count anywhere. */
const BARE_STATUS = new RegExp(
  String.raw`(?<!(?:\b(?:id|no|order|invoice|account|user|customer)|#)\W{0,3})(?:(?<=^|[:([]\s?)|(?<=\s)(?=50[234]))${STATUS}(?! (?:is|was|has)\b)`,
  "i",
)
/** Words with which a bare number is more likely an amount, or the provider's code for a refusal. */
const OF_REFUSAL = /funds|balance|amount|limit|insufficient|exceed|minimum|maximum|declin|\b4\d\d\b/i

const fieldsOf = (value: unknown, ...names: ReadonlyArray<string>): ReadonlyArray<unknown> =>
  names.flatMap((name) => (Predicate.hasProperty(value, name) ? [value[name]] : []))

/** How common HTTP clients identify an error. */
const labelsOf = (error: unknown): ReadonlyArray<string> => [
  ...fieldsOf(error, "name", "_tag", "type", "code").filter(Predicate.isString),
  ...[error, ...fieldsOf(error, "response")]
    .flatMap((value) => fieldsOf(value, "status", "statusCode", "status_code", "httpStatus", "statusText"))
    .filter((status) => Predicate.isNumber(status) || Predicate.isString(status))
    .map((status) => `HTTP ${status}`),
]

const namesServerError = (error: unknown): boolean =>
  [error, ...fieldsOf(error, "message", "reason"), ...labelsOf(error)]
    .filter(Predicate.isString)
    .some((text) => SERVER_ERROR.test(text) || (BARE_STATUS.test(text) && !OF_REFUSAL.test(text)))

/** @param repeated whether an earlier request with the same key may have taken effect */
export const mayBeRefusal = (cause: Cause.Cause<unknown>, repeated: boolean): boolean =>
  !causeChain(Cause.squash(cause))
    .flatMap((error) => (error instanceof AggregateError ? [error, ...error.errors.flatMap(causeChain)] : [error]))
    .some(
      (error) =>
        error instanceof NothingDone ||
        namesServerError(error) ||
        labelsOf(error).some((label) => NO_ANSWER.test(label) || (repeated && NOT_PROCESSED.test(label))),
    )
