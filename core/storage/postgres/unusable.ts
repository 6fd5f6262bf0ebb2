import { eventTablesExist, SHARED_DATABASE_ADVICE } from "../event-tables.ts"
import { DatabaseUnusable } from "../open-error.ts"
import { shownAddress } from "./address.ts"
import { QueryFailed, queryFailed } from "./error.ts"

export const isTlsFailure = ({ reason }: QueryFailed): boolean => /SSL|TLS|certificate/.test(reason)

export const OWN_SCHEMA_ADVICE =
  "Another application uses that name. Give blockwatcher a schema of its own: add options=-csearch_path%3Dblockwatcher to the URL's parameters."

const advise = (failed: QueryFailed): string => {
  const { code, reason } = failed
  if (code === "42P07" || code === "42710") return OWN_SCHEMA_ADVICE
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
  return "Check that the server runs at this address and can be reached from here."
}

/** Says why a database cannot be opened, and what to do. */
export const unusable = (url: string, cause: unknown): DatabaseUnusable => {
  const failed = queryFailed(cause)
  return new DatabaseUnusable({
    database: shownAddress(url),
    reason: failed.reason,
    advice: eventTablesExist(cause) ? SHARED_DATABASE_ADVICE : advise(failed),
    cause: cause instanceof QueryFailed ? cause.cause : cause,
  })
}
