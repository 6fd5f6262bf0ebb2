import { Redacted, Result } from "effect"
import { Refused } from "../../definitions/error.ts"

/** How a runtime reaches the other servers of its cluster, which share a PostgreSQL database and its networks. */
export interface ClusterOptions {
  /** The `host:port` at which the other servers reach this one. */
  readonly address: string
  /** The `host:port` to listen on. Default: `address`. */
  readonly listen?: string | undefined
  /** What all servers share: at least 32 random characters, or a reference such as `file:PATH`. */
  readonly secret: string | Redacted.Redacted
}

export const refusedOption = (path: keyof ClusterOptions | "", message: string): Refused =>
  new Refused({ resource: "the cluster's configuration", problems: [{ path, message }] })

export interface HostPort {
  readonly host: string
  readonly port: number
}

export const parseListen = (text: string): Result.Result<HostPort, string> => {
  const [, ipv6, name, digits] = /^(?:\[([\da-f.]*:[\da-f:.]+)\]|([\w.-]+)):([1-9]\d*)$/i.exec(text) ?? []
  const host = ipv6 ?? name
  return host === undefined || Number(digits) > 65_535
    ? Result.fail("expected host:port, such as 10.0.0.5:4100 or [fd00::5]:4100")
    : Result.succeed({ host, port: Number(digits) })
}

export const parseAddress = (text: string): Result.Result<HostPort, string> =>
  Result.filterOrFail(
    parseListen(text),
    ({ host }) => host !== "0.0.0.0" && host !== "::",
    () => "expected an address that the other servers can reach; only the listen address may be a wildcard",
  )

export const formatAddress = ({ host, port }: HostPort): string => `${host.includes(":") ? `[${host}]` : host}:${port}`

/** Refuses a cluster secret of fewer than 32 characters, because a recorded handshake allows guessing it offline. */
export const checkSecret = (secret: Redacted.Redacted): Result.Result<Redacted.Redacted, string> =>
  Redacted.value(secret).trim().length >= 32
    ? Result.succeed(secret)
    : Result.fail("expected at least 32 characters; create them with `openssl rand -hex 32`")
