import { readFileSync } from "node:fs"
import { type ConnectionOptions, getCACertificates } from "node:tls"
import { Effect } from "effect"
import { hostOf } from "./address.ts"

const MODES = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"] as const

/** libpq's modes, and the driver's `no-verify`, which ignores a CA file. */
export type SslMode = (typeof MODES)[number] | "no-verify"

/** Other spellings of `ssl=` and `sslmode=`. */
const ALIASES = new Map<string, SslMode>([
  ["true", "verify-full"],
  ["1", "verify-full"],
  ["false", "disable"],
  ["0", "disable"],
  ["no-verify", "no-verify"],
])

/** A parameter of the URL, or else libpq's variable for it. */
const setting = ({ searchParams }: URL, name: string): string | undefined =>
  searchParams.get(name) || process.env[`PG${name.toUpperCase()}`] || undefined

/** Removes the parameters that this file handles. The driver would give them another meaning. */
export const withoutTlsParameters = (url: string): string =>
  url.replaceAll(/(?<=\?(?:.*&)?)ssl(mode|rootcert|cert|key|password|negotiation)?=[^&]*/g, "")

export const sslNegotiation = (address: URL): string | undefined => setting(address, "sslnegotiation")

/**
 * The mode that a URL asks for. Unlike in libpq, a URL that names a certificate or has `ssl=true` defaults to
 * `verify-full` whatever `PGSSLMODE` says, and so does an unknown mode.
 */
export const sslMode = Effect.fnUntraced(function* (address: URL): Effect.fn.Return<SslMode> {
  if (hostOf(address).startsWith("/")) return "disable"
  const { searchParams } = address
  // A URL that names certificates must not fall back to plain text.
  const impliesTls =
    ["sslrootcert", "sslcert"].some((name) => searchParams.get(name)) || sslNegotiation(address) === "direct"
  const text =
    searchParams.get("sslmode") ||
    (impliesTls ? "verify-full" : searchParams.get("ssl") || process.env["PGSSLMODE"] || "prefer")
  const mode = MODES.find((known) => known === text) ?? ALIASES.get(text)
  if (mode !== undefined) return mode
  yield* Effect.logWarning(
    `the database URL has an unknown sslmode, so verify-full is used; write one of ${MODES.join(", ")}`,
  )
  return "verify-full"
})

/** Reads the certificate files, and throws if one is unreadable. */
export const tlsOptions = (address: URL, mode: SslMode): ConnectionOptions => {
  const file = (name: string) => {
    const path = setting(address, name)
    return path === undefined ? undefined : readFileSync(path)
  }
  const usesSystem = setting(address, "sslrootcert") === "system"
  const ownCa = usesSystem ? undefined : file("sslrootcert")
  const ca = usesSystem ? [...new Set([...getCACertificates(), ...getCACertificates("system")])] : ownCa
  return {
    // Without it, the certificate of an IP address is checked against "localhost".
    host: hostOf(address),
    ca,
    cert: file("sslcert"),
    key: file("sslkey"),
    passphrase: setting(address, "sslpassword"),
    rejectUnauthorized: mode.startsWith("verify") || (ca !== undefined && mode !== "no-verify"),
    // Anyone can get a certificate from a public CA, so only a CA file replaces the check of the name.
    ...(ownCa !== undefined && mode !== "verify-full" ? { checkServerIdentity: () => undefined } : {}),
  }
}
