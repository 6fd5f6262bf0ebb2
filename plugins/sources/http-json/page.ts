import { Clock, Effect, Schema } from "effect"
import { retryAfterMs } from "../../../core/plugin/egress/headers.ts"
import { Egress } from "../../../core/plugin/egress.ts"
import type { Settings } from "./config.ts"
import { parseJson } from "./json.ts"

const TIMEOUT_MS = 30_000
const MAX_PAGE_BYTES = 4 * 2 ** 20
const MAX_RETRY_AFTER_MS = 3_600_000

/** `reason` holds neither the URL's path nor the body, because both can contain secrets. */
export class ReadFailed extends Schema.TaggedError<ReadFailed>()("ReadFailed", {
  reason: Schema.String,
  /** Set if repeating the request may help: the shortest wait that the service allows. */
  waitMs: Schema.optionalKey(Schema.Number),
}) {}

export interface Page {
  readonly json: unknown
  readonly bytes: number
  readonly etag: string | undefined
}

const adviceFor = (status: number): string => {
  if (status >= 300 && status < 400) return "redirects are not followed; set url to the final address"
  return status === 401 || status === 403 ? "check the credentials in url and headers" : "check url"
}

/** Requests one page. Returns `cached` if the service says that it is unchanged. */
export const readPage = Effect.fnUntraced(function* (
  url: URL,
  headers: Settings["headers"],
  cached: Page | undefined,
): Effect.fn.Return<Page, ReadFailed, Egress> {
  const egress = yield* Egress
  const condition = cached?.etag === undefined ? {} : { "if-none-match": cached.etag }
  const response = yield* egress
    .request({
      method: "GET",
      url,
      headers: { accept: "application/json", "user-agent": "blockwatcher", ...headers, ...condition },
      timeoutMs: TIMEOUT_MS,
      maxBytes: MAX_PAGE_BYTES,
      overflow: "fail",
    })
    .pipe(
      Effect.mapError(
        ({ kind, reason }) =>
          new ReadFailed(kind === "timeout" || kind === "transport" ? { reason, waitMs: 0 } : { reason }),
      ),
    )
  const { status, body } = response
  if (status === 304 && cached !== undefined) return cached
  if (status >= 300) {
    const reason = `HTTP ${status} from ${url.origin}`
    const wait = retryAfterMs(response.headers["retry-after"], yield* Clock.currentTimeMillis)
    return yield* wait !== null || status >= 500 || status === 408 || status === 429
      ? new ReadFailed({ reason, waitMs: Math.min(wait ?? 0, MAX_RETRY_AFTER_MS) })
      : new ReadFailed({ reason: `${reason}; ${adviceFor(status)}` })
  }
  const json = yield* Effect.try({
    try: () => parseJson(new TextDecoder().decode(body)),
    // The parser's error quotes the body.
    catch: () => new ReadFailed({ reason: `the answer of ${url.origin} is not JSON; check url` }),
  })
  return { json, bytes: body.length, etag: response.headers["etag"] }
})
