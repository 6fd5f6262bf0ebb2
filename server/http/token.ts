import { createHash, timingSafeEqual } from "node:crypto"
import { Effect, Equal, Redacted, Result } from "effect"
import { CHECK_SECRETS_EVERY } from "../../core/definitions/secret-files.ts"
import { currentToken, tokenPath } from "../environment/token-file.ts"
import type { Refusal } from "./reply.ts"

const digest = (text: string): Buffer => createHash("sha256").update(text).digest()

/** Checks an `authorization` value in constant time. */
export type TokenCheck = (authorization: unknown) => boolean

const tokenCheck = (token: Redacted.Redacted): TokenCheck => {
  const expected = digest(Redacted.value(token))
  return (authorization) => {
    if (typeof authorization !== "string") return false
    const presented = /^bearer +(.+)$/i.exec(authorization.trim())
    return presented !== null && timingSafeEqual(digest(presented[1]!.trim()), expected)
  }
}

export interface ApiToken {
  readonly check: TokenCheck
  /** Follows the token's file, if it has one, and calls `onChange` once the old token is no longer valid. */
  readonly watch: (onChange: () => void) => Effect.Effect<void>
}

/** Without a token, every request passes. While a token's file is missing or invalid, its last token stays valid. */
export const makeApiToken = (setting: Redacted.Redacted | null): ApiToken => {
  if (setting === null) return { check: () => true, watch: () => Effect.void }
  if (tokenPath(setting) === null) return { check: tokenCheck(setting), watch: () => Effect.void }
  let token = Result.getOrNull(currentToken(setting))
  return {
    check: (authorization) => {
      const isPresented = (expected: Redacted.Redacted | null) =>
        expected !== null && tokenCheck(expected)(authorization)
      // A client may have read the new token before `watch` has.
      return isPresented(token) || isPresented(Result.getOrNull(currentToken(setting)))
    },
    watch: Effect.fnUntraced(function* (onChange) {
      let problem: string | null = null
      while (true) {
        const read = currentToken(setting)
        yield* Effect.sleep(CHECK_SECRETS_EVERY)
        // The file may still be being written.
        if (!Equal.equals(read, currentToken(setting))) continue
        if (Result.isFailure(read)) {
          if (read.failure !== problem) yield* Effect.logWarning(`the API token is unchanged: ${read.failure}`)
          problem = read.failure
          continue
        }
        problem = null
        if (Equal.equals(read.success, token)) continue
        token = read.success
        onChange()
        yield* Effect.logInfo("the API token has changed; the old one is no longer valid")
      }
    }),
  }
}

export const unauthenticated: Refusal = {
  status: 401,
  code: "UNAUTHENTICATED",
  message:
    "The API token is missing or wrong: send the header `authorization: Bearer …` (over WebSocket `authorization` in the connection's parameters).",
}
