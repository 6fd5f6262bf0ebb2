import { isIP } from "node:net"
import { Redacted, Result } from "effect"
import ipaddr from "ipaddr.js"
import { databaseName } from "../../core/storage/for-server.ts"
import type { Parsed } from "./reader.ts"

/** The variables through which the devnet command passes its node URLs to seed files. */
export const DEVNET_URLS: ReadonlyArray<string> = [
  "BLOCKWATCHER_DEVNET_URL",
  "BLOCKWATCHER_DEVNET_URL_2",
  "BLOCKWATCHER_DEVNET_URL_3",
]

export type Database =
  | { readonly kind: "memory" }
  | { readonly kind: "sqlite"; readonly path: string }
  | { readonly kind: "postgres"; readonly url: Redacted.Redacted }

export const parseDatabase = (text: string): Parsed<Database> => {
  if (text === "memory:") return Result.succeed({ kind: "memory" })
  const path = /^sqlite:(?!\/\/)(.+)$/.exec(text)?.[1]
  if (path !== undefined) return Result.succeed({ kind: "sqlite", path })
  if (/^postgres(ql)?:/.test(text)) return parsePostgres(text)
  return Result.fail(
    "expected sqlite:PATH (such as sqlite:data/blockwatcher.db), postgres://USER:PASSWORD@HOST:PORT/DATABASE or memory:",
  )
}

const parsePostgres = (text: string): Parsed<Database> =>
  /^postgres(ql)?:\/\//.test(text) && databaseName(text) !== ""
    ? Result.succeed({ kind: "postgres", url: Redacted.make(text) })
    : Result.fail(
        "expected postgres://USER:PASSWORD@HOST:PORT/DATABASE; characters such as @ : / # ? in the password are written as %40 %3A %2F %23 %3F",
      )

export const parseHost = (text: string): Parsed<string> =>
  isIP(text) !== 0 || /^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$/i.test(text)
    ? Result.succeed(text)
    : Result.fail("expected an address or host name of this machine, such as 127.0.0.1 or 0.0.0.0")

export const parseBoolean = (text: string): Parsed<boolean> => {
  if (/^(true|on|yes|1)$/i.test(text)) return Result.succeed(true)
  return /^(false|off|no|0)$/i.test(text) ? Result.succeed(false) : Result.fail("expected true or false")
}

export const parseInteger =
  (minimum: number, maximum: number) =>
  (text: string): Parsed<number> => {
    const value = /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN
    return value >= minimum && value <= maximum
      ? Result.succeed(value)
      : Result.fail(`expected an integer from ${minimum} to ${maximum}`)
  }

export const parseToken = (text: string): Parsed<Redacted.Redacted> =>
  /^[\x21-\x7e]+$/.test(text)
    ? Result.succeed(Redacted.make(text))
    : Result.fail("expected printable ASCII characters without spaces, or the variable unset")

export const parseTokensPath = (text: string): Parsed<string> =>
  text === "" ? Result.fail("expected the path of a file, or the variable unset") : Result.succeed(text)

/** Returns the advice to append to the error about an invalid URL if it has a login, which the error does not show. */
export const passwordHint = (url: string): string =>
  url.includes("@") ? "; percent-encode the password, as in %23 for # and %2F for /" : ""

export const parseSecretUrl = (text: string): Parsed<Redacted.Redacted<URL>> => {
  const url = URL.parse(text)
  return url !== null && /^https?:$/.test(url.protocol)
    ? Result.succeed(Redacted.make(url))
    : Result.fail(`expected an absolute http:// or https:// URL${passwordHint(text)}`)
}

export const parseDirectoryName = (text: string): Parsed<string> => Result.succeed(text)

export const parseCidrs = (text: string): Parsed<ReadonlyArray<string>> => {
  const cidrs = text.split(",").map((item) => item.trim())
  const bad = cidrs.filter((cidr) => !ipaddr.isValidCIDR(cidr))
  return bad.length === 0
    ? Result.succeed(cidrs)
    : Result.fail(
        `expected comma-separated CIDRs, such as 10.0.0.0/8,192.168.1.7/32; invalid: ${bad.map((item) => JSON.stringify(item)).join(", ")}`,
      )
}

/** Formats a value for error messages, hiding tokens, and passwords and parameters of URLs. */
export const displayed = (name: string, text: string): string => {
  if (name === "API_TOKEN" || name === "HEARTBEAT_URL") return text === "" ? "empty" : "a value that is not shown"
  if (name !== "DATABASE_URL" && name !== "PUBLIC_URL") return JSON.stringify(text)
  return JSON.stringify(withoutSecrets(text))
}

/** Hides everything that could be a password: an unencoded one may contain any character. */
const withoutSecrets = (text: string): string =>
  text
    .replace(/^([^:]*:(?:\/\/)?[^:@/]*):.*@/s, "$1:***@")
    .replace(/^([^:]*:(?:\/\/)?[^:@/]*:)(?!\*\*\*@|\d+(?:\/|$)).*/s, "$1***")
    .replace(/\?.*$/s, "?***")
