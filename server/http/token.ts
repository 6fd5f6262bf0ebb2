import { createHash, timingSafeEqual } from "node:crypto"
import { Redacted } from "effect"
import type { Refusal } from "./reply.ts"

const digest = (text: string): Buffer => createHash("sha256").update(text).digest()

/** Checks an `authorization` value in constant time. */
export type TokenCheck = (authorization: unknown) => boolean

/** Without a token, every request passes. */
export const tokenCheck = (token: Redacted.Redacted | null): TokenCheck => {
  if (token === null) return () => true
  const expected = digest(Redacted.value(token))
  return (authorization) => {
    if (typeof authorization !== "string") return false
    const presented = /^bearer +(.+)$/i.exec(authorization.trim())
    return presented !== null && timingSafeEqual(digest(presented[1]!.trim()), expected)
  }
}

export const unauthenticated: Refusal = {
  status: 401,
  code: "UNAUTHENTICATED",
  message:
    "This server needs its API token: send the header `authorization: Bearer …` (over WebSocket `authorization` in the connection's parameters).",
}
