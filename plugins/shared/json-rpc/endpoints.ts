import { unescape } from "node:querystring"
import { Effect, Redacted, Result, Schema } from "effect"
import {
  fieldProblems,
  isHeaderValue,
  isSecretReference,
  PluginRefused,
  type Problem,
  resolveField,
  Secrets,
  secretsOf,
} from "../../../core/plugin/index.ts"
import { passwordHint, valueOf } from "../http.ts"

export interface UrlKind {
  readonly schemes: ReadonlyArray<string>
  readonly words: string
}

export const HTTP: UrlKind = { schemes: ["http:", "https:"], words: "an http:// or https:// URL" }
export const WEB_SOCKET: UrlKind = { schemes: ["ws:", "wss:"], words: "a ws:// or wss:// URL" }

const isUrl = (kind: UrlKind, text: string): boolean => {
  const url = URL.parse(text)
  return url !== null && kind.schemes.includes(url.protocol)
}

export const urlOrReference = (kind: UrlKind) =>
  Schema.String.check(
    Schema.makeFilter((text) =>
      isUrl(kind, text) || isSecretReference(text)
        ? undefined
        : `expected ${kind.words}, or a secret reference to one (env:NAME or file:PATH)${passwordHint(text)}`,
    ),
  )

/** The address of a node. `label` names it in logs and errors and contains no secret. */
export interface Endpoint {
  readonly label: string
  readonly url: Redacted.Redacted<URL>
  /** What must be masked in all messages. */
  readonly secrets: ReadonlyArray<string>
  /** The headers that the node gets, with their names in lower case. A login in the URL replaces `authorization`. */
  readonly headers?: Redacted.Redacted<Readonly<Record<string, string>>>
  readonly timeoutMs?: number
}

const resolveEndpoint = Effect.fnUntraced(function* (
  path: string,
  text: string,
  kind: UrlKind,
): Effect.fn.Return<Endpoint, Problem, Secrets> {
  if (!isSecretReference(text)) {
    const url = new URL(text)
    return { label: url.host, url: Redacted.make(url), secrets: secretsOf({ url }) }
  }
  const secrets = yield* Secrets
  const value = yield* secrets.resolve(text).pipe(Effect.mapError(({ message }) => ({ path, message })))
  const plain = Redacted.value(value).trim()
  if (!isUrl(kind, plain))
    return yield* Effect.fail({ path, message: `the secret ${text} does not hold ${kind.words}${passwordHint(plain)}` })
  const url = new URL(plain)
  return { label: text, url: Redacted.make(url), secrets: secretsOf({ secrets: [url.href] }) }
})

/** The keys of a config that say how to reach its nodes. */
export interface NodeConfig {
  readonly url?: string
  readonly urls?: ReadonlyArray<string>
  readonly login?: string
  readonly headers?: Readonly<Record<string, string>>
  readonly credential_hosts?: ReadonlyArray<string>
  readonly timeout_ms?: number
  readonly requests_per_second?: number
}

/** The distinct URLs of a config as they are written, each with its path. */
const listUrls = (config: NodeConfig): ReadonlyArray<readonly [path: string, text: string]> => {
  const listed: Array<readonly [path: string, text: string]> = []
  if (config.url !== undefined) listed.push(["url", config.url])
  for (const [i, text] of (config.urls ?? []).entries()) listed.push([`urls.${i}`, text])
  return listed.filter(([, text], i) => listed.findIndex(([, other]) => other === text) === i)
}

const basic = (login: string) => ({ authorization: `Basic ${Buffer.from(login).toString("base64")}` })

/** Resolves `login` and `headers`. */
const resolveHeaders = Effect.fnUntraced(function* ({ login, headers = {} }: NodeConfig) {
  const named = yield* Effect.forEach(Object.entries(headers), ([name, text]) =>
    resolveField(`headers.${name}`, text, (value) =>
      isHeaderValue(value) ? null : "it holds characters that a header may not hold, such as a line break",
    ).pipe(Effect.map((field) => ({ name: name.toLowerCase(), field }))),
  )
  const logins = yield* Effect.forEach(login === undefined ? [] : [login], (text) =>
    resolveField("login", text, (value) => (value.includes(":") ? null : "it is not of the form user:password")),
  )
  const fields = [...named.map(({ field }) => field), ...logins]
  const values: Record<string, string> = Object.fromEntries(named.map(({ name, field }) => [name, valueOf(field)]))
  for (const field of logins) Object.assign(values, basic(valueOf(field).trim()))
  const secrets = fields.filter((field) => "isSecret" in field && field.isSecret).map(valueOf)
  return { problems: fieldProblems(fields), values, secrets: secretsOf({ values, secrets }) }
})

