import { unescape } from "node:querystring"

/**
 * Matches the start of a URL without a host. Unlike the URL standard, libpq allows a user or a port there:
 * `postgres://user@/db?host=/socket`.
 */
const BEFORE_MISSING_HOST = /^postgres(?:ql)?:\/\/(?:[^/?#]*@)?(?=(?::\d+)?\/)/

/** Fills in the default host where the URL has none. The parameter `host` still overrides it. */
export const withHost = (url: string): string =>
  url.replace(BEFORE_MISSING_HOST, (start) => start + encodeURIComponent(process.env["PGHOST"] || "localhost"))

export const parseAddress = (url: string): URL | null => URL.parse(withHost(url))

/** The host name, IP address or socket directory to connect to. */
export const hostOf = ({ hostname, searchParams }: URL): string =>
  searchParams.get("host") || unescape(hostname).replace(/^\[|\]$/g, "")

/** The address for messages: host and database name, without user, password and parameters. */
export const shownAddress = (url: string): string => {
  const address = parseAddress(url)
  if (address === null) return "postgres:"
  return `postgres://${address.searchParams.get("host") || address.host}${address.pathname}`
}

/** The database name in a URL, or an empty string. */
export const databaseName = (url: string): string => unescape(parseAddress(url)?.pathname.slice(1) ?? "")
