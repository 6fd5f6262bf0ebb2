import type { Endpoint, Warning } from "./connection.ts"
import { FollowError } from "./error.ts"

export interface FeedOptions {
  /**
   * The server or its GraphQL endpoint. In a page, it may be relative. `/graphql` is added only to a URL without a
   * path.
   */
  readonly url: string | URL
  /** An API token. The scope `read` is enough. */
  readonly token?: string | null | undefined
  /** The `position` of the last change that you processed, or "0" for the oldest that is kept. Without it, from now on. */
  readonly after?: string | null | undefined
  /** Ends the loop, without an error. */
  readonly signal?: AbortSignal | undefined
  /** After how long a silent connection is replaced. The default is 25 seconds; the server pings every 12. */
  readonly timeoutMs?: number | undefined
  /**
   * Called for each connection, with the position from which it continues. If you start without `after`, save that
   * position. Otherwise a restart before the first change misses what arrived in between.
   */
  readonly onConnect?: ((position: string) => unknown) | undefined
  /**
   * Called before each new attempt, with the number of failures in a row. Throw to give up. The default logs a warning.
   * The wait is at most 3 seconds.
   */
  readonly onRetry?: ((error: FollowError, failures: number) => unknown) | undefined
  /** Called if a monitor or network that you name, or that the token lists, does not exist. The default throws. */
  readonly onWarning?: ((warning: Warning) => unknown) | undefined
}

/** The longest delay of a timer. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1

const parseUrl = (given: string | URL): URL => {
  const page = (globalThis as { readonly location?: { readonly href: string } }).location?.href
  const text = String(given).replace(/^ws(s?):/, "http$1:")
  const url = URL.canParse(text, page) ? new URL(text, page) : null
  if (url === null || !/^https?:$/.test(url.protocol))
    throw new FollowError("INVALID", "url must be like http://127.0.0.1:4000/graphql")
  if (url.pathname === "/") url.pathname = "/graphql"
  // The server takes only tokens, and `fetch` would fail with the password in its message.
  url.username = url.password = ""
  return url
}

export const DEFAULT_TIMEOUT_MS = 25_000

export const headersOf = (token: FeedOptions["token"]): Record<string, string> => ({
  "content-type": "application/json",
  accept: "text/event-stream",
  ...(token && { authorization: `Bearer ${token}` }),
})

export const endpointOf = ({ url: given, token, timeoutMs = DEFAULT_TIMEOUT_MS }: FeedOptions): Endpoint => {
  const bearer = token?.trim()
  // `fetch` would fail with the token in its message.
  if (bearer && /[^ -~]/.test(bearer)) throw new FollowError("INVALID", "token must be one line of ASCII")
  if (!(timeoutMs > 0)) throw new FollowError("INVALID", "timeoutMs must be above 0")
  const url = parseUrl(given)
  return {
    url,
    post: (body, signal) => fetch(url, { method: "POST", headers: headersOf(bearer), body, signal }),
    hasAnswered: false,
    timeoutMs: Math.min(timeoutMs, MAX_TIMEOUT_MS),
  }
}
