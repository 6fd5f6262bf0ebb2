import type { IncomingHttpHeaders } from "node:http"
import { isIP } from "node:net"
import { isAllowed } from "./origins.ts"
import type { Refusal } from "./reply.ts"

/** The host of a `Host` header or an origin, without port and brackets; null if it is malformed. */
const hostname = (text: string): string | null => {
  const url = URL.parse(text.includes("://") ? text : `http://${text}`)
  return url === null ? null : url.hostname.replace(/^\[|\]$/g, "").toLowerCase()
}

export const isLoopback = (host: string): boolean =>
  host === "localhost" ||
  host.endsWith(".localhost") ||
  host === "::1" ||
  host === "::ffff:127.0.0.1" ||
  (isIP(host) === 4 && host.startsWith("127."))

export interface GuardOptions {
  /** Whether the server is the program's. Its CORS middleware may admit any page, so even an empty list is enforced. */
  readonly isMounted: boolean
  /** Whether requests need a token. Other sites cannot know it, so it makes the host and origin checks unnecessary. */
  readonly hasToken: boolean
  /**
   * The origins whose pages may use the API. If there are any, a server with a token refuses the pages of all others.
   */
  readonly allowedOrigins: ReadonlyArray<string>
}

const isOwnOrigin = (origin: string, { host }: IncomingHttpHeaders): boolean =>
  URL.parse(origin)?.host === host?.toLowerCase()

/**
 * Refuses a request from a page whose origin is not allowed. Browsers do not apply CORS to WebSockets, so the server
 * enforces the list itself.
 */
const refuseUnlisted = (
  { allowedOrigins: allowed, isMounted }: GuardOptions,
  headers: IncomingHttpHeaders,
): Refusal | null => {
  const { origin } = headers
  if ((allowed.length === 0 && !isMounted) || origin === undefined) return null
  if (isOwnOrigin(origin, headers) || isAllowed(allowed, origin)) return null
  return {
    status: 403,
    code: "FORBIDDEN",
    message: `Requests from pages of ${JSON.stringify(origin)} are refused. To allow them, add the origin to ${isMounted ? "the option allowedOrigins" : "BLOCKWATCHER_ALLOWED_ORIGINS"}.`,
  }
}

/** The headers in which reverse proxies and tunnels name the client that they forward. */
const PROXY_HEADERS = ["forwarded", "x-forwarded-for", "x-real-ip"]

/**
 * Protects an open server, which listens only on loopback, from reverse proxies that name their client, and from other sites that are
 * open in a local browser. `Host` reveals DNS rebinding, and `Origin` reveals cross-site requests.
 */
export const guard = (options: GuardOptions, headers: IncomingHttpHeaders): Refusal | null => {
  if (options.hasToken) return refuseUnlisted(options, headers)
  const host = hostname(headers.host ?? "")
  if (host === null || !isLoopback(host)) {
    return {
      status: 403,
      code: "FORBIDDEN",
      message: `This server listens on loopback and answers to localhost and 127.0.0.1 only, not to ${JSON.stringify(headers.host ?? "")}. To serve another name, set BLOCKWATCHER_API_TOKEN.`,
    }
  }
  const proxyHeader = PROXY_HEADERS.find((name) => name in headers)
  if (proxyHeader !== undefined) {
    return {
      status: 403,
      code: "FORBIDDEN",
      message: `This request has the header ${proxyHeader}, so it came through a proxy. Without a token, anyone who reaches that proxy would be an admin. Set BLOCKWATCHER_API_TOKEN.`,
    }
  }
  const { origin } = headers
  if (origin !== undefined && !isOwnOrigin(origin, headers)) {
    return {
      status: 403,
      code: "FORBIDDEN",
      message: `Requests from pages of another origin (${JSON.stringify(origin)}) are refused. To allow them, set BLOCKWATCHER_API_TOKEN and BLOCKWATCHER_ALLOWED_ORIGINS.`,
    }
  }
  const site = headers["sec-fetch-site"]
  if ((site === "cross-site" || site === "same-site") && headers["sec-fetch-mode"] !== "navigate") {
    return { status: 403, code: "FORBIDDEN", message: "Requests from pages of another site are refused." }
  }
  return null
}

/**
 * Whether a request's body is JSON. Nothing else is accepted, because other sites can send forms and plain text without
 * a CORS preflight.
 */
export const isJson = (headers: IncomingHttpHeaders): boolean =>
  /^application\/(graphql\+)?json\s*(;|$)/i.test(headers["content-type"] ?? "")

export const notJson: Refusal = {
  status: 415,
  code: "UNSUPPORTED_MEDIA_TYPE",
  message: "Send operations as JSON, with `content-type: application/json`.",
}
