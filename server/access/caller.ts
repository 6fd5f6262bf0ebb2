/** The scopes, from the lowest to the highest. Each includes those before it. */
export const SCOPES = ["read", "operate", "admin"] as const
/** What a caller of the API may do. `operate` includes `read`, and `admin` includes both. */
export type Scope = (typeof SCOPES)[number]

/** Who sent a request, and what they may do. */
export interface Caller {
  readonly name: string
  readonly scope: Scope
}

/** The caller of a server that asks for no token. */
export const ANONYMOUS: Caller = { name: "anonymous", scope: "admin" }
/** The caller who presents `BLOCKWATCHER_API_TOKEN`. */
export const API_TOKEN: Caller = { name: "api-token", scope: "admin" }

export const hasScope = (caller: Caller, scope: Scope): boolean => SCOPES.indexOf(caller.scope) >= SCOPES.indexOf(scope)
