import type { IncomingMessage, ServerResponse } from "node:http"
import { Result } from "effect"
import type { Parsed } from "../environment/reader.ts"

/** How long a browser may cache a preflight, in seconds. */
const MAX_AGE = "600"

/** The origin as browsers send it, or null if the text is more than a scheme, a host and a port. */
const normalised = (text: string): string | null => {
  if (text === "*") return text
  const url = /^[a-z][\w+.-]*:\/\/[^/?#@*]+\/?$/i.test(text) ? URL.parse(text) : null
  return url === null ? null : `${url.protocol}//${url.host}`
}

export const parseOrigins = (text: string): Parsed<ReadonlyArray<string>> => {
  const origins = text
    .split(",")
    .map((item) => item.trim())
    .filter((item) => item !== "")
    .map(normalised)
  return origins.every((origin) => origin !== null)
    ? Result.succeed(origins)
    : Result.fail("expected * or comma-separated origins without a path, such as https://app.example.com")
}

export const isAllowed = (allowed: ReadonlyArray<string>, origin: string): boolean =>
  allowed.some((entry) => entry === "*" || normalised(entry) === origin)

/** Lets pages of an allowed origin read the response. Returns true if the request was a preflight and is answered. */
export const handleCors = (
  allowed: ReadonlyArray<string>,
  { method, headers }: IncomingMessage,
  response: ServerResponse,
): boolean => {
  if (allowed.length > 0) response.setHeader("vary", "origin")
  if (headers.origin === undefined || !isAllowed(allowed, headers.origin)) return false
  response.setHeader("access-control-allow-origin", headers.origin)
  if (method !== "OPTIONS") return false
  response.writeHead(204, {
    "access-control-allow-methods": "GET, POST",
    "access-control-allow-headers": headers["access-control-request-headers"] ?? "authorization, content-type",
    "access-control-max-age": MAX_AGE,
  })
  response.end()
  return true
}
