import { unescape } from "node:querystring"
import { Effect, Redacted, Schema } from "effect"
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

export const resolveEndpoint = Effect.fnUntraced(function* (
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
  readonly timeout_ms?: number
  readonly requests_per_second?: number
}

/** The distinct URLs of a config as they are written, each with its path. */
export const listUrls = (config: NodeConfig): ReadonlyArray<readonly [path: string, text: string]> => {
  const listed: Array<readonly [path: string, text: string]> = []
  if (config.url !== undefined) listed.push(["url", config.url])
  for (const [i, text] of (config.urls ?? []).entries()) listed.push([`urls.${i}`, text])
  return listed.filter(([, text], i) => listed.findIndex(([, other]) => other === text) === i)
}

const basic = (login: string) => ({ authorization: `Basic ${Buffer.from(login).toString("base64")}` })

/** Resolves `login` and `headers`, which all nodes get. */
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

/**
 * Logs a warning if several hosts get the network's login or headers. Only the operator knows whether the hosts belong
 * to one provider.
 */
const warnOfSharing = (key: string, receivers: ReadonlyArray<Endpoint>): Effect.Effect<void> => {
  if (new Set(receivers.map(({ url }) => Redacted.value(url).hostname)).size < 2) return Effect.void
  const labels = receivers.map(({ label }) => label).join(", ")
  return Effect.logWarning(
    `several hosts get the network's ${key}: ${labels}. If one of them must not see a key or password, put that in the URL of its own node`,
  )
}

/** Resolves the nodes of a config, in order of preference. Fails with all problems at once. */
export const resolveNodes = Effect.fnUntraced(function* (
  config: NodeConfig,
): Effect.fn.Return<ReadonlyArray<Endpoint>, PluginRefused, Secrets> {
  const [endpoints, wrong] = yield* Effect.partition(listUrls(config), ([path, text]) =>
    resolveEndpoint(path, text, HTTP),
  )
  const headers = yield* resolveHeaders(config)
  const problems = [...wrong, ...headers.problems]
  if (problems.length > 0) return yield* PluginRefused.of(problems)
  if (Object.keys(config.headers ?? {}).length > 0) yield* warnOfSharing("headers", endpoints)
  if (config.login !== undefined) yield* warnOfSharing("login", endpoints.filter(lacksLogin))
  return endpoints.map((endpoint): Endpoint => ({
    ...endpoint,
    secrets: [...endpoint.secrets, ...headers.secrets],
    headers: Redacted.make(headers.values),
    ...(config.timeout_ms === undefined ? {} : { timeoutMs: config.timeout_ms }),
  }))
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
