import { Effect, FiberMap, Metric, Redacted, Schema, type Scope } from "effect"
import { backgroundJob, effectOf, type HookResult } from "../../core/plugin/for-server.ts"
import { CHECK_SECRETS_EVERY } from "../../core/definitions/for-server.ts"
import type { Refusal } from "../http/reply.ts"
import { ANONYMOUS, type Caller, monitorsProblem, SCOPES, stillCovers } from "./caller.ts"
import { apiToken, namedTokens, type Tokens } from "./tokens.ts"
import { sha256 } from "./tokens-file.ts"

/** How callers are authenticated. A server needs at least one of these options, unless it is open. */
export interface AccessOptions {
  /** An admin token, or null. `file:PATH` follows the token in that file. */
  readonly token: Redacted.Redacted | null
  /** The path of a YAML or JSON list of `{ name, scope, token }`. It is read again when it changes. */
  readonly tokensFile?: string | null | undefined
  /**
   * Returns the caller of a bearer token that the server does not know, or null to refuse it. It is asked for each
   * operation, again before each mutation, and twice a second for each token in use, whose subscriptions end when it
   * refuses, fails, lowers the scope or takes a monitor away. So cache slow lookups. If it fails or takes five seconds,
   * requests fail with `UNAVAILABLE`.
   */
  readonly authenticate?: ((token: Redacted.Redacted) => HookResult<Caller | null, unknown>) | undefined
}

export interface Access {
  /** Whether requests need a token. */
  readonly hasToken: boolean
  /** The caller who presents an `authorization` value. */
  readonly authenticate: (authorization: unknown) => Effect.Effect<Session, Refusal>
  /** The caller of a token that has the scope `subscribe`. Any other token is refused as if it were wrong. */
  readonly authenticateSubscriber: (token: string) => Effect.Effect<Session, Refusal>
}

export interface Session {
  readonly caller: Caller
  /** Checks the token again, and returns its caller as they are now. */
  readonly confirm: Effect.Effect<Caller, Refusal>
  /** Identifies the session. It is equal for sessions of the same token and rights. */
  readonly key: string
  /** Calls `end` at every check at which the token is invalid or has lost a right. Returns a function to stop that. */
  readonly onRevoked: (end: () => void) => () => void
  /** Counts a subscription of the token until the scope closes, and returns how many the token then has open. */
  readonly countSubscription: Effect.Effect<number, never, Scope.Scope>
}

const UNAUTHENTICATED: Refusal = {
  status: 401,
  code: "UNAUTHENTICATED",
  message:
    "The API token is missing or wrong: send the header `authorization: Bearer …` (over WebSocket `authorization` in the connection's parameters).",
}

const NOT_A_SUBSCRIBER: Refusal = {
  ...UNAUTHENTICATED,
  message:
    "The token in the URL is wrong or revoked, or its scope is not subscribe. No other scope is accepted in a URL.",
}

const UNAVAILABLE: Refusal = {
  status: 503,
  code: "UNAVAILABLE",
  message: "The token could not be checked; try again. The server's log says why.",
}

/** The longest wait for a program's `authenticate`. */
const AUTHENTICATE_WAIT = "5 seconds"

const unauthenticated = Metric.counter("blockwatcher_unauthenticated_requests_total", {
  description: "Requests that were refused because their token was missing or wrong.",
  incremental: true,
})

const CallerSchema = Schema.Struct({
  name: Schema.NonEmptyString,
  scope: Schema.Literals(SCOPES),
  monitors: Schema.optional(Schema.Array(Schema.String)),
}).check(Schema.makeFilter(({ scope, monitors }) => monitorsProblem(scope, monitors) ?? true))

const decodeCaller = Schema.decodeUnknownEffect(Schema.NullOr(CallerSchema))

const bearerToken = (authorization: unknown): string | undefined =>
  typeof authorization === "string" ? /^bearer +(\S.*)$/i.exec(authorization.trim())?.[1]!.trim() : undefined

const OPEN_SESSION: Session = {
  caller: ANONYMOUS,
  confirm: Effect.succeed(ANONYMOUS),
  key: "",
  onRevoked: () => () => {},
  countSubscription: Effect.succeed(0),
}

