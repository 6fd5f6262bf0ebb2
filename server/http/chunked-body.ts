import type { IncomingMessage } from "node:http"
import { Readable } from "node:stream"

/**
 * Makes Yoga read a chunked body through another stream. Yoga destroys the stream of a body that exceeds the limit, and
 * destroying the request itself would reset the connection before the refusal is sent.
 */
export const shieldChunkedBody = (request: IncomingMessage & { body?: unknown }): void => {
  if (request.method === "POST" && !request.readableEnded && "transfer-encoding" in request.headers)
    request.body = Readable.from(request.iterator({ destroyOnReturn: false }))
}
