import { Effect, Redacted, Schema } from "effect"
import type { Problem } from "../../../core/plugin/index.ts"
import { Cursor, nextOf, PluginRefused, SecretReference, Secrets, secretsOf } from "../../../core/plugin/index.ts"

const orElse =
  <E>(value: E) =>
  <S extends Schema.Codec<any, E>>(schema: S) =>
    schema.pipe(Schema.withDecodingDefault(Effect.succeed(value as S["Encoded"])))

const between = (minimum: number, maximum: number) => Schema.Int.check(Schema.isBetween({ minimum, maximum }))

interface UrlKind {
  readonly schemes: ReadonlyArray<string>
  readonly words: string
}

const HTTP: UrlKind = { schemes: ["http:", "https:"], words: "an http:// or https:// URL" }
const WEB_SOCKET: UrlKind = { schemes: ["ws:", "wss:"], words: "a ws:// or wss:// URL" }

const isUrl = (kind: UrlKind, text: string): boolean => {
  const url = URL.parse(text)
  return url !== null && kind.schemes.includes(url.protocol)
}

const isReference = Schema.is(SecretReference)

const urlOrReference = (kind: UrlKind) =>
  Schema.String.check(
    Schema.makeFilter((text) => isUrl(kind, text) || isReference(text), {
      message: `expected ${kind.words}, or a secret reference to one (env:NAME or file:PATH)`,
    }),
  )

export const hasNodeUrl = Schema.makeFilter((config: { readonly url?: unknown; readonly urls?: unknown }) =>
  config.url === undefined && config.urls === undefined
    ? { path: ["urls"], issue: "expected at least one URL of a node, in urls (a list) or url" }
    : undefined,
)

const expectedStart = { message: 'expected "latest", "latest-N", "earliest" or a block number' }

/** The last checkpoint of a deleted network, as it was logged. */
const Checkpoint = Schema.Struct({
  primary: between(-1, Number.MAX_SAFE_INTEGER).annotateKey({ description: "The checkpoint's block." }),
  secondary: Cursor.fields.secondary.annotateKey({ description: "Its position in the block." }),
  hash: Schema.optionalKey(
    Schema.String.check(Schema.isPattern(/^0x[0-9a-fA-F]{64}$/, { expected: "a block hash" })),
  ).annotateKey({ description: "The block's hash." }),
})
export type Checkpoint = typeof Checkpoint.Type

const Start = Schema.Union([
  Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER }, expectedStart)),
  Schema.String.check(Schema.isPattern(/^(latest|earliest|latest-\d{1,15})$/, expectedStart)),
  Checkpoint,
])

const expectedConfirmations = { message: 'expected a number of blocks up to 100000, "safe" or "finalized"' }

const Confirmations = Schema.Union([
  Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 100_000 }, expectedConfirmations)),
  Schema.Literals(["safe", "finalized"]).annotate(expectedConfirmations),
])

/** Where inspections look ABIs up. Without a URL, the public service is asked. */
const AbiServices = Schema.Union([
  Schema.Literal(false),
  Schema.Struct({
    sourcify_url: Schema.optionalKey(urlOrReference(HTTP)).annotateKey({
      description: "A Sourcify server, instead of the public one.",
    }),
    etherscan_url: Schema.optionalKey(urlOrReference(HTTP)).annotateKey({
      description: "An Etherscan API, instead of the public one.",
    }),
    etherscan_key: Schema.optionalKey(Schema.NonEmptyString).annotateKey({
      description: "The key with which Etherscan is asked too.",
    }),
  }),
])

/**
 * The config of an `evm-rpc` network. `start` is the first block to watch. `ws_url` announces new blocks between polls.
 * `audit` compares emitted logs with the receipts of their blocks.
 */
export const Config = Schema.Struct({
  chain_id: between(1, Number.MAX_SAFE_INTEGER).annotateKey({
    description: "The chain's id, such as 1 for Ethereum. Every node must report it.",
  }),
  url: Schema.optionalKey(urlOrReference(HTTP)).annotateKey({
    description: "The HTTP URL of a node, or a secret reference to it. Give this or urls.",
  }),
  urls: Schema.optionalKey(Schema.NonEmptyArray(urlOrReference(HTTP))).annotateKey({
    description: "The URLs of several nodes, in order of preference.",
  }),
  ws_url: Schema.optionalKey(urlOrReference(WEB_SOCKET)).annotateKey({
    description: "The WebSocket URL of a node, which announces news between polls.",
  }),
  confirmations: Confirmations.pipe(orElse<number | "safe" | "finalized">(12)).annotateKey({
    description: "How deep a block must be before it is read: a number of blocks, safe or finalized.",
  }),
  start: Start.pipe(orElse<typeof Start.Encoded>("latest")).annotateKey({
    description: "The first block of a new network: latest, latest-1000, earliest, a number or a checkpoint.",
  }),
  poll_interval_ms: between(10, 3_600_000)
    .pipe(orElse(1000))
    .annotateKey({ description: "The time between polls, in ms." }),
  max_block_range: between(1, 1_000_000)
    .pipe(orElse(1000))
    .annotateKey({ description: "The most blocks in one request for logs." }),
  requests_per_second: Schema.optionalKey(
    Schema.Finite.check(Schema.isGreaterThan(0), Schema.isLessThanOrEqualTo(100_000)),
  ).annotateKey({ description: "The most calls per second to each node. By default it is learned from refusals." }),
  audit: Schema.optionalKey(Schema.Literal("receipts").annotate({ message: 'expected "receipts"' })).annotateKey({
    description: "Compares logs with their blocks' receipts, to find those that a node omits.",
  }),
  abi_services: Schema.optionalKey(AbiServices).annotateKey({
    description: "Where inspections look ABIs up; Sourcify by default, or false for nowhere.",
  }),
}).check(hasNodeUrl)
export type Config = typeof Config.Type

