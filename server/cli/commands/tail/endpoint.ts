import { ReadableStream } from "node:stream/web"
import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { Effect, Redacted, Result } from "effect"
import type { Endpoint } from "../../../../client/follow/connection.ts"
import { DEFAULT_TIMEOUT_MS, headersOf } from "../../../../client/follow/options.ts"
import { readLocalToken } from "../../../access/local-token.ts"
import type { Address } from "../../client/address.ts"

/** Reaches a server that has answered `ask`, in the same way. `fetch` refuses some ports, and may use a proxy. */
export const endpointAt = Effect.fnUntraced(function* (address: Address) {
  const dispatcher = yield* NodeHttpClient.makeDispatcher
  const url = new URL(address.url)
  const request = { method: "POST", origin: url.origin, path: url.pathname + url.search }
  let token = address.token && Redacted.value(address.token)

  /** Takes the token that a restarted server has made, and returns whether there is one. */
  const renewToken = (): boolean => {
    const kept = address.tokenFile === undefined ? null : Result.getOrNull(readLocalToken(address.tokenFile))
    if (kept === null || Redacted.value(kept) === token) return false
    token = Redacted.value(kept)
    return true
  }

  const post: Endpoint["post"] = async (body, signal) => {
    const answer = await dispatcher.request({ ...request, headers: headersOf(token), body, signal })
    if (answer.statusCode === 401 && renewToken()) {
      await answer.body.dump()
      return post(body, signal)
    }
    return {
      status: answer.statusCode,
      headers: new Headers({ "content-type": String(answer.headers["content-type"]) }),
      body: ReadableStream.from(answer.body),
    }
  }
  return { url, post, timeoutMs: DEFAULT_TIMEOUT_MS, hasAnswered: true } satisfies Endpoint
})
