import { createPrivateKey, X509Certificate } from "node:crypto"
import { unescape } from "node:querystring"
import { Effect, Record, Result, type Schema } from "effect"
import { PluginRefused } from "../../../core/plugin/index.ts"
import { PASSWORD_ADVICE } from "../http.ts"
import { type Check, resolveSettings } from "../destination/settings.ts"
import type { brokerFields } from "./plugin.ts"

/** The certificates and the private key for TLS, in PEM. */
export interface Certificates {
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
}

/** What `brokerFields` decode to. */
type BrokerConfig = Schema.Struct<ReturnType<typeof brokerFields>>["Type"]

export interface Address {
  /** A host name or an IP address. An IPv6 address has no brackets. */
  readonly host: string
  readonly port: number
}

/** A server, and how to connect to it. */
export interface Endpoint extends Address {
  /** The certificates for TLS, or null for clear text. */
  readonly tls: Certificates | null
  /** The login from `username` and `password`, or else from the URL, where the password may be empty. */
  readonly login: { readonly username: string; readonly password: string } | null
  /** The URL's path without its first slash, decoded. */
  readonly path: string
}

/** What the URLs of a broker look like. */
export interface UrlForm {
  /** The scheme of clear text and its default port. A URL without a scheme has this one. */
  readonly plain: readonly [scheme: string, port: number]
  readonly secure: readonly [scheme: string, port: number]
  readonly hasPath?: boolean
}

const parseUrl = (text: string, { plain }: UrlForm) => URL.parse(text.includes("://") ? text : `${plain[0]}://${text}`)

export const addressOf = (url: URL, defaultPort: number): Address => ({
  host: url.hostname.toLowerCase().replace(/^\[(.*)\]$/, "$1"),
  port: url.port === "" ? defaultPort : Number(url.port),
})

export const formatAddress = ({ host, port }: Address): string => `${host.includes(":") ? `[${host}]` : host}:${port}`

const urlCheck =
  (form: UrlForm, config: BrokerConfig): Check =>
  (value) => {
    const [plain] = form.plain
    const [secure] = form.secure
    if (/[\s,;]/.test(value.slice(value.lastIndexOf("@") + 1)) || value.split("://").length > 2) {
      return "it holds several servers; make each an entry of urls"
    }
    const url = parseUrl(value, form)
    if (url === null || url.hostname === "" || url.port === "0" || /@/.test(url.pathname + url.search + url.hash)) {
      return `it is not of the form ${plain}://HOST:PORT; ${PASSWORD_ADVICE}`
    }
    if (![`${plain}:`, `${secure}:`].includes(url.protocol)) return `it does not start with ${plain}:// or ${secure}://`
    if (url.search !== "" || url.hash !== "") return "it takes no options; remove all from ? or # on"
    if (url.pathname.length > 1 && !form.hasPath) return "it takes no path; remove all after the port"
    if (url.protocol === `${secure}:` && config.tls === false) return "it asks for TLS, but tls is false; remove tls"
    const hasTwoLogins = url.username + url.password !== "" && config.username !== undefined
    return hasTwoLogins ? "it has a login, and username is set too; keep one" : null
  }

export const anyText: Check = () => null

/** Restores the line breaks of PEM. A form's field or a variable turns them into spaces or `\n`, or drops them. */
const asPem = (text: string): string =>
  text.replaceAll(
    /(-----BEGIN [A-Z ]+-----)([^-]*)(-----END [A-Z ]+-----)(?:\s|\\[rn])*/g,
    (_, begin, data: string, end) => `${begin}\n${data.replaceAll(/\s|\\[rn]/g, "")}\n${end}\n`,
  )

const parses =
  (parse: (pem: string) => unknown, what: string): Check =>
  (value) =>
    Result.isSuccess(Result.try(() => parse(asPem(value))))
      ? null
      : `it is not ${what} in PEM; for a file, write file:PATH`

const certificate = parses((pem) => new X509Certificate(pem), "a certificate")
const privateKey = parses(createPrivateKey, "an unencrypted private key")

const refuse = (path: string, message: string) => PluginRefused.of([{ path, message }])

/** Keys that are set together or not at all. */
const PAIRS = [
  ["username", "password"],
  ["tls.cert", "tls.key"],
] as const

/**
 * Resolves and checks a broker's config.
 * @param own the plugin's own keys, each with its check. Those that are not set stay undefined in `settings`.
 */
export const resolveBroker = Effect.fnUntraced(function* <
  const Own extends Readonly<Record<string, readonly [written: string | undefined, check: Check]>>,
>(config: BrokerConfig, form: UrlForm, own: Own) {
  const written = typeof config.tls === "object" ? config.tls : {}
  const all: Readonly<Record<string, readonly [string | undefined, Check]>> = {
    ...Object.fromEntries(config.urls.map((url, i) => [`urls.${i}`, [url, urlCheck(form, config)] as const])),
    username: [config.username, anyText],
    password: [config.password, anyText],
    "tls.ca": [written.ca, certificate],
    "tls.cert": [written.cert, certificate],
    "tls.key": [written.key, privateKey],
    ...own,
  }
  const values: Readonly<Record<string, string | undefined>> = yield* resolveSettings(
    Record.filter(all, (setting): setting is readonly [string, Check] => setting[0] !== undefined),
  )
  for (const pair of PAIRS) {
    const missing = pair.filter((key) => values[key] === undefined)
    if (missing.length === 1) return yield* refuse(missing[0]!, `it is missing; set both ${pair.join(" and ")}`)
  }
  const { username, password } = values
  const [ca, cert, key] = ["tls.ca", "tls.cert", "tls.key"].map((path) => asPem(values[path] ?? ""))
  if (cert && key && !new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))) {
    return yield* refuse("tls.key", "it is not the key of tls.cert; use the one that the certificate was made for")
  }
  const certificates = { ...(ca && { ca }), ...(cert && key && { cert, key }) }
  const endpoints = config.urls.map((_, i): Endpoint => {
    const url = parseUrl(values[`urls.${i}`]!, form)!
    const isSecure = url.protocol === `${form.secure[0]}:`
    const login = { username: username ?? unescape(url.username), password: password ?? unescape(url.password) }
    return {
      ...addressOf(url, (isSecure ? form.secure : form.plain)[1]),
      tls: isSecure || config.tls ? certificates : null,
      login: login.username + login.password === "" ? null : login,
      path: unescape(url.pathname.slice(1)),
    }
  })
  return { endpoints, settings: values as { readonly [Key in keyof Own]: string | Extract<Own[Key][0], undefined> } }
})
