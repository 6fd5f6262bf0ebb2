import { isIPv4 } from "node:net"
import os from "node:os"
import { unescape } from "node:querystring"
import { domainToASCII } from "node:url"
import { Array, Effect, Record } from "effect"
import parseAddresses from "nodemailer/lib/addressparser"
import { secretsOf } from "../../../core/plugin/index.ts"
import { PASSWORD_ADVICE } from "../../shared/http.ts"
import { type Check, httpUrl, resolveSettings, token } from "../../shared/destination/settings.ts"
import type { Config, OAuth2 } from "./config.ts"

export const CLEAR_TEXT = "?allow_clear_text_login=true"

const smtpUrl =
  (hasOAuth2: boolean): Check =>
  (value) => {
    if (!/^smtps?:\/\//i.test(value)) return "it does not start with smtp:// or smtps://"
    const url = URL.parse(value)
    if (url === null || url.hostname === "" || url.pathname.length > 1 || url.hash !== "" || url.search.includes("@")) {
      return `it is not of the form smtp://USER:PASSWORD@HOST:PORT; ${PASSWORD_ADVICE}`
    }
    if (hasOAuth2 && url.password !== "") return "it has a password, which oauth2 replaces; remove the password"
    if (!hasOAuth2 && (url.username === "") !== (url.password === ""))
      return "its login needs both a user and a password"
    return url.search === "" || url.search === CLEAR_TEXT ? null : `its only option is ${CLEAR_TEXT}`
  }

const mailboxesIn = (text: string) => parseAddresses(text, { flatten: true })

const addresses: Check = (value) => {
  const mailboxes = mailboxesIn(value)
  // Without a comma, the parser takes a second address for the name of the first.
  const isValid = mailboxes.every(
    ({ name, address }) => /^[^\s@<>]+@[^\s@<>]+$/.test(address) && (name === address || !name.includes("@")),
  )
  return mailboxes.length > 0 && isValid && !/\p{Cc}/u.test(value)
    ? null
    : "it is not an email address; write a@example.com or Name <a@example.com>, with commas between several"
}

const oneAddress: Check = (value) =>
  addresses(value) ?? (mailboxesIn(value).length === 1 ? null : "it holds several addresses; keep one")

const hostOf = (url: URL): string => url.hostname.toLowerCase().replace(/^\[(.*)\]$/, "$1")

const isLocal = (host: string): boolean =>
  host === "localhost" || host === "::1" || (isIPv4(host) && host.startsWith("127."))

const tokenUrl: Check = (value) =>
  httpUrl(value) ??
  (/^https:/i.test(value) || isLocal(hostOf(new URL(value)))
    ? null
    : "it would send the secret unencrypted; write https://")

const OAUTH2_CHECKS: Readonly<Record<keyof OAuth2, Check>> = {
  token_url: tokenUrl,
  client_id: token,
  client_secret: token,
  refresh_token: token,
  scope: () => null,
}

/**
 * The name by which to greet the server: the host's full name, or else `domain`. Relays refuse a greeting without a
 * full name, which a container does not have.
 */
const greetingFor = (domain: string): string => {
  const name = os.hostname()
  return /^(?:[a-z\d-]+\.)+(?!local(?:domain|host)?$)[a-z][a-z\d-]*$/i.test(name) ? name : domain
}

const serverOf = (url: URL, sender: string, oauth2: OAuth2 | null) => {
  const host = hostOf(url)
  const isTls = url.protocol === "smtps:"
  const isLoopback = isLocal(host)
  const domain = domainToASCII(sender.split("@")[1]!) || "blockwatcher"
  const login =
    url.username === "" && oauth2 === null
      ? null
      : { user: unescape(url.username) || sender, pass: unescape(url.password) }
  const sent = login === null || oauth2 !== null ? [] : [login.pass, `\0${login.user}\0${login.pass}`]
  return {
    host,
    port: url.port === "" ? (isTls ? 465 : 587) : Number(url.port),
    isTls,
    isLoopback,
    needsStartTls: login !== null && !isLoopback && url.search !== CLEAR_TEXT,
    login,
    oauth2,
    domain,
    greeting: greetingFor(domain),
    secrets: [...secretsOf({ url }), ...sent.map((text) => Buffer.from(text).toString("base64"))],
  }
}
export type Server = ReturnType<typeof serverOf>

export const resolveConfig = Effect.fnUntraced(function* ({ url, from, to, oauth2 }: Config) {
  const oauth2Keys = Record.keys(OAUTH2_CHECKS).filter((key) => typeof oauth2?.[key] === "string")
  const recipients: Readonly<Record<string, string>> =
    typeof to === "string" ? { to } : Record.fromIterableWith(to.entries(), ([i, one]) => [`to.${i}`, one])
  const settings = yield* resolveSettings<string>({
    url: [url, smtpUrl(Boolean(oauth2))],
    ...Record.fromIterableWith(oauth2Keys, (key) => [`oauth2.${key}`, [oauth2![key]!, OAUTH2_CHECKS[key]] as const]),
    from: [from, oneAddress],
    ...Record.map(recipients, (written) => [written, addresses] as const),
  })
  const mailboxes = Object.keys(recipients).flatMap((path) => mailboxesIn(settings[path]!))
  const sender = mailboxesIn(settings["from"]!)[0]!
  const resolved = Object.fromEntries(oauth2Keys.map((key) => [key, settings[`oauth2.${key}`]!]))
  return {
    server: serverOf(new URL(settings["url"]!), sender.address, oauth2 ? { ...oauth2, ...resolved } : null),
    from: sender,
    to: Array.dedupeWith(mailboxes, (a, b) => a.address === b.address),
  }
})
