/*
 * Requests one page of a JSON service, and says whether a failure is worth repeating.
 *
 * `readPage` sends the request, with the cached page's ETag unless it is a POST. `Egress` unpacks gzip within
 * `max_bytes`. `readPage` then checks the status, parses the body, and takes the link to the next page from the `Link`
 * header. `nextUrl` resolves such a link, and refuses one to another origin, which would otherwise be sent the credentials.
 *
 * For example, HTTP 304 returns the cached page. HTTP 429 with `Retry-After: 120` fails with a `waitMs` of 120,000, and
 * HTTP 503 without that header with 0. HTTP 404 fails without `waitMs`, because repeating the request would not help.
 */
import { Clock, Effect, Result, Schema } from "effect"
import { Egress, retryAfterMs, tooDeep } from "../../../core/plugin/index.ts"
import { reportsErrors } from "./body.ts"
import type { Settings } from "./config.ts"
import { parseJson } from "./json.ts"

/** A link of RFC 8288: its target, and its parameters up to the next comma outside quotes. */
const LINK = /<([^<>]*)>((?:"(?:[^"\\]|\\.)*"|[^",<])*)/g
const PARAMETER = /;\s*([^\s;="]+)\s*(?:=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s;]*)))?/g

/** The target with the relation `next` in a `Link` header. */
const nextLink = (header: string): string | undefined => {
  for (const [, target, rest] of header.matchAll(LINK)) {
    const parameters = [...rest!.matchAll(PARAMETER)]
    const valueOf = (name: string) => {
      const found = parameters.find(([, key]) => key!.toLowerCase() === name)
      return found?.[2] ?? found?.[3] ?? ""
    }
    // A link with an anchor is about another resource.
    if (valueOf("anchor") === "" && valueOf("rel").toLowerCase().split(/\s+/).includes("next")) return target!.trim()
  }
  return undefined
}

/** Resolves the link to the next page; null if there is none. Fails with the reason. */
export const nextUrl = (link: unknown, current: URL): Result.Result<URL | null, string> => {
  if (link === undefined || link === null || link === "" || link === false) return Result.succeed(null)
  const url = typeof link === "string" ? URL.parse(link, current.href) : null
  if (url === null) return Result.fail("the link to the next page is not a URL")
  // The headers hold credentials for this origin only.
  if (url.origin !== current.origin) return Result.fail(`the next page is not at ${current.origin}, so it is not read`)
  return Result.succeed(Object.assign(url, { username: current.username, password: current.password, hash: "" }))
}

const TIMEOUT_MS = 30_000
const MAX_RETRY_AFTER_MS = 3_600_000

/** A page could not be read. `reason` holds neither the URL's path nor the body, because both can contain secrets. */
export class ReadFailed extends Schema.TaggedError<ReadFailed>()("ReadFailed", {
  reason: Schema.String,
  /** Set if repeating the request may help: the shortest wait that the service allows. */
  waitMs: Schema.optionalKey(Schema.Number),
}) {}

export interface Page {
  readonly json: unknown
  readonly text: string
  /** The unpacked size of the page's body. */
  readonly bytes: number
  readonly etag: string | undefined
  /** The next page, as its `Link` header names it. */
  readonly link: string | undefined
}

const TOO_LARGE = "ask for smaller pages, or raise max_bytes"

/** Says why a body is not JSON, and what to do. It quotes nothing else of the header, which could hold a secret. */
const whyNotJson = (body: Uint8Array, contentEncoding: string): string => {
  const unasked = /\b(br|compress|deflate|zstd)\b/i.exec(contentEncoding)?.[0]
  if (unasked !== undefined)
    return `is compressed with ${unasked}, although only gzip was asked for; have the service send gzip or plain JSON`
  const isGzip = body[0] === 0x1f && body[1] === 0x8b
  return isGzip
    ? 'is in gzip, but lacks the header "Content-Encoding: gzip"; have the service send it, or set url to plain JSON'
    : "is not JSON; check url"
}

const parseBody = Effect.fnUntraced(function* (origin: string, body: Uint8Array, contentEncoding: string) {
  const failed = (what: string) => new ReadFailed({ reason: `the answer of ${origin} ${what}` })
  const text = new TextDecoder().decode(body)
  // The parser's error quotes the body.
  const json = yield* Effect.try({ try: () => parseJson(text), catch: () => failed(whyNotJson(body, contentEncoding)) })
  return json === undefined ? yield* failed(`${tooDeep()}; check url`) : { json, text, bytes: body.length }
})

const adviceFor = (status: number, isPost: boolean): string => {
  if (status >= 300 && status < 400) return "redirects are not followed; set url to the final address"
  if (status === 401 || status === 403)
    return `check the credentials in ${isPost ? "url, headers and body" : "url and headers"}`
  return isPost ? "check url and body" : "check url"
}

/** Requests one page. Returns `cached` if the service says that it is unchanged. */
export const readPage = Effect.fnUntraced(function* (
  url: URL,
  { headers, body: posted, max_bytes: maxBytes }: Settings,
  cached: Page | undefined,
): Effect.fn.Return<Page, ReadFailed, Egress> {
  const egress = yield* Egress
  // For a POST, a condition that holds is an error.
  const condition = posted !== undefined || cached?.etag === undefined ? {} : { "if-none-match": cached.etag }
  const response = yield* egress
    .request({
      ...(posted === undefined ? { method: "GET" } : { method: "POST", body: posted.text }),
      url,
      headers: {
        accept: "application/json",
        ...(posted && { "content-type": "application/json" }),
        ...headers,
        ...condition,
      },
      timeoutMs: TIMEOUT_MS,
      maxBytes,
      overflow: "fail",
      gzip: true,
    })
    .pipe(
      Effect.mapError(
        ({ kind, reason }) =>
          new ReadFailed(
            kind === "timeout" || kind === "transport"
              ? { reason, waitMs: 0 }
              : { reason: kind === "too-large" ? `${reason}; ${TOO_LARGE}` : reason },
          ),
      ),
    )
  const { status, body } = response
  const header = response.headers["link"]
  const link = nextLink(header ?? "")
  if (status === 304 && cached !== undefined) return header === undefined ? cached : { ...cached, link }
  if (status >= 300) {
    const reason = `HTTP ${status} from ${url.origin}`
    const wait = retryAfterMs(response.headers["retry-after"], yield* Clock.currentTimeMillis)
    return yield* wait !== null || status >= 500 || status === 408 || status === 429
      ? new ReadFailed({ reason, waitMs: Math.min(wait ?? 0, MAX_RETRY_AFTER_MS) })
      : new ReadFailed({ reason: `${reason}; ${adviceFor(status, posted !== undefined)}` })
  }
  const content = yield* parseBody(url.origin, body, response.headers["content-encoding"] ?? "")
  if (posted !== undefined && reportsErrors(posted, content.json)) {
    const reason = `the answer of ${url.origin} reports "${posted.errorKey}", so it is not read; check body, and send it with curl to see why`
    return yield* new ReadFailed({ reason, waitMs: 0 })
  }
  return { ...content, etag: response.headers["etag"], link }
})
