export type {
  Caller,
  GraphqlHandlers,
  GraphqlServer,
  GraphqlServerOptions,
  ListenError,
  MountOptions,
  Scope,
} from "blockwatcher/server"
