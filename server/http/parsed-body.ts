import type { IncomingMessage } from "node:http"
import { Result } from "effect"
import { tooDeep } from "../../core/model/for-server.ts"
import { tooLargeMessage } from "../graphql/yoga.ts"
import type { Refusal } from "./reply.ts"

const NO_BODY: Refusal = {
  status: 400,
  code: "BAD_REQUEST",
  message:
    "The body is empty, or a middleware has consumed it. Mount blockwatcher before any middleware that reads bodies.",
}

/**
 * Checks a body that the program's middleware has already read into `request.body`, as `express.json()` does. Yoga takes
 * that without measuring it, and the headers do not tell the size of a chunked or compressed body.
 */
export const refuseParsedBody = (
  request: IncomingMessage & { readonly body?: unknown },
  maxBytes: number,
): Refusal | null => {
  if (request.method !== "POST" || !request.readableEnded) return null
  const { body } = request
  const text = Result.try(() =>
    typeof body === "string" || body instanceof Uint8Array ? body : JSON.stringify(body ?? {}),
  )
  if (Result.isFailure(text)) return { status: 400, code: "TOO_COMPLEX", message: `The request ${tooDeep()}.` }
  if (Buffer.byteLength(text.success) > maxBytes)
    return { status: 413, code: "REQUEST_ENTITY_TOO_LARGE", message: tooLargeMessage(maxBytes) }
  // Yoga would try to read such a body from the stream again.
  return Object.keys(body ?? {}).length === 0 ? NO_BODY : null
}
