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

const FIRST_OF_PATH = /.*search[_-]path=(?:"(?<quoted>[^"]+)"|(?<plain>[^\s,\\]+))/i

/** The first schema of the search path that libpq's `options` set. */
export const schemaInOptions = ({ searchParams }: URL): string | undefined => {
  const first = FIRST_OF_PATH.exec(searchParams.get("options") || process.env["PGOPTIONS"] || "")?.groups
  return first?.["quoted"]?.replaceAll("\\", "") ?? first?.["plain"]?.toLowerCase()
}

/** The parameter `options` that names exactly this schema. Without quotes, `Live` would name the schema `live`. */
export const optionsForSchema = (schema: string): string => {
  const quoted = `"${schema.replaceAll('"', '""').replaceAll(/[\s\\]/g, "\\$&")}"`
  return `options=-csearch_path%3D${encodeURIComponent(/^[a-z0-9_]+$/.test(schema) ? schema : quoted)}`
}

/** The address for messages: host, database and the schema that it names, without user, password and other parameters. */
export const shownAddress = (url: string): string => {
  const address = parseAddress(url)
  if (address === null) return "postgres:"
  const { searchParams, host, pathname } = address
  const schema = schemaInOptions(address) ?? searchParams.get("schema")
  return `postgres://${searchParams.get("host") || host}${pathname}${schema ? `?schema=${schema}` : ""}`
}

/** The database name in a URL, or an empty string. */
export const databaseName = (url: string): string => unescape(parseAddress(url)?.pathname.slice(1) ?? "")
