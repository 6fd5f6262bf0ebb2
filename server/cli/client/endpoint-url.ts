import { Effect, Result } from "effect"
import { passwordHint } from "../../environment/values.ts"

/** The URL that `--url` gives, without the view of a link to the console. Only loopback may go without a scheme. */
export const parseUrl = (written: string): Result.Result<string, string> => {
  const text = written.trim().replace(/^(?=(?:localhost|127\.0\.0\.1|\[::1]):\d)/, "http://")
  return /^https?:\/\//i.test(text) && URL.canParse(text)
    ? Result.succeed(text.replace(/#.*/s, ""))
    : Result.fail(`expected a URL such as http://127.0.0.1:4000${passwordHint(text)}`)
}

/** The endpoints that have answered. A command may send many operations. */
const answered = new Set<string>()

/** The API below a server's URL. If nothing answers there, the URL itself: a proxy may serve the API under any path. */
export const endpointOf = Effect.fnUntraced(function* (url: string, answers: (url: string) => Effect.Effect<boolean>) {
  const below = new URL(url)
  if (below.pathname.endsWith("/graphql")) return url
  below.pathname = below.pathname.replace(/(?:\/graphql)?\/*$/, "/graphql")
  if (!answered.has(below.href) && !(yield* answers(below.href))) return url
  answered.add(below.href)
  return below.href
})
