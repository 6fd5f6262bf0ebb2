import { eventTablesExist, SHARED_DATABASE_ADVICE } from "../event-tables.ts"
import { DatabaseUnusable } from "../open-error.ts"
import { parseAddress, schemaInOptions, shownAddress } from "./address.ts"
import { QueryFailed, queryFailed } from "./error.ts"

export const isTlsFailure = ({ reason }: QueryFailed): boolean => /SSL|TLS|certificate/.test(reason)

export const OWN_SCHEMA_ADVICE =
  "Another application uses that name. Give blockwatcher a schema of its own: add options=--search_path%3Dblockwatcher to the URL's parameters."

/** Says what to write in place of a parameter that a pooler refuses. */
const adviseOnParameter = (url: string, reason: string): string => {
  const address = parseAddress(url)
  const schema = address !== null && /options|search_path/.test(reason) ? schemaInOptions(address) : undefined
  const remedy =
    schema === undefined
      ? "remove it from the URL or PGOPTIONS, and set its value with ALTER ROLE … SET. To choose a schema, write schema=NAME"
      : `write schema=${encodeURIComponent(schema)} in the URL, in place of options or PGOPTIONS`
  return `A connection pooler such as PgBouncer refuses this parameter: ${remedy}.`
}

const advise = (url: string, failed: QueryFailed): string => {
  const { code, reason } = failed
  if (code === "42P07" || code === "42710") return OWN_SCHEMA_ADVICE
  // PgBouncer has one code for all refusals. The reason may also quote a second try, with the other choice of TLS.
  if (/unsupported (options )?startup parameter/.test(reason)) return adviseOnParameter(url, reason)
  if (/^[^;]*(no encryption|SSL required)[^;]*$/.test(reason))
    return "The server may require TLS: set sslmode=require or verify-full. Otherwise check its pg_hba.conf."
  // The driver gives this failure no code.
  if (reason.includes("client password must be")) return "Give a password in the URL, in PGPASSWORD or in PGPASSFILE."
  if (code.startsWith("28"))
    return "Check the user and the password, and that the server accepts this user from this host."
  if (code === "3D000") return "Create the database (CREATE DATABASE …), or name another one."
  if (code === "42501" || code === "3F000")
    return "Let this user create tables in the database (GRANT CREATE ON SCHEMA public TO …), or give it a schema of its own (CREATE SCHEMA AUTHORIZATION …). If the URL names a schema, this user must own it (CREATE SCHEMA … AUTHORIZATION …)."
  if (code === "53300")
    return "The server has no connection left: raise its max_connections, or close other connections."
  if (code === "53100") return "The server's disk is full: make room on it."
  if (code === "25006") return "The server is read-only, for example a standby: use the primary server."
  if (code === "57P03") return "The server is starting or shutting down: try again in a moment."
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID")
    return "Use a host name that the certificate lists, or sslmode=verify-ca with sslrootcert."
  if (/CERT_|_CERT$|UNABLE_TO_VERIFY/.test(code)) return "Name the file of the server's CA with sslrootcert=PATH."
  if (isTlsFailure(failed)) return "Check that sslmode, sslcert and sslkey match the server's TLS settings."
  if (code === "08P01")
    return "A connection pooler such as PgBouncer has probably refused the login: check its users, databases and limits, and read its log."
  const check = "Check that the server runs at this address and can be reached from here."
  // A full pooler accepts the login, and then leaves the first statement waiting. The driver's timeouts have no code.
  return code === "" ? `${check} Behind a pooler such as PgBouncer, check whether its pool is full.` : check
}

/** Says why a database cannot be opened, and what to do. */
export const unusable = (url: string, cause: unknown): DatabaseUnusable => {
  const failed = queryFailed(cause)
  return new DatabaseUnusable({
    database: shownAddress(url),
    reason: failed.reason,
    advice: eventTablesExist(cause) ? SHARED_DATABASE_ADVICE : advise(url, failed),
    cause: cause instanceof QueryFailed ? cause.cause : cause,
  })
}
