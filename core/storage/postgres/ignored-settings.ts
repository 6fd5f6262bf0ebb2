import { databaseName, schemaInOptions } from "./address.ts"

/** The parameters that need no report, as patterns of `name=value`. */
const ACCEPTED = [
  // These take effect.
  /^(host|port|user|password|options|(fallback_)?application_name|(statement|query)_timeout)=/,
  /^channel_binding=(require|prefer|disable)$/,
  /^ssl(mode|rootcert|key|password|negotiation)?=/,
  // These tune timeouts, pools and the protocol, for which storage has its own values.
  /^(\w+_timeout|keepalives\w*|client_encoding|sslcompression|load_balance_hosts|max_protocol_version)=/,
  /^(connection_limit|max_(idle_)?connection_lifetime|statement_cache_size|pgbouncer)=/,
  // These are for Kerberos, which is never used, for the driver's own TLS, and for Supabase.
  /^(krbsrvname|gsslib|gssdelegation|uselibpqcompat|supa|workaround)=/,
  // These values ask for nothing more than what happens anyway.
  /^(target_session_attrs=(any|read-write|primary)|gssencmode=(disable|prefer)|sslaccept=accept_invalid_certs)$/,
  /^(sslsni=1|sslcertmode=allow|requiressl=0|ssl_min_protocol_version=TLSv1(\.[12])?)$/,
]

/** The variables of libpq, and of Docker's habit, that concern access and that the driver does not read. */
const UNREAD_VARIABLE =
  /^PG((SERVICE|HOSTADDR|PASSWORD_FILE|REQUIRE(AUTH|PEER)|SSLCRL(DIR)?)=.|(CHANNELBINDING|GSSENCMODE|SSLCERTMODE)=require|REQUIRESSL=1|SSLMINPROTOCOLVERSION=TLSv1\.3)/

const isAccepted = (address: URL, name: string, value: string): boolean => {
  const { searchParams } = address
  if (value !== searchParams.get(name)) return false
  if (name === "schema") return value === (schemaInOptions(address) ?? value)
  if (name === "dbname") return value === databaseName(address.href)
  // Without a key, it is Prisma's name for `sslrootcert`.
  if (name === "sslcert") return Boolean(searchParams.get("sslkey") || process.env["PGSSLKEY"])
  if (name === "sslaccept" && searchParams.get("sslmode") === "verify-full") return true
  return ACCEPTED.some((pattern) => pattern.test(`${name}=${value}`))
}

/** The parameters of a URL and the variables of libpq that are not obeyed, each with a message that quotes no value. */
export const ignoredSettings = (address: URL): ReadonlyMap<string, string> => {
  const ignored = new Map<string, string>()
  const why = "is not supported, or another overrides it; see docs/reference/postgresql.md"
  for (const [name, value] of address.searchParams)
    if (value !== "" && !isAccepted(address, name, value))
      ignored.set(name, `the database URL's parameter ${name} ${why}`)
  for (const [name, value] of Object.entries(process.env))
    if (UNREAD_VARIABLE.test(`${name}=${value}`)) ignored.set(name, `the variable ${name} is not supported`)
  return ignored
}
