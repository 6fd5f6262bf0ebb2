import { type Authenticator, credsAuthenticator } from "@nats-io/transport-node"
import { Effect, Result } from "effect"
import { PluginRefused } from "../../../core/plugin/index.ts"
import { anyText, type Endpoint, resolveBroker } from "../../shared/broker/settings.ts"
import type { Check } from "../../shared/destination/settings.ts"
import type { Config } from "./config.ts"

export const DEFAULT_PORT = 4222

/** The longest subject. A server closes the connection at a command line of 4,096 bytes. */
const MAX_SUBJECT_BYTES = 1_024

const subject: Check = (value) => {
  if (Buffer.byteLength(value) > MAX_SUBJECT_BYTES) return `it has more than ${MAX_SUBJECT_BYTES} bytes; shorten it`
  const parts = value.split(".")
  if (parts.some((part) => part === "*" || part === ">")) return "it has a wildcard; name one subject of the stream"
  if (/^\$(?:JS|SYS)\./.test(value)) return "it belongs to the server's own API; name a subject of a stream"
  return parts.includes("") || /[\s\p{Cc}]/u.test(value)
    ? "it is not a subject; write names without spaces and with a dot between two, as in chain.matches"
    : null
}

/**
 * The login from the text of a credentials file. The client finds its parts only if each line ends with a line feed.
 */
const authenticatorOf = (file: string) => credsAuthenticator(Buffer.from(`${file.replaceAll("\r\n", "\n")}\n`))

const credentials: Check = (value) =>
  Result.isSuccess(Result.try(() => authenticatorOf(value)("nonce")))
    ? null
    : "it does not hold a user's JWT and seed; write file:PATH with the path of a .creds file"

export interface Login {
  readonly user?: string
  readonly pass?: string
  readonly token?: string
  readonly authenticator?: Authenticator
}

export const resolveConfig = Effect.fnUntraced(function* (config: Config) {
  const { endpoints, settings } = yield* resolveBroker(
    config,
    { plain: ["nats", DEFAULT_PORT], secure: ["tls", DEFAULT_PORT] },
    {
      subject: [config.subject, subject],
      token: [config.token, anyText],
      credentials: [config.credentials, credentials],
    },
  )
  const logins = [
    ...(endpoints.some(({ login }) => login !== null) ? [config.username === undefined ? "urls" : "username"] : []),
    ...(["token", "credentials"] as const).filter((key) => settings[key] !== undefined),
  ]
  if (logins.length > 1) {
    return yield* PluginRefused.of([{ path: logins[1]!, message: `${logins[0]} gives a login too; keep one` }])
  }

  const loginAt = ({ login }: Endpoint): Login => {
    if (settings.credentials !== undefined) return { authenticator: authenticatorOf(settings.credentials) }
    if (settings.token !== undefined) return { token: settings.token }
    if (login === null) return {}
    // As in nats://TOKEN@host.
    return login.password === "" ? { token: login.username } : { user: login.username, pass: login.password }
  }

  return { endpoints, subject: settings.subject, loginAt }
})
