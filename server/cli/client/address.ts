import { isIPv6 } from "node:net"
import { Config, Console, Effect, Option, type Redacted, Result } from "effect"
import { findLocalToken, readLocalToken } from "../../access/local-token.ts"
import { displayed, parseHost, parseInteger } from "../../environment/values.ts"
import { EnvironmentRefused } from "../../environment/refused.ts"
import { currentToken, parseTokenSetting } from "../../environment/token-file.ts"
import { readSecret } from "../../environment/secret-file.ts"
import { ignoredServiceLink, isServiceLink } from "../../environment/service-links.ts"
import { VARIABLES } from "../../environment/variables.ts"
import type { Address } from "./ask.ts"
import { endpointOf, parseUrl } from "./endpoint-url.ts"
import { operation } from "./operation.ts"

export type { Address }

/** The host at which to reach a server that listens on `host`. For all addresses, that is loopback. */
const reachable = (host: string): string => {
  if (host === "0.0.0.0") return "127.0.0.1"
  if (host === "::") return "[::1]"
  return isIPv6(host) ? `[${host}]` : host
}

const TOKEN = {
  name: "BLOCKWATCHER_API_TOKEN",
  parse: (text: string) => Result.flatMap(parseTokenSetting(text), currentToken),
  byDefault: null,
  shown: (text: string) => displayed("API_TOKEN", text),
  mayNotBeEmpty: true,
  isShared: true,
}

const PROBE = operation("{ __typename }")

const answers = (address: Address): Effect.Effect<boolean> =>
  Effect.promise(() => import("./ask.ts")).pipe(
    Effect.flatMap(({ ask }) => ask(address, PROBE, {})),
    Effect.match({ onSuccess: () => true, onFailure: ({ code }) => code === "UNAUTHENTICATED" }),
  )

/** The address of a server. Without a token of the user's, it has the one that a server there has made, if any. */
const addressAt = Effect.fnUntraced(function* (
  url: string,
  token: Redacted.Redacted | null,
): Effect.fn.Return<Address> {
  const local = token === null ? findLocalToken(url) : null
  if (local === null) return { url, token }
  const read = readLocalToken(local.file)
  if (Result.isSuccess(read)) return { url: local.url, token: read.success, tokenFile: local.file }
  yield* Console.error(
    `blockwatcher: the server's token is ignored: ${read.failure}. Restart the server for a new one.`,
  )
  return { url, token }
})

/** The server that `--url` names, or else the one that the BLOCKWATCHER_ variables describe. */
export const readAddress = Effect.fnUntraced(function* (url: Option.Option<string>, { withToken = true } = {}) {
  const problems: Array<string> = []
  const take = <A>(what: string, shown: string, parsed: Result.Result<A, string>): A | null => {
    if (Result.isSuccess(parsed)) return parsed.success
    problems.push(`${what} is ${shown}: ${parsed.failure}`)
    return null
  }
  const read = Effect.fnUntraced(function* <A>(name: string, parse: (text: string) => Result.Result<A, string>) {
    const variable = `BLOCKWATCHER_${name}`
    const text = Option.getOrNull(yield* Config.option(Config.String(variable)))
    if (text === null || text === "") return null
    // Not logged, because stdout may be read as JSON.
    if (isServiceLink(variable, text)) return yield* Effect.as(Console.error(ignoredServiceLink(variable, text)), null)
    return take(variable, displayed(name, text), parse(text))
  })
  const ignored = new Map<string, string>()
  const token = withToken ? yield* readSecret<Redacted.Redacted | null>(problems, ignored, TOKEN) : null
  for (const message of ignored.values()) yield* Console.error(`blockwatcher: ${message}`)
  if (Option.isSome(url)) {
    const named = take("--url", displayed("PUBLIC_URL", url.value), parseUrl(url.value))
    if (named === null || problems.length > 0) return yield* new EnvironmentRefused({ problems })
    const address = yield* addressAt(named, token)
    return { ...address, url: yield* endpointOf(address.url, (one) => answers({ ...address, url: one })) }
  }
  const host = (yield* read("HOST", parseHost)) ?? VARIABLES.HOST.byDefault
  const port = (yield* read("PORT", parseInteger(0, 65_535))) ?? Number(VARIABLES.PORT.byDefault)
  if (port === 0) problems.push("BLOCKWATCHER_PORT is 0, so only the server knows its port: pass --url")
  if (problems.length > 0) return yield* new EnvironmentRefused({ problems })
  const endpoint = `http://${reachable(host)}:${port}/graphql`
  return withToken ? yield* addressAt(endpoint, token) : { url: endpoint, token }
})
