import { Result } from "effect"
import type { Parsed } from "./reader.ts"

export interface Declaration {
  readonly meaning: string
  /** The default value, as a user would write it. */
  readonly byDefault?: string
  /** Describes a default that depends on something else. */
  readonly otherwise?: string
  /** The page of the manual that says more. */
  readonly page?: string
}

export const PREFIX = "BLOCKWATCHER_"

/** The server's variables, without their prefix. Any other name causes a warning. `npm run docs` writes their table. */
export const VARIABLES = {
  SEEDS_DIR: { meaning: "The directory of the seed files.", page: "reference/configuration.md#seed-files" },
  DATABASE_URL: {
    meaning: "`sqlite:PATH`, `postgres://USER:PASSWORD@HOST:PORT/DATABASE` or `memory:`.",
    byDefault: "sqlite:data/blockwatcher.db",
    page: "guides/deployment.md#choose-a-database",
  },
  HOST: { meaning: "The address to listen on.", byDefault: "127.0.0.1" },
  PORT: { meaning: "The port to listen on. `0` picks a free one.", byDefault: "4000" },
  API_TOKEN: {
    meaning: "An admin token, or `file:PATH`.",
    otherwise: "a random one, unless there is a tokens file",
    page: "guides/deployment.md#protect-the-api",
  },
  TOKENS_FILE: { meaning: "A file of named tokens.", page: "guides/deployment.md#named-tokens" },
  OPEN: {
    meaning:
      "Whether a server on loopback that is given no token makes every caller an admin, instead of making a token.",
    otherwise: "`true` for the demo, else `false`",
    page: "reference/api.md#an-open-server",
  },
  PUBLIC_URL: {
    meaning: "The console's address, for links in messages.",
    page: "reference/console.md#links",
  },
  HEARTBEAT_URL: {
    meaning: "A URL that the server requests once a minute while it is healthy.",
    page: "guides/monitoring.md#heartbeat",
  },
  EGRESS_ALLOW: {
    meaning: "The private addresses of your nodes and webhooks, as comma-separated CIDRs.",
    page: "guides/deployment.md#reach-private-addresses",
  },
  LOG_LEVEL: { meaning: "`debug`, `info`, `warn` or `error`.", byDefault: "info" },
  LOG_FORMAT: {
    meaning: "`pretty`, `logfmt` or `json`.",
    otherwise: "`pretty` on a terminal, else `logfmt`",
    page: "guides/monitoring.md#logging",
  },
  ALLOWED_ORIGINS: {
    meaning: "The origins whose pages may call the API, comma-separated, or `*`. It needs a token that you have set.",
    page: "guides/deployment.md#call-the-api-from-a-browser",
  },
  PLUGINS_DIR: { meaning: "A directory of additional plugins.", page: "guides/plugins.md" },
  PLUGINS_RELOAD: {
    meaning: "Whether changes in that directory take effect without a restart.",
    byDefault: "true",
    page: "reference/plugins.md#reloading",
  },
  SCRIPTS_DIR: { meaning: "The only directory whose files script sinks may run.", page: "reference/sinks.md#script" },
  JOURNAL_DEPTH: {
    meaning:
      "The deepest reorg that can be handled, in blocks before the checkpoint. All matches in those blocks are kept. `solana-rpc` has its own default.",
    byDefault: "1024",
  },
  FEED_RETENTION: {
    meaning: "The minimum number of feed items that are kept for each network.",
    byDefault: "100000",
    page: "reference/api.md#subscriptions",
  },
  AUDIT_RETENTION_DAYS: {
    meaning: "How long the audit log keeps an entry.",
    byDefault: "365",
    page: "reference/api.md#audit-log",
  },
  DRAIN_TIMEOUT_MS: {
    meaning: "How long the server may take to finish its deliveries when it stops. Allow at least 5000.",
    byDefault: "20000",
  },
  CLUSTER_ADDRESS: {
    meaning:
      "The `host:port` at which other servers reach this one. Setting it joins a cluster, which needs PostgreSQL.",
    page: "guides/deployment.md#run-a-cluster",
  },
  CLUSTER_LISTEN: {
    meaning:
      "The `host:port` on which this server listens for the others. Set it if the cluster address is that of a NAT gateway or proxy.",
    otherwise: "the cluster address",
  },
  CLUSTER_SECRET: {
    meaning: "The secret that all servers of a cluster share: at least 32 random characters, or `file:PATH`.",
  },
} satisfies Readonly<Record<string, Declaration>>

export type Name = keyof typeof VARIABLES

/** The variables that hold a secret. Each can be given as `NAME_FILE` too. */
export const SECRETS: ReadonlyArray<Name> = ["API_TOKEN", "CLUSTER_SECRET", "DATABASE_URL", "HEARTBEAT_URL"]

export type WithDefault = { [One in Name]: (typeof VARIABLES)[One] extends { byDefault: string } ? One : never }[Name]

export const defaultOf = <A>(name: WithDefault, parse: (text: string) => Parsed<A>): A =>
  Result.getOrThrow(parse(VARIABLES[name].byDefault))