const lacksLogin = ({ url }: Endpoint): boolean =>
  !("authorization" in separateCredentials(Redacted.value(url)).headers)

const refuse = (message: string) => Result.fail({ path: "credential_hosts", message })

const hostOf = ({ url }: Endpoint): string => Redacted.value(url).hostname

/**
 * The hosts that get the network's `login` and `headers`. Only the operator knows whether several hosts belong to one
 * provider, so they must be listed.
 */
const credentialHosts = (
  { login, headers = {}, credential_hosts: listed }: NodeConfig,
  endpoints: ReadonlyArray<Endpoint>,
): Result.Result<ReadonlySet<string>, Problem> => {
  if (listed !== undefined) {
    const hosts = new Set(listed.map((host) => host.trim().toLowerCase()))
    return endpoints.some((endpoint) => hosts.has(hostOf(endpoint)))
      ? Result.succeed(hosts)
      : refuse("it names none of the nodes' hosts; write each as in its URL, without the port, such as rpc.example.com")
  }
  const hasHeaders = Object.keys(headers).length > 0
  const receivers = endpoints.filter((endpoint) => hasHeaders || (login !== undefined && lacksLogin(endpoint)))
  const hosts = new Set(receivers.map(hostOf))
  if (hosts.size <= 1) return Result.succeed(hosts)
  const labels = receivers.map(({ label }) => label).join(", ")
  return refuse(
    `is missing, and the nodes are on several hosts (${labels}); list the host names that may get the network's ${hasHeaders ? "headers" : "login"}, and put another provider's key into its URL`,
  )
}

/** The addresses of a network's nodes. */
export interface Endpoints {
  /** The nodes, in order of preference. */
  readonly nodes: ReadonlyArray<Endpoint>
  /** The WebSocket that announces news; null without `ws_url`. */
  readonly socket: Endpoint | null
}

/** Resolves the nodes of a config, and its `ws_url`. Fails with all problems at once. */
export const resolveEndpoints = Effect.fnUntraced(function* (
  config: NodeConfig & { readonly ws_url?: string },
): Effect.fn.Return<Endpoints, PluginRefused, Secrets> {
  const [nodes, wrong] = yield* Effect.partition(listUrls(config), ([path, text]) => resolveEndpoint(path, text, HTTP))
  const [[socket], wrongSocket] = yield* Effect.partition(config.ws_url === undefined ? [] : [config.ws_url], (text) =>
    resolveEndpoint("ws_url", text, WEB_SOCKET),
  )
  const headers = yield* resolveHeaders(config)
  const problems = [...wrong, ...wrongSocket, ...headers.problems]
  if (problems.length > 0) return yield* PluginRefused.of(problems)
  const hosts = credentialHosts(config, nodes)
  if (Result.isFailure(hosts)) return yield* PluginRefused.of([hosts.failure])
  const complete = (endpoint: Endpoint): Endpoint => ({
    ...endpoint,
    secrets: [...endpoint.secrets, ...headers.secrets],
    ...(hosts.success.has(hostOf(endpoint)) && { headers: Redacted.make(headers.values) }),
    ...(config.timeout_ms !== undefined && { timeoutMs: config.timeout_ms }),
  })
  return { nodes: nodes.map(complete), socket: socket === undefined ? null : complete(socket) }
})

/** A URL without its user and password, and the header that carries them instead. */
export const separateCredentials = (
  endpoint: URL,
): { readonly url: URL; readonly headers: Readonly<Record<string, string>> } => {
  const url = new URL(endpoint)
  const user = `${unescape(url.username)}:${unescape(url.password)}`
  url.username = url.password = ""
  return { url, headers: user === ":" ? {} : basic(user) }
}

/** Where a node's requests go, and the headers that authenticate them. */
export const addressOf = (endpoint: Endpoint): ReturnType<typeof separateCredentials> => {
  const { url, headers } = separateCredentials(Redacted.value(endpoint.url))
  return { url, headers: { ...(endpoint.headers && Redacted.value(endpoint.headers)), ...headers } }
}
