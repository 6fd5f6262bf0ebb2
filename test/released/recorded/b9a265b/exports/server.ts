export type { GraphqlServer, GraphqlServerOptions, ListenError } from "blockwatcher/server"
