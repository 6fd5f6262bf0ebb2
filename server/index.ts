/** The GraphQL control plane, for programs that embed the runtime and want to serve it. */
import "../core/base/node-version.ts"

export type { Caller, Scope } from "./access/caller.ts"
export { GraphqlServer, type GraphqlServerOptions, ListenError } from "./http.ts"
export type { GraphqlHandlers, MountOptions } from "./http/mount.ts"
