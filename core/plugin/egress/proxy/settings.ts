import { Config, Effect } from "effect"
import { parseHttpUrl } from "../http.ts"
import { noProxyFilter } from "./no-proxy.ts"

export interface ProxyVariable {
  readonly name: string
  /** The proxy's URL with its login, or null if the value is not usable. */
  readonly url: URL | null
}

export interface ProxySettings {
  /** Whether the proxies are to be used. */
  readonly isOn: boolean
  readonly http: ProxyVariable | null
  readonly https: ProxyVariable | null
  readonly isExempt: (host: string, port: number) => boolean
}

/** Whether `readProxySettings` reads a variable. */
export const isProxySetting = (name: string): boolean =>
  /^(?:(?:HTTPS?|NO|NODE_USE_ENV)_PROXY|NODE_OPTIONS)$/i.test(name)

export const unusableProxy = ({ name }: ProxyVariable): string =>
  `${name} is not the URL of an HTTP proxy; write http://HOST:PORT or http://USER:PASSWORD@HOST:PORT, with the password percent-encoded`

const parseProxyUrl = (text: string): URL | null => {
  const url = parseHttpUrl(text.includes("://") ? text : `http://${text}`)
  // After a / ? or # in a password, the login would be taken for the host, and shown.
  return url === null || (url.pathname + url.search + url.hash).includes("@") ? null : url
}

const read = (name: string): Effect.Effect<string> =>
  Effect.match(Config.String(name), { onSuccess: (text) => text.trim(), onFailure: () => "" })

const readProxy = Effect.fnUntraced(function* (upperCase: string): Effect.fn.Return<ProxyVariable | null> {
  for (const name of [upperCase.toLowerCase(), upperCase]) {
    const text = yield* read(name)
    if (text !== "") return { name, url: parseProxyUrl(text) }
  }
  return null
})

/** Reads Node's proxy variables from the ConfigProvider. As in Node, its flag and names in lower case take precedence. */
export const readProxySettings: Effect.Effect<ProxySettings> = Effect.gen(function* () {
  const flags = [...(yield* read("NODE_OPTIONS")).split(/\s+/), ...process.execArgv]
  const flag = flags.findLast((flag) => /^--(?:no-)?use-env-proxy$/.test(flag))
  return {
    isOn: flag === undefined ? (yield* read("NODE_USE_ENV_PROXY")) === "1" : flag === "--use-env-proxy",
    http: yield* readProxy("HTTP_PROXY"),
    https: yield* readProxy("HTTPS_PROXY"),
    isExempt: noProxyFilter((yield* read("no_proxy")) || (yield* read("NO_PROXY"))),
  }
})
