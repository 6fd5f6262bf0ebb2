import { Schema } from "effect"
import { ResourceId } from "../../core/model/for-server.ts"

/** The scopes, from the lowest to the highest. Each includes those before it. */
export const SCOPES = ["subscribe", "read", "operate", "admin"] as const
/**
 * What a caller of the API may do. Each of `subscribe`, `read`, `operate` and `admin` includes those before it.
 * `subscribe` allows only the matches of the caller's `monitors`, so its token can be given to a web page.
 */
export type Scope = (typeof SCOPES)[number]

/** Who sent a request, and what they may do. */
export interface Caller {
  readonly name: string
  readonly scope: Scope
  /** The ids of the monitors that the caller may read. The scope `subscribe` needs it, and no other scope takes it. */
  readonly monitors?: ReadonlyArray<string> | undefined
}

/** The caller of a server that asks for no token. */
export const ANONYMOUS: Caller = { name: "anonymous", scope: "admin" }
/** The caller who presents `BLOCKWATCHER_API_TOKEN`, or the token that the server has made in its place. */
export const API_TOKEN: Caller = { name: "api-token", scope: "admin" }

export const hasScope = (caller: Caller, scope: Scope): boolean => SCOPES.indexOf(caller.scope) >= SCOPES.indexOf(scope)

/** The only monitors that a caller may read, or undefined if it may read all. */
export const monitorsOf = (caller: Caller): ReadonlyArray<string> | undefined =>
  hasScope(caller, "read") ? undefined : (caller.monitors ?? [])

/** Returns a test of whether a caller still has all the rights that it had earlier. */
export const stillCovers = (now: Caller): ((earlier: Caller) => boolean) => {
  if (hasScope(now, "read")) return (earlier) => hasScope(now, earlier.scope)
  const monitors = new Set(now.monitors)
  return (earlier) => earlier === now || (monitorsOf(earlier)?.every((id) => monitors.has(id)) ?? false)
}

const isIdList = Schema.is(Schema.Array(ResourceId))

/** Why a caller of this scope cannot have these `monitors`; null if it can. It does not quote them. */
export const monitorsProblem = (scope: Scope, monitors: unknown): string | null => {
  if (scope === "subscribe")
    return isIdList(monitors) ? null : "the scope subscribe needs monitors, a list of ids such as [sales, listings]"
  return monitors === undefined ? null : `the scope ${scope} reads every monitor; remove monitors, or use subscribe`
}
