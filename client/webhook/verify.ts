import { CONTEXT_HEADER, CONTEXT_SIGNATURE_HEADER, signedContext } from "./context.ts"
import { ReceiveError } from "./error.ts"
import { concat, headerOf, readBody, utf8, type WebhookRequest } from "./request.ts"

/**
 * One signing secret or several. Unset entries are skipped, so that the variable for the next secret of a rotation may
 * be missing.
 */
export type Secrets = string | undefined | ReadonlyArray<string | undefined>

/** The parts of a request whose signatures are right. */
export interface Verified {
  readonly id: string
  /** When it was sent, in seconds since 1970. */
  readonly timestamp: number
  readonly body: string
  readonly context: string | null
}

/** How far the clocks of two machines may differ. */
export const TOLERANCE_SECONDS = 300

const HMAC = { name: "HMAC", hash: "SHA-256" }

const importKey = async (secret: string) => {
  try {
    const bytes = Uint8Array.from(atob(secret.trim().replace(/^whsec_/, "")), (char) => char.charCodeAt(0))
    return await crypto.subtle.importKey("raw", bytes, HMAC, false, ["sign"])
  } catch {
    throw new ReceiveError(
      "BAD_SECRET",
      "a secret of the receiver is not whsec_ and base64; pass the value of the sink's signing secret",
    )
  }
}

type Key = Awaited<ReturnType<typeof importKey>>

/** Compares two signatures, in the same time wherever they differ. */
const isSame = (expected: string, given: string): boolean => {
  let difference = expected.length ^ given.length
  for (let i = 0; i < expected.length; i++) difference |= expected.charCodeAt(i) ^ given.charCodeAt(i)
  return difference === 0
}

const isSigned = async (keys: ReadonlyArray<Key>, signatures: string, ...parts: ReadonlyArray<Uint8Array>) => {
  const content = concat(parts)
  const macs = await Promise.all(keys.map((key) => crypto.subtle.sign(HMAC, key, content)))
  return macs
    .map((mac) => `v1,${btoa(String.fromCharCode(...new Uint8Array(mac)))}`)
    .some((expected) => signatures.split(" ").some((given) => isSame(expected, given)))
}

const required = (request: WebhookRequest, name: string): string => {
  const value = headerOf(request, name)
  if (value !== null) return value
  throw new ReceiveError(
    "UNSIGNED",
    `the header ${name} is missing; give the sink signing_secrets, and let proxies pass its headers on`,
  )
}

export const verify = async (request: WebhookRequest, secrets: Secrets): Promise<Verified> => {
  const keys = await Promise.all([secrets].flat().flatMap((secret) => (secret ? [importKey(secret)] : [])))
  if (keys.length === 0)
    throw new ReceiveError("BAD_SECRET", "the receiver has no secret; pass the sink's signing secret in secrets")
  const signatures = required(request, "webhook-signature")
  const id = required(request, "webhook-id")
  const time = required(request, "webhook-timestamp")
  const body = await readBody(request)
  if (!(await isSigned(keys, signatures, utf8(`${id}.${time}.`), body))) {
    throw new ReceiveError(
      "BAD_SIGNATURE",
      "the signature fits no secret; give the receiver one of the sink's signing_secrets, and the body unchanged",
    )
  }
  const context = headerOf(request, CONTEXT_HEADER)
  if (context !== null || headerOf(request, CONTEXT_SIGNATURE_HEADER) !== null) {
    const signed = utf8(signedContext(id, required(request, CONTEXT_HEADER)))
    if (!(await isSigned(keys, required(request, CONTEXT_SIGNATURE_HEADER), signed))) {
      throw new ReceiveError(
        "BAD_SIGNATURE",
        `the header ${CONTEXT_HEADER} does not fit its signature; let proxies pass it on unchanged`,
      )
    }
  }
  const timestamp = Number(time)
  const distance = Math.abs(Math.floor(Date.now() / 1000) - timestamp)
  if (!(distance <= TOLERANCE_SECONDS)) {
    throw new ReceiveError(
      "EXPIRED",
      `the request's timestamp is ${distance} s from the receiver's time, and ${TOLERANCE_SECONDS} s are allowed; check both clocks`,
    )
  }
  return { id, timestamp, body: new TextDecoder().decode(body), context }
}
