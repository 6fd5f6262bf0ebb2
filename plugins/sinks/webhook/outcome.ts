import { type DeliveryError, type HttpResponse, retryAfterMs, TooLarge } from "../../../core/plugin/index.ts"
import { outcomeOfStatus, statusInTeamsBody } from "../../shared/http.ts"

/** How receivers say in a 400 or 422 that a message is too long. Slack says only `invalid_blocks`. */
const TOO_LONG =
  /too[ _-]?(?:long|large|big)|or fewer in length|max(?:imum)?[ _-]?(?:length|size)|exceed.{0,40}(?:length|size|characters|bytes)|(?:length|size).{0,40}exceed|too_many_attachments|invalid_blocks/i

/** The wait in ms that a body asks for. Discord and Telegram give it there, in seconds. */
const waitInBody = (text: string): number | null => {
  const seconds = /"retry_after"\s*:\s*(\d{1,9}(?:\.\d+)?)/.exec(text)?.[1]
  return seconds === undefined ? null : Math.ceil(Number(seconds) * 1_000)
}

/**
 * What a reason says of a redirect, and nothing for another status. Only 307 and 308 ask for the same request again.
 * Receivers such as Google Apps Script send the others after they have done the work.
 */
export const noteOnRedirect = (status: number): string => {
  if (status === 307 || status === 308) return " (redirects are not followed, so set url to the final address)"
  return status >= 301 && status <= 303
    ? " (the receiver may have acted, so check it before a replay; redirects are not followed)"
    : ""
}

/** Classifies a response: null for success, otherwise the delivery error. */
export const outcomeOf = (
  response: HttpResponse,
  explain: (body: string) => string,
  now: number,
  isDigest: boolean,
): DeliveryError | null => {
  const text = Buffer.from(response.body).toString()
  const status = response.status === 200 ? (statusInTeamsBody(text) ?? 200) : response.status
  if (status >= 200 && status < 300) return null
  const reason = explain(text)
  if (isDigest && (status === 400 || status === 422) && TOO_LONG.test(text)) return new TooLarge({ reason })
  return outcomeOfStatus(status, reason, retryAfterMs(response.headers["retry-after"], now) ?? waitInBody(text))
}
