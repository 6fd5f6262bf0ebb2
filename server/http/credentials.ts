/*
 * Finds the token of a request. Behind a host's HTTP Basic, a browser needs `authorization` for the host's password, so
 * our pages send their token in a header of their own.
 */
import type { IncomingHttpHeaders, IncomingMessage } from "node:http"
import { Effect } from "effect"
import type { Access } from "../access/access.ts"
import { hasScope } from "../access/caller.ts"
import type { Refusal } from "./reply.ts"

/** The header in which a page sends `Bearer …`, or `none` before its user has entered a token. */
const PAGE_AUTHORIZATION = "blockwatcher-authorization"

export const hasBasic = ({ authorization = "" }: IncomingHttpHeaders): boolean => /^basic /i.test(authorization)

/**
 * The token in the parameter `subscribe_token` of a request's URL, or null. It is for pages of any origin: an EventSource
 * can send no header, and a browser's preflight has none. Such a request has no other credentials, whatever its headers
 * say, and only the scope `subscribe` is accepted there. So a page can neither use what a proxy adds, nor put a secret in
 * the logs by habit. A server without tokens ignores the parameter.
 */
export const tokenInUrl = ({ hasToken }: Access, { url = "" }: IncomingMessage): string | null =>
  hasToken && url.includes("?") ? new URLSearchParams(url.slice(url.indexOf("?"))).get("subscribe_token") : null

/** Whether a request may read the server's state. A request that sends no token does not count as refused. */
export const mayRead = (access: Access, headers: IncomingHttpHeaders): Effect.Effect<boolean> =>
  headers.authorization === undefined
    ? Effect.succeed(!access.hasToken)
    : Effect.match(access.authenticate(headers.authorization), {
        onFailure: () => false,
        onSuccess: ({ caller }) => hasScope(caller, "read"),
      })

/** Authenticates a request. A page is refused with 403, because a browser takes a 401 for a refusal of the host's password. */
export const authenticateRequest = ({ authenticate }: Access, headers: IncomingHttpHeaders) => {
  const ofPage = headers[PAGE_AUTHORIZATION]
  if (ofPage === undefined) return authenticate(headers.authorization)
  // A proxy may add the token for a page that has none.
  return Effect.mapError(authenticate(ofPage === "none" ? headers.authorization : ofPage), (refusal) =>
    refusal.status === 401 ? { ...refusal, status: 403 } : refusal,
  )
}

const NEEDS_READ: Refusal = {
  status: 403,
  code: "FORBIDDEN",
  message: "This path needs the scope read, but the token has subscribe. Use a token with that scope.",
}

/** Refuses a request unless its token has at least the scope `read`. */
export const requireRead = (access: Access, headers: IncomingHttpHeaders): Effect.Effect<void, Refusal> =>
  Effect.flatMap(authenticateRequest(access, headers), ({ caller }) =>
    hasScope(caller, "read") ? Effect.void : Effect.fail(NEEDS_READ),
  )
