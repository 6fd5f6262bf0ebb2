import { Redacted, Result } from "effect"
import type { Parsed } from "../environment/reader.ts"

export type Protocol = "http/protobuf" | "http/json"

/** Parses a collector URL, which must not contain credentials. */
export const parseEndpoint = (text: string): Parsed<URL> => {
  const url = URL.parse(text)
  if (url === null || (url.protocol !== "http:" && url.protocol !== "https:"))
    return Result.fail("expected the http:// or https:// URL of an OTLP collector, such as http://127.0.0.1:4318")
  return url.username === "" && url.password === ""
    ? Result.succeed(url)
    : Result.fail("expected a URL without a user and password; pass credentials in OTEL_EXPORTER_OTLP_HEADERS")
}

/** Hides credentials and parameters for error messages, even in a malformed URL. */
export const shownUrl = (text: string): string =>
  JSON.stringify(text.replace(/^([^:]*:\/\/)?.*@/s, "$1***@").replace(/\?.*$/s, "?***"))

/** Appends the path for traces to the collector's base URL. */
export const tracesOf = (base: URL): URL => {
  const url = new URL(base)
  url.pathname = `${url.pathname.replace(/\/$/, "")}/v1/traces`
  return url
}

export const parseWord =
  <W extends string>(words: ReadonlyArray<W>) =>
  (text: string): Parsed<W> => {
    const word = words.find((each) => each === text.trim().toLowerCase())
    return word === undefined ? Result.fail(`expected ${words.join(" or ")}`) : Result.succeed(word)
  }

export const parseList = (text: string): Parsed<ReadonlyArray<string>> =>
  Result.succeed(text.split(",").map((item) => item.trim().toLowerCase()))

/** Parses comma-separated, percent-encoded `name=value` pairs; null if malformed. */
const parsePairs = (text: string): ReadonlyMap<string, string> | null => {
  const pairs = new Map<string, string>()
  for (const item of text.split(",")) {
    if (item.trim() === "") continue
    const at = item.indexOf("=")
    const [name, value] = [decoded(item.slice(0, at)), decoded(item.slice(at + 1))]
    if (at < 1 || name === null || name === "" || value === null) return null
    pairs.set(name, value)
  }
  return pairs
}

const decoded = (text: string): string | null => {
  try {
    return decodeURIComponent(text.trim())
  } catch {
    return null
  }
}

const NAME = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/
const VALUE = /^[\t\x20-\x7e\x80-\xff]*$/

/** The result is redacted because headers may contain credentials. */
export const parseHeaders = (text: string): Parsed<Redacted.Redacted<Readonly<Record<string, string>>>> => {
  const pairs = parsePairs(text)
  const areHeaders = pairs?.entries().every(([name, value]) => NAME.test(name) && VALUE.test(value)) ?? false
  return pairs === null || !areHeaders
    ? Result.fail(
        "expected HTTP headers as comma-separated NAME=VALUE pairs; percent-encode special characters, as in %20",
      )
    : Result.succeed(Redacted.make(Object.fromEntries(pairs)))
}

export const parseAttributes = (text: string): Parsed<Readonly<Record<string, string>>> => {
  const pairs = parsePairs(text)
  return pairs === null
    ? Result.fail("expected comma-separated NAME=VALUE pairs, such as deployment.environment.name=staging")
    : Result.succeed(Object.fromEntries(pairs))
}

export const parseShare = (text: string): Parsed<number> => {
  const share = /^\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN
  return share >= 0 && share <= 1 ? Result.succeed(share) : Result.fail("expected a number from 0 to 1")
}
