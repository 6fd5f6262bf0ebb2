/* Gets access tokens. nodemailer could do so itself, but would bypass the egress policy. */
import { Clock, Effect, Schema, Semaphore } from "effect"
import { Egress, secretsOf, Transient } from "../../../core/plugin/index.ts"
import { makeClient } from "../../shared/destination/client.ts"
import { makeRate } from "../../shared/destination/rate.ts"
import type { OAuth2 } from "./config.ts"

const MICROSOFT_365 = "https://outlook.office365.com/.default"

/** A token is renewed this long before it expires. */
const MARGIN_MS = 120_000

const CHECK_APP = "check token_url, client_id and client_secret in oauth2, and that the secret has not expired"
const ADVICE = new Map([
  ["invalid_grant", "authorise the app again, and set oauth2.refresh_token to the new token"],
  ["unsupported_grant_type", "set oauth2.refresh_token, because this provider lets no app log in as itself"],
  ["invalid_scope", "correct oauth2.scope"],
])

const Granted = Schema.Struct({
  access_token: Schema.NonEmptyString,
  expires_in: Schema.optionalKey(Schema.Unknown),
  refresh_token: Schema.optionalKey(Schema.NullOr(Schema.String)),
})
const Refused = Schema.Struct({ error: Schema.String })

const inForm = (secret: string): string => `${new URLSearchParams({ "": secret })}`.slice(1)

export const makeTokens = Effect.fnUntraced(function* (config: OAuth2) {
  const { client_id, client_secret, scope } = config
  const url = new URL(config.token_url)
  const egress = yield* Egress
  const rate = yield* makeRate([])
  const lock = yield* Semaphore.make(1)
  let { refresh_token } = config
  let current: { readonly token: string; readonly until: number } | null = null

  const request = Effect.gen(function* () {
    const secrets = secretsOf({
      url,
      secrets: [client_secret, refresh_token ?? ""].flatMap((one) => [one, inForm(one)]),
    })
    const client = yield* makeClient({ service: "the OAuth 2 provider", advice: CHECK_APP, secrets, rate })
    const grant: Readonly<Record<string, string>> = refresh_token
      ? { grant_type: "refresh_token", refresh_token }
      : { grant_type: "client_credentials", scope: MICROSOFT_365 }
    const answer = yield* client.send({
      method: "POST",
      url,
      form: { ...grant, client_id, client_secret, ...(scope ? { scope } : {}) },
    })
    const granted = answer.json(Granted)
    if (granted !== null) return granted
    // Such a body may hold a token in another form.
    if (answer.ok) return yield* client.fail(answer, { said: "without an access token" })
    if (answer.status >= 500) return yield* new Transient({ reason: answer.reason() })
    const advice = ADVICE.get(answer.json(Refused)?.error ?? "") ?? CHECK_APP
    return yield* client.fail(answer, answer.status === 429 ? {} : { advice })
  }).pipe(Effect.provideService(Egress, egress))

  const get = Effect.gen(function* () {
    const now = yield* Clock.currentTimeMillis
    if (current !== null && now < current.until) return current.token
    const granted = yield* request
    current = { token: granted.access_token, until: now + (Number(granted.expires_in) || 0) * 1_000 - MARGIN_MS }
    refresh_token &&= granted.refresh_token || refresh_token
    return current.token
  })

  return { get: lock.withPermits(1)(get), forget: Effect.sync(() => void (current = null)) }
})
