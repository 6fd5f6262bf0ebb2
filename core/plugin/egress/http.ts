import { Schema } from "effect"
import { replaceMessage } from "../../base/replace-message.ts"

/**
 * A request got no complete response: the egress policy denied it, it timed out, the transport failed, or the response
 * exceeded `maxBytes`. `reason` is human-readable and shows only the URL's origin.
 */
export class HttpFailure extends Schema.TaggedError<HttpFailure>()("HttpFailure", {
  kind: Schema.Literals(["denied", "timeout", "transport", "too-large"]),
  reason: Schema.String,
}) {
  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** A request, with limits for its response. */
export interface HttpRequest {
  readonly method: "GET" | "HEAD" | "POST" | "PUT" | "PATCH" | "DELETE" | "OPTIONS"
  readonly url: URL
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string | Uint8Array
  /** The time limit in ms for connecting, the headers and the body together. */
  readonly timeoutMs: number
  /** The response body is read up to this many bytes. */
  readonly maxBytes: number
  /** What happens beyond `maxBytes`: fail as `too-large`, or keep the beginning. */
  readonly overflow: "fail" | "truncate"
  /** Asks for a response in gzip and unpacks it. `maxBytes` then limits the unpacked body. */
  readonly gzip?: boolean
}

/** A complete response, or its beginning with `overflow: "truncate"`. */
export interface HttpResponse {
  readonly status: number
  /** The headers, with their names in lower case. */
  readonly headers: Readonly<Record<string, string>>
  /** The bytes of the response's body. The caller owns this buffer. */
  readonly body: Uint8Array
}

/** Parses an absolute http or https URL; null for anything else. */
export const parseHttpUrl = (text: string): URL | null => {
  const url = URL.parse(text)
  return url !== null && (url.protocol === "http:" || url.protocol === "https:") ? url : null
}

const decode = (text: string): string => {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

/** A header with a URL's user and password as basic auth, or no header if it has neither. */
export const basicLogin = (header: string, { username, password }: URL): Readonly<Record<string, string>> =>
  username === "" && password === ""
    ? {}
    : { [header]: `Basic ${Buffer.from(`${decode(username)}:${decode(password)}`).toString("base64")}` }

export const withoutBrackets = (host: string): string => host.replace(/^\[(.*)\]$/, "$1")

export const isSecure = ({ protocol }: Pick<URL, "protocol">): boolean => protocol === "https:" || protocol === "wss:"

export const portOf = (url: Pick<URL, "protocol" | "port">): number => Number(url.port) || (isSecure(url) ? 443 : 80)

/** Adds a `User-Agent` unless the headers have one. The firewalls of some providers refuse a request without it. */
export const withUserAgent = (headers: Readonly<Record<string, string>>): Readonly<Record<string, string>> =>
  Object.keys(headers).some((name) => name.toLowerCase() === "user-agent")
    ? headers
    : { "user-agent": "blockwatcher", ...headers }
