import type { IncomingMessage, ServerResponse } from "node:http"

/** Why a request is rejected before it reaches GraphQL. It is sent in the shape of a GraphQL error. */
export interface Refusal {
  readonly status: number
  readonly code: string
  readonly message: string
}

export const notFound = (prefix: string): Refusal => ({
  status: 404,
  code: "NOT_FOUND",
  message: `There is nothing at this path; GraphQL is at ${prefix}/graphql.`,
})

export const acceptsGzip = ({ headers }: IncomingMessage): boolean =>
  /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/i.test(String(headers["accept-encoding"] ?? ""))

export const sendJson = (response: ServerResponse, status: number, body: unknown): void => {
  const text = JSON.stringify(body)
  response.writeHead(status, {
    "content-type": "application/json; charset=utf-8",
    "content-length": Buffer.byteLength(text),
    "cache-control": "no-store",
  })
  response.end(text)
}

export const sendRefusal = (response: ServerResponse, { status, code, message }: Refusal): void => {
  if (status === 401) response.setHeader("www-authenticate", "Bearer")
  sendJson(response, status, { errors: [{ message, extensions: { code } }] })
}

export const sendText = (response: ServerResponse, type: string, body: string): void => {
  response.writeHead(200, { "content-type": type, "content-length": Buffer.byteLength(body) })
  response.end(body)
}
