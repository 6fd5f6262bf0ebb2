import { createHmac } from "node:crypto"
import { Result } from "effect"
import { CONTEXT_HEADER, CONTEXT_SIGNATURE_HEADER, signedContext } from "../../../client/webhook/context.ts"

const PREFIX = "whsec_"

/**
 * Decodes a Standard Webhooks secret (base64, with an optional `whsec_` prefix); null if it is invalid. Like `receive`,
 * it ignores white space, because tools end or wrap base64 with line breaks.
 */
export const signingKey = (written: string): Uint8Array | null => {
  const secret = written.replaceAll(/\s/g, "")
  const encoded = secret.startsWith(PREFIX) ? secret.slice(PREFIX.length) : secret
  return encoded === "" ? null : Result.getOrNull(Result.try(() => Uint8Array.fromBase64(encoded)))
}

const signatures = (keys: ReadonlyArray<Uint8Array>, text: string, body: Uint8Array | string = ""): string =>
  keys.map((key) => `v1,${createHmac("sha256", key).update(text).update(body).digest("base64")}`).join(" ")

interface Content {
  readonly id: string
  /** When the request is sent, in seconds since 1970. */
  readonly timestamp: number
  readonly body: Uint8Array | string
  readonly context: string | null
}

/** The headers of a signed request, with one signature per key. Standard Webhooks signs no further header, so the context has its own. */
export const signedHeaders = (
  keys: ReadonlyArray<Uint8Array>,
  { id, timestamp, body, context }: Content,
): Readonly<Record<string, string>> => ({
  "webhook-timestamp": String(timestamp),
  "webhook-signature": signatures(keys, `${id}.${timestamp}.`, body),
  ...(context !== null && {
    [CONTEXT_HEADER]: context,
    [CONTEXT_SIGNATURE_HEADER]: signatures(keys, signedContext(id, context)),
  }),
})
