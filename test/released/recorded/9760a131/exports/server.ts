export type { Caller, GraphqlServer, GraphqlServerOptions, ListenError, Scope } from "blockwatcher/server"
