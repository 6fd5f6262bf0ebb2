/*
 * Finds the token of a request. Behind a host's HTTP Basic, a browser needs `authorization` for the host's password, so
 * our pages send their token in a header of their own.
 */
import type { IncomingHttpHeaders } from "node:http"
import { Effect } from "effect"
import type { Access } from "../access/access.ts"

/** The header in which a page sends `Bearer …`, or `none` before its user has entered a token. */
export const PAGE_AUTHORIZATION = "blockwatcher-authorization"

export const hasBasic = ({ authorization = "" }: IncomingHttpHeaders): boolean => /^basic /i.test(authorization)

/** Whether a request has a valid token, or needs none. A request that sends none does not count as refused. */
export const isAuthenticated = (access: Access, headers: IncomingHttpHeaders): Effect.Effect<boolean> =>
  headers.authorization === undefined
    ? Effect.succeed(!access.hasToken)
    : Effect.isSuccess(access.authenticate(headers.authorization))

/** Authenticates a request. A page is refused with 403, because a browser takes a 401 for a refusal of the host's password. */
export const authenticateRequest = ({ authenticate }: Access, headers: IncomingHttpHeaders) => {
  const ofPage = headers[PAGE_AUTHORIZATION]
  if (ofPage === undefined) return authenticate(headers.authorization)
  // A proxy may add the token for a page that has none.
  return Effect.mapError(authenticate(ofPage === "none" ? headers.authorization : ofPage), (refusal) =>
    refusal.status === 401 ? { ...refusal, status: 403 } : refusal,
  )
}
