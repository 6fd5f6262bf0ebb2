import { type Config, Effect, Equal, Redacted, Result } from "effect"
import { makeTrouble } from "../../core/plugin/for-server.ts"
import { readSuppliedValues } from "../../core/services/for-server.ts"
import { currentToken, tokenPath } from "../environment/token-file.ts"
import { API_TOKEN, type Caller } from "./caller.ts"
import { type NamedTokens, parseTokens, readTokensText, sha256 } from "./tokens-file.ts"

/** Tokens that the server knows. Only their digests are compared, so the time that it takes reveals no token. */
export interface Tokens {
  readonly callerOf: (digest: string) => Caller | undefined
  /** Reads their file again; absent if they have none. */
  readonly reload?: Effect.Effect<void>
}

/** Applies new contents once two reads in a row agree, because the file may still be being written. */
const whenSettled = <A>(first: A, read: () => A, apply: (contents: A) => Effect.Effect<void>): Effect.Effect<void> => {
  let applied = first
  let previous = first
  return Effect.suspend(() => {
    const contents = read()
    const isSettled = Equal.equals(contents, previous)
    previous = contents
    if (!isSettled || Equal.equals(contents, applied)) return Effect.void
    applied = contents
    return apply(contents)
  })
}

/** The admin token. While its file is missing or invalid, the last token stays valid. */
export const apiToken = (setting: Redacted.Redacted): Tokens => {
  const read = () => Result.map(currentToken(setting), (token) => sha256(Redacted.value(token)))
  const first = read()
  let current = Result.getOrNull(first)
  if (tokenPath(setting) === null) return { callerOf: (digest) => (digest === current ? API_TOKEN : undefined) }
  return {
    // A client may have read the new token before `reload` has.
    callerOf: (digest) => (digest === current || digest === Result.getOrNull(read()) ? API_TOKEN : undefined),
    reload: whenSettled(first, read, (next) => {
      if (Result.isFailure(next)) return Effect.logWarning(`the API token is unchanged: ${next.failure}`)
      if (next.success === current) return Effect.void
      current = next.success
      return Effect.logInfo("the API token has changed; the old one is no longer valid")
    }),
  }
}

/** An admin token that is read when the server starts, such as `Config.Redacted("BLOCKWATCHER_API_TOKEN")`. */
export type TokenConfig = Config.Config<string | Redacted.Redacted>

/** Reads an admin token, or fails with the reason. An empty one fails too, so that a server never opens by mistake. */
export const readTokenConfig = Effect.fnUntraced(function* (
  config: TokenConfig,
): Effect.fn.Return<Redacted.Redacted, string> {
  const { plain, unread } = yield* readSuppliedValues({ token: config })
  const token = typeof plain["token"] === "string" ? plain["token"].trim() : ""
  if (token !== "") return Redacted.make(token)
  return yield* Effect.fail(unread[0]?.reason ?? "its Config is empty; set it where the program starts")
})

/** An `authenticate` function that accepts a file's current content as an admin token. */
export const acceptingTokenIn = (path: string) => (token: Redacted.Redacted) =>
  Effect.sync(() => apiToken(Redacted.make(`file:${path}`)).callerOf(sha256(Redacted.value(token))) ?? null)

/**
 * The tokens of a tokens file. To empty or delete it removes them all, as whoever does so expects. A file that is
 * invalid is a trouble, and grants nothing, because the faulty edit may have been meant to revoke a token.
 */
export const namedTokens = Effect.fnUntraced(function* (path: string) {
  const setTrouble = yield* makeTrouble()
  let current: NamedTokens = new Map()

  const refuse = (message: string) => {
    setTrouble("tokens_refused", message)
    return Effect.logError(message)
  }

  const accept = Effect.fnUntraced(function* (source: string | null) {
    current = yield* parseTokens(path, source ?? "")
    if (source === null) return yield* refuse(`the tokens file ${path} is missing, so none of its tokens is valid`)
    setTrouble(null)
    return yield* Effect.logInfo(`read the tokens file ${path}; valid tokens: ${current.size}`)
  })

  const revokeAll = (problem: string) => {
    current = new Map()
    return refuse(`the tokens file ${path} was refused, so none of its tokens is valid: ${problem}`)
  }

  const apply = (contents: ReturnType<typeof readTokensText>) =>
    Effect.fromResult(contents).pipe(Effect.flatMap(accept), Effect.catch(revokeAll))

  const first = readTokensText(path)
  yield* apply(first)
  return {
    callerOf: (digest) => current.get(digest),
    reload: whenSettled(first, () => readTokensText(path), apply),
  } satisfies Tokens
})