/** The address of a node. `label` names it in logs and errors and contains no secret. */
export interface Endpoint {
  readonly label: string
  readonly url: Redacted.Redacted<URL>
  /** What must be masked in all messages. */
  readonly secrets: ReadonlyArray<string>
}

const resolveEndpoint = Effect.fnUntraced(function* (
  path: string,
  text: string,
  kind: UrlKind,
): Effect.fn.Return<Endpoint, Problem, Secrets> {
  if (!isReference(text)) {
    const url = new URL(text)
    return { label: url.host, url: Redacted.make(url), secrets: secretsOf({ url }) }
  }
  const secrets = yield* Secrets
  const value = yield* secrets.resolve(text).pipe(Effect.mapError(({ message }) => ({ path, message })))
  const plain = Redacted.value(value).trim()
  if (!isUrl(kind, plain))
    return yield* Effect.fail({ path, message: `the secret ${text} does not hold ${kind.words}` })
  const url = new URL(plain)
  return { label: text, url: Redacted.make(url), secrets: secretsOf({ secrets: [url.href] }) }
})

export interface Endpoints {
  /** The nodes, in order of preference. */
  readonly nodes: ReadonlyArray<Endpoint>
  /** Null without `ws_url`. */
  readonly socket: Endpoint | null
}

/** Resolves `url`, `urls` and `ws_url`. Fails with all problems at once. */
export const resolveEndpoints = Effect.fnUntraced(function* (
  config: Pick<Config, "url" | "urls" | "ws_url">,
): Effect.fn.Return<Endpoints, PluginRefused, Secrets> {
  const listed: Array<readonly [path: string, text: string]> = []
  if (config.url !== undefined) listed.push(["url", config.url])
  for (const [i, text] of (config.urls ?? []).entries()) listed.push([`urls.${i}`, text])
  const distinct = listed.filter(([, text], i) => listed.findIndex(([, other]) => other === text) === i)
  const [nodes, wrong] = yield* Effect.partition(distinct, ([path, text]) => resolveEndpoint(path, text, HTTP))
  const [sockets, wrongSocket] = yield* Effect.partition(config.ws_url === undefined ? [] : [config.ws_url], (text) =>
    resolveEndpoint("ws_url", text, WEB_SOCKET),
  )
  const problems = [...wrong, ...wrongSocket]
  if (problems.length > 0) return yield* PluginRefused.of(problems)
  return { nodes, socket: sockets[0] ?? null }
})

/** A parsed `start`: a block number, or a number of blocks before the head. */
export type StartAt =
  | { readonly _tag: "Block"; readonly number: number }
  | { readonly _tag: "BeforeHead"; readonly blocks: number }

export const readStart = (start: Config["start"]): StartAt => {
  if (typeof start === "number") return { _tag: "Block", number: start }
  if (typeof start === "object") return { _tag: "Block", number: nextOf(start) }
  if (start === "earliest") return { _tag: "Block", number: 0 }
  return { _tag: "BeforeHead", blocks: start === "latest" ? 0 : Number(start.slice("latest-".length)) }
}

/** Blocks this close to the head are read one by one, with their parent hashes checked. */
export const NEAR_BLOCKS = 64
/** The most blocks near the head that are read and emitted together. */
export const NEAR_BATCH = 32

/** How many blocks before the head this network reads one by one. */
export const nearBlocks = ({ confirmations }: Pick<Config, "confirmations">): number =>
  Math.max(NEAR_BLOCKS, typeof confirmations === "number" ? confirmations : 0)

/** A URL without its user and password, and the header that carries them instead. */
export const separateCredentials = (
  endpoint: URL,
): { readonly url: URL; readonly headers: Readonly<Record<string, string>> } => {
  const url = new URL(endpoint)
  const user = `${decodeURIComponent(url.username)}:${decodeURIComponent(url.password)}`
  url.username = url.password = ""
  return { url, headers: user === ":" ? {} : { authorization: `Basic ${Buffer.from(user).toString("base64")}` } }
}
