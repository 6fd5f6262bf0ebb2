import { ReceiveError } from "./error.ts"

/**
 * A Fetch `Request`, Node's request, or any object with the headers and the raw body as bytes or text. In Express, give
 * the route no body parser, or `express.raw({ type: "application/json" })`.
 */
export interface WebhookRequest {
  readonly headers:
    | { get(name: string): string | null }
    | Readonly<Record<string, string | ReadonlyArray<string> | undefined>>
  readonly body?: unknown
  /** Where some frameworks keep the bytes of a body that they have parsed. */
  readonly rawBody?: unknown
}

/** The largest body, in MiB. Anyone can send one, and it must be read before it can be verified. */
const MAX_MIB = 64

export const headerOf = ({ headers }: WebhookRequest, name: string): string | null => {
  if (typeof headers.get === "function") return headers.get(name) ?? null
  const value = Object.entries(headers).find(([key]) => key.toLowerCase() === name)?.[1]
  return value === undefined ? null : [value].flat().join(" ")
}

export const utf8 = (text: string) => new TextEncoder().encode(text)

export const concat = (parts: ReadonlyArray<Uint8Array>) => {
  const whole = new Uint8Array(parts.reduce((size, { length }) => size + length, 0))
  let offset = 0
  for (const part of parts) {
    whole.set(part, offset)
    offset += part.length
  }
  return whole
}

const bytesOf = (value: unknown): Uint8Array | null => {
  if (typeof value === "string") return utf8(value)
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
  return value instanceof ArrayBuffer ? new Uint8Array(value) : null
}

const isStream = (value: unknown): value is AsyncIterable<string | Uint8Array> => Symbol.asyncIterator in Object(value)

const wasRead = (request: WebhookRequest): boolean =>
  ["bodyUsed", "readableDidRead"].some((flag) => Reflect.get(request, flag) === true)

const checkSize = (bytes: number): void => {
  if (bytes > MAX_MIB * 2 ** 20) throw new ReceiveError("TOO_LARGE", `the body has more than ${MAX_MIB} MiB`)
}

export const readBody = async (request: WebhookRequest): Promise<Uint8Array> => {
  const given = bytesOf(request.rawBody) ?? bytesOf(request.body)
  if (given !== null) return given
  if (request.body === null) return new Uint8Array()
  const stream = [request, request.body].find(isStream)
  if (stream === undefined || wasRead(request)) {
    throw new ReceiveError(
      "BODY_CONSUMED",
      "the body was already read or parsed, but the signature is over its raw bytes; " +
        "call receive before a parser such as express.json(), or pass { headers, body } with the raw body",
    )
  }
  checkSize(Number(headerOf(request, "content-length")))
  const chunks: Array<Uint8Array> = []
  let size = 0
  for await (const chunk of stream) {
    checkSize((size += chunk.length))
    chunks.push(typeof chunk === "string" ? utf8(chunk) : chunk)
  }
  return concat(chunks)
}
