import { Effect, Schema } from "effect"
import { Cursor, headersSchema, isBrokenReference } from "../../../core/plugin/index.ts"
import { HTTP, urlOrReference } from "./endpoints.ts"

export const orElse =
  <E>(value: E) =>
  <S extends Schema.Codec<any, E>>(schema: S) =>
    schema.pipe(Schema.withDecodingDefault(Effect.succeed(value as S["Encoded"])))

export const between = (minimum: number, maximum: number) => Schema.Int.check(Schema.isBetween({ minimum, maximum }))

const Login = Schema.String.check(
  Schema.makeFilter((text) => text.includes(":") && !isBrokenReference(text), {
    message: "expected user:password, or a secret reference to that (env:NAME or file:PATH)",
  }),
)

/**
 * The keys that `connectNodes` reads. Check the struct with `hasNodeUrl`, and declare `NODE_SECRETS` as sensitive.
 * Nodes get `headers`, and `login` unless their URL has one. If they are on several hosts, only `credential_hosts` do.
 */
export const nodeFields = {
  url: Schema.optionalKey(urlOrReference(HTTP)).annotateKey({
    description: "The HTTP URL of a node, or a secret reference to it. If urls is set too, all those nodes are used.",
  }),
  urls: Schema.optionalKey(Schema.NonEmptyArray(urlOrReference(HTTP))).annotateKey({
    description: "The URLs of several nodes, in order of preference.",
  }),
  login: Schema.optionalKey(Login).annotateKey({
    description: "user:password for every URL without a login, or a secret reference such as a node's cookie file.",
  }),
  headers: Schema.optionalKey(headersSchema(["content-type", "accept", "accept-encoding"])).annotateKey({
    description: "HTTP headers for the nodes, such as one with an API key. A value may be a secret reference.",
  }),
  credential_hosts: Schema.optionalKey(Schema.NonEmptyArray(Schema.NonEmptyString)).annotateKey({
    description:
      "The host names that get login and headers. It is required if the nodes are on several hosts, so that one provider never gets another's key.",
  }),
  timeout_ms: Schema.optionalKey(between(100, 600_000)).annotateKey({
    description: "The longest wait for a node's answer, in ms; 30000 by default.",
  }),
  requests_per_second: Schema.optionalKey(
    Schema.Finite.check(Schema.isGreaterThan(0), Schema.isLessThanOrEqualTo(100_000)),
  ).annotateKey({
    description: "The maximum calls per second to each node. By default, it adapts to the node's rate limit errors.",
  }),
}

/** The keys of `nodeFields` that can hold secrets. List them in the plugin's `sensitive`, so that they are masked. */
export const NODE_SECRETS: ReadonlyArray<string> = ["url", "urls.*", "login", "headers.*"]

/** A check for a config with `nodeFields`. It refuses a config that has neither `url` nor `urls`. */
export const hasNodeUrl = Schema.makeFilter((config: { readonly url?: unknown; readonly urls?: unknown }) =>
  config.url === undefined && config.urls === undefined
    ? { path: ["urls"], issue: "expected at least one URL of a node, in urls (a list) or url" }
    : undefined,
)

/** The schema of the config key `poll_interval_ms`, with the given default in ms. */
export const pollIntervalField = (byDefault: number) =>
  between(10, 3_600_000).pipe(orElse(byDefault)).annotateKey({ description: "The time between polls, in ms." })

/**
 * The last checkpoint of a deleted network, as it was logged. It continues that network on a server with another database.
 * Pause the old network, delete its monitors and then the network, and copy the object from the log into the new `start`.
 * Create all the monitors together, once the checkpoint's block is finalized: the new network cannot retract the old one's
 * matches, and a backfill there sends them again.
 */
export interface Checkpoint extends Cursor {
  readonly hash?: string
}

/**
 * Where a new network begins to read: a block number, `"latest"`, `"latest-N"`, `"earliest"`, or the last checkpoint of
 * a deleted network.
 *
 * Old blocks are read with today's monitors. A payment monitor gets its lists' earlier members from the other networks of
 * the chain. If there is none, as in a new database, today's members count in all blocks, so the old transfers of a former
 * own wallet look like deposits.
 */
export type Start = number | string | Checkpoint

const expectedStart = { message: 'expected "latest", "latest-N", "earliest" or a block number' }

/** The key `start`, for a chain whose block hashes match `hash`. */
export const startField = (hash: RegExp) =>
  Schema.Union([
    Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER }, expectedStart)),
    Schema.String.check(Schema.isPattern(/^(latest|earliest|latest-\d{1,15})$/, expectedStart)),
    Schema.Struct({
      primary: between(-1, Number.MAX_SAFE_INTEGER).annotateKey({ description: "The checkpoint's block." }),
      secondary: Cursor.fields.secondary.annotateKey({ description: "Its position in the block." }),
      hash: Schema.optionalKey(Schema.String.check(Schema.isPattern(hash, { expected: "a block hash" }))).annotateKey({
        description: "The block's hash.",
      }),
    }),
  ])
    .pipe(orElse<Start>("latest"))
    .annotateKey({
      description: "The first block of a new network: latest, latest-1000, earliest, a number or a checkpoint.",
    })
