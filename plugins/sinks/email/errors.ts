/* What an SMTP error means for a delivery. */
import type { NodemailerError } from "nodemailer"
import { type DeliveryError, Permanent, TooLarge, Transient } from "../../../core/plugin/index.ts"
import { blocked } from "../../shared/destination/client.ts"
import { CLEAR_TEXT, type Server } from "./settings.ts"

/**
 * Matches a refusal of the sender, or of a used-up quota. Providers send these only after the text, as if the mail were
 * at fault.
 */
const ABOUT_ACCOUNT = /\b5\.4\.5\b|quota|sending limit|not verified|unverified|send ?as|sender|from address/i

/** The codes of Microsoft 365 and Google for an account that takes no password, or not its usual one. */
const NO_PASSWORDS = /\b5\.7\.(?:9|14|30|139)\b/

const loginAdvice = ({ message, responseCode }: NodemailerError, { oauth2 }: Server): string => {
  if (oauth2 !== null) {
    return "check that SMTP AUTH is on for the mailbox, and that the app may send from it: with SMTP.SendAsApp in Microsoft 365, or the scope https://mail.google.com/ at Google"
  }
  return NO_PASSWORDS.test(message) || responseCode === 504
    ? "this account may have passwords switched off; set oauth2 in place of the password, and check that SMTP AUTH is on for the mailbox"
    : "correct the user and password in url"
}

const adviceOf = (error: NodemailerError, server: Server): string | null => {
  const { code, command, responseCode, message } = error
  if (responseCode !== undefined && responseCode < 500) return null
  if (/certificate|altnames/i.test(message)) {
    return "put the name on the server's certificate into url, and a private authority into NODE_EXTRA_CA_CERTS"
  }
  if (/wrong version number|packet length too long/i.test(message)) return "write smtp:// for a port without TLS"
  if (command === "STARTTLS" && responseCode !== undefined) {
    return `use smtps://, or add ${CLEAR_TEXT} to url to send the login unencrypted`
  }
  if (code === "EAUTH" || responseCode === 530) return loginAdvice(error, server)
  if (responseCode === undefined || responseCode === 552) return null
  if (command === "MAIL FROM") return "set from to an address that this account may send as"
  if (command === "RCPT TO") return "correct the addresses in to, and check that this account may send to them"
  if (command !== "DATA") return "check url, and that the server accepts mail from this host"
  return ABOUT_ACCOUNT.test(message) ? "check the account's quota, and that it may send as from" : null
}

export const failureOf = (error: NodemailerError, reason: string, server: Server): DeliveryError => {
  const advice = adviceOf(error, server)
  if (advice !== null) return blocked(reason, advice)
  if (error.responseCode === undefined) return new Transient({ reason })
  if (error.responseCode < 500 || error.command === "RCPT TO") {
    return new Transient({
      reason: `${reason}; the mail is sent again later. If this recurs, check the account's limits`,
    })
  }
  return error.responseCode === 552 ? new TooLarge({ reason }) : new Permanent({ reason })
}
