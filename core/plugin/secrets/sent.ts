/* Lists what the other side can quote of the secrets that it is sent. */
import { unescape } from "node:querystring"
import { SHORT_SECRET } from "./excerpt.ts"

/** What a plugin sends to a receiver, a node or a program. */
export interface Sent {
  /** The URL, whose login, path and query may be secret. Its host is not. */
  readonly url?: URL
  /** Headers or environment variables. Any value may be secret, unless it is as ordinary as `true`. */
  readonly values?: Readonly<Record<string, string>>
  /** Values that are certainly secret, such as those of references. */
  readonly secrets?: ReadonlyArray<string>
}

const SECRET_NAME = /auth|key|token|secret|pass|pwd|credential|(?:^|[_-])pin$/i
const ORDINARY_NAME = /^(?:accept(?:-\w+)?|content-(?:type|encoding)|user-agent|PATH|HOME|LANG|LC_\w+|TZ|NODE_ENV)$/i
const ORDINARY_VALUE = /^(?:true|false|yes|no|on|off|null|\d|(?:application|text)\/[a-z.+-]+(?:; ?charset=[\w-]+)?)$/i

/**
 * A credential after its scheme. The scheme is not masked, so that messages such as "expected a Bearer token" stay
 * readable.
 */
const WITH_SCHEME = /^(Basic|Bearer|Token|Bot|Digest|Api-?Key|Key|GenieKey|Splunk|OAuth) +(\S.*)$/is

const isLong = (text: string): boolean => text.length >= SHORT_SECRET

const base64 = (text: string): string => Buffer.from(text).toString("base64")

/** The values in a list such as `a=1; b="2"` or `id:key`. */
const partsOf = (text: string): ReadonlyArray<string> =>
  text.split(/[\s,;&]+/).flatMap((item) => item.replace(/^[\w.-]+=(?=[^=])/, "").split(/[:"']/))

const ofLogin = (login: string): ReadonlyArray<string> => {
  const [user, ...password] = login.split(":")
  return login === ":" ? [] : [base64(login), login, user!, password.join(":")]
}

const ofUrl = ({ username, password, pathname, search, searchParams }: URL): ReadonlyArray<string> => [
  ...ofLogin(`${unescape(username)}:${unescape(password)}`),
  ...[pathname + search, pathname, ...pathname.split(/[/:]/)].filter(isLong),
  ...[...searchParams].flatMap(([name, value]) => (value === "" ? [name].filter(isLong) : ofNamed(name, value))),
]

/**
 * Parses a URL. A connection string with options, as in sqlserver://host;password=x, counts as a list of values
 * instead.
 */
const parseUrl = (text: string): URL | null => {
  const url = /^[a-z][a-z\d+.-]*:\/\/\S+$/i.test(text) ? URL.parse(text) : null
  return url?.host.includes("=") ? null : url
}

/** The host of a URL as it is written. Parsing puts it in lower case, and encodes letters outside ASCII. */
const writtenHost = (url: string): string => url.split(/[/?#]/)[2]!.split("@").at(-1)!

const ofSecret = (text: string): ReadonlyArray<string> => {
  const url = parseUrl(text)
  if (url !== null) return [...ofUrl(url), url.host, url.hostname, writtenHost(text), url.hash.slice(1)]
  const [, scheme, secret = text] = WITH_SCHEME.exec(text) ?? []
  const login = scheme?.toLowerCase() === "basic" ? Buffer.from(secret, "base64").toString() : ""
  return [secret, ...partsOf(secret).filter(isLong), ...(login.includes(":") ? ofLogin(login) : [])]
}

const ofNamed = (name: string, value: string): ReadonlyArray<string> => {
  if (ORDINARY_NAME.test(name) || ORDINARY_VALUE.test(value)) return []
  const url = parseUrl(value)
  if (url !== null) return ofUrl(url)
  // The last word is the token of any other scheme.
  if (SECRET_NAME.test(name)) return [...ofSecret(value), value.split(" ").at(-1)!]
  return isLong(value) ? ofSecret(value) : []
}

/** The `secrets` for `excerpt`: each secret, and the parts and encodings of it that the other side knows. */
export const secretsOf = ({ url, values = {}, secrets = [] }: Sent): ReadonlyArray<string> =>
  [
    ...new Set([
      ...(url === undefined ? [] : ofUrl(url)),
      ...Object.entries(values).flatMap(([name, value]) => ofNamed(name, value.trim())),
      ...secrets.flatMap((secret) => ofSecret(secret.trim())),
    ]),
  ].filter((secret) => secret !== "")
