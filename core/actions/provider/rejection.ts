/*
 * Tells a repeat that the provider has rejected from one that has met an outage. The first parks the delivery, and the
 * second is sent again with the same key. The outcome stays unknown either way, so a wrong answer here moves no money.
 */
import { Cause } from "effect"
import { WrongResult } from "../../plugin/guard/shape.ts"
import { nestedFields, statusesAmong } from "../model/error-fields.ts"
import { isRateLimit } from "./codes.ts"
import { NothingDone } from "./error.ts"

/** The client errors that report a timeout or a rate limit. */
const TRANSIENT_STATUSES = new Set([408, 429, 499])

/** The fields in which an error describes itself. Others may quote the request. */
const DESCRIBING = /^(_tag|cause|name|type|code|message|reason)$/

/** The ways in which an error without a status reports an outage or a rate limit. */
const OUTAGES = [
  /^(ECONN|EPIPE|ENOTFOUND|EAI_AGAIN|E(HOST|NET)UNREACH|UND_ERR_)/,
  /time[d _-]{0,2}out|deadline|abort|socket|connection|network|transport|fetch failed|terminated/i,
  /unavailable|internal|gateway|server.?error|too many requests|\b(5\d\d|408|429|499)\b/i,
  /json|(no|empty|invalid|unexpected) (answer|response)/i,
]

const mayRejectDuplicate = (status: number): boolean => status < 500 && !TRANSIENT_STATUSES.has(status)

/** The status of each `NothingDone` that `Provider.post` has made of an answer. */
export const answeredStatuses = new WeakMap<NothingDone, number>()

/**
 * Whether a repeat's failure may be the provider's rejection of a duplicate. Any failure may be, unless it shows an
 * outage or a rate limit, after which a further repeat can still get an answer.
 */
export const mayBeRejection = (cause: Cause.Cause<unknown>): boolean => {
  const error = Cause.squash(cause)
  if (error instanceof NothingDone)
    return answeredStatuses.has(error) && mayRejectDuplicate(answeredStatuses.get(error)!)
  const fields = nestedFields(error)
  if (isRateLimit(fields)) return false
  const status = statusesAmong(fields)[0]?.[1]
  if (status !== undefined) return mayRejectDuplicate(status)
  // An interrupt or a bug of the program is no answer of the provider.
  if (!Cause.hasFails(cause) || error instanceof WrongResult) return false
  return !fields.some(([name, value]) => DESCRIBING.test(name) && OUTAGES.some((outage) => outage.test(`${value}`)))
}
