import { isIPv4 } from "node:net"
import { unescape } from "node:querystring"
import { Array, Effect, Record } from "effect"
import parseAddresses from "nodemailer/lib/addressparser"
import { secretsOf } from "../../../core/plugin/index.ts"
import { type Check, resolveSettings } from "../../shared/destination/settings.ts"

export interface Config {
  readonly url: string
  readonly from: string
  readonly to: string | ReadonlyArray<string>
}

export const CLEAR_TEXT = "?allow_clear_text_login=true"

const smtpUrl: Check = (value) => {
  if (!/^smtps?:\/\//i.test(value)) return "it does not start with smtp:// or smtps://"
  const url = URL.parse(value)
  if (url === null || url.hostname === "" || url.pathname.length > 1 || url.hash !== "" || url.search.includes("@")) {
    return "it is not of the form smtp://USER:PASSWORD@HOST:PORT; in a password, write / as %2F, ? as %3F and # as %23"
  }
  if ((url.username === "") !== (url.password === "")) return "its login needs both a user and a password"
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

const serverOf = (url: URL) => {
  const host = url.hostname.toLowerCase().replace(/^\[(.*)\]$/, "$1")
  const isTls = url.protocol === "smtps:"
  const isLoopback = host === "localhost" || host === "::1" || (isIPv4(host) && host.startsWith("127."))
  const login = url.username === "" ? null : { user: unescape(url.username), pass: unescape(url.password) }
  const sent = login === null ? [] : [login.pass, `\0${login.user}\0${login.pass}`]
  return {
    host,
    port: url.port === "" ? (isTls ? 465 : 587) : Number(url.port),
    isTls,
    isLoopback,
    needsStartTls: login !== null && !isLoopback && url.search !== CLEAR_TEXT,
    login,
    secrets: [...secretsOf({ url }), ...sent.map((text) => Buffer.from(text).toString("base64"))],
  }
}
export type Server = ReturnType<typeof serverOf>

export const resolveConfig = Effect.fnUntraced(function* ({ url, from, to }: Config) {
  const recipients: Readonly<Record<string, string>> =
    typeof to === "string" ? { to } : Record.fromIterableWith(to.entries(), ([i, one]) => [`to.${i}`, one])
  const settings = yield* resolveSettings<string>({
    url: [url, smtpUrl],
    from: [from, oneAddress],
    ...Record.map(recipients, (written) => [written, addresses] as const),
  })
  const mailboxes = Object.keys(recipients).flatMap((path) => mailboxesIn(settings[path]!))
  return {
    server: serverOf(new URL(settings["url"]!)),
    from: mailboxesIn(settings["from"]!)[0]!,
    to: Array.dedupeWith(mailboxes, (a, b) => a.address === b.address),
  }
})