export const makeAccess = Effect.fnUntraced(function* ({
  token: setting,
  tokensFile,
  authenticate,
}: AccessOptions): Effect.fn.Return<Access, never, Scope.Scope> {
  const known: Array<Tokens> = []
  if (setting !== null) known.push(apiToken(setting))
  if (tokensFile != null) known.push(yield* namedTokens(tokensFile))
  if (known.length === 0 && authenticate === undefined) {
    return {
      hasToken: false,
      authenticate: () => Effect.succeed(OPEN_SESSION),
      authenticateSubscriber: () => Effect.fail(NOT_A_SUBSCRIBER),
    }
  }
  yield* Metric.update(unauthenticated, 0)

  const callerOf = (token: string): Effect.Effect<Caller | null, Refusal> =>
    Effect.suspend(() => {
      const digest = sha256(token)
      const caller = known.map((tokens) => tokens.callerOf(digest)).find((found) => found !== undefined)
      if (caller !== undefined || authenticate === undefined) return Effect.succeed(caller ?? null)
      return effectOf("authenticate", () => authenticate(Redacted.make(token))).pipe(
        Effect.flatMap(decodeCaller),
        Effect.timeout(AUTHENTICATE_WAIT),
        Effect.catchCause((cause) =>
          Effect.andThen(Effect.logError("authenticate failed", cause), Effect.fail(UNAVAILABLE)),
        ),
      )
    })

  /** The sessions that are open, by their token. */
  const inUse = new Map<string, Set<{ readonly caller: Caller; readonly end: () => void }>>()

  /** The number of open subscriptions, by token. */
  const subscriptions = new Map<string, number>()

  const addSubscriptions = (token: string, change: 1 | -1) =>
    Effect.sync(() => {
      const count = (subscriptions.get(token) ?? 0) + change
      if (count === 0) subscriptions.delete(token)
      else subscriptions.set(token, count)
      return count
    })

  const sessionOf = (token: string, caller: Caller): Session => ({
    caller,
    confirm: Effect.flatMap(callerOf(token), (now) =>
      now === null ? Effect.fail(UNAUTHENTICATED) : Effect.succeed(now),
    ),
    key: JSON.stringify([token, caller.scope, caller.monitors]),
    onRevoked: (end) => {
      const use = { caller, end }
      const uses = inUse.get(token) ?? new Set()
      inUse.set(token, uses.add(use))
      return () => {
        if (uses.delete(use) && uses.size === 0) inUse.delete(token)
      }
    },
    countSubscription: Effect.acquireRelease(addSubscriptions(token, 1), () => addSubscriptions(token, -1)),
  })

  const check = Effect.fnUntraced(function* (token: string) {
    // What opens during the check may have a newer answer.
    const uses = [...(inUse.get(token) ?? [])]
    const now = yield* Effect.orElseSucceed(callerOf(token), () => null)
    const isCovered = now === null ? () => false : stillCovers(now)
    for (const { caller, end } of uses) if (!isCovered(caller)) end()
  })

  // Each token has a fiber of its own, so that a slow answer delays no other.
  const checks = yield* FiberMap.make<string>()
  const reloads = known.flatMap(({ reload }) => (reload === undefined ? [] : [reload]))
  const watch = Effect.gen(function* () {
    yield* Effect.all(reloads)
    for (const token of inUse.keys()) yield* FiberMap.run(checks, token, check(token), { onlyIfMissing: true })
  })
  if (reloads.length > 0 || authenticate !== undefined)
    yield* Effect.forkScoped(backgroundJob("follow changes of tokens", watch, { before: CHECK_SECRETS_EVERY }))

  const refuse = (refusal: Refusal) => Effect.andThen(Metric.update(unauthenticated, 1), Effect.fail(refusal))

  return {
    hasToken: true,
    authenticate: Effect.fnUntraced(function* (authorization) {
      const token = bearerToken(authorization)
      const caller = token === undefined ? null : yield* callerOf(token)
      return token !== undefined && caller !== null ? sessionOf(token, caller) : yield* refuse(UNAUTHENTICATED)
    }),
    authenticateSubscriber: Effect.fnUntraced(function* (token) {
      const caller = yield* callerOf(token)
      return caller?.scope === "subscribe" ? sessionOf(token, caller) : yield* refuse(NOT_A_SUBSCRIBER)
    }),
  }
})
