import { Effect, Schema } from "effect"
import { secretsOf } from "../../../core/plugin/index.ts"
import { makeClient } from "../../shared/destination/client.ts"
import { resolveMentions } from "../../shared/destination/mention.ts"
import { makeRate } from "../../shared/destination/rate.ts"
import { httpUrl, resolveSettings } from "../../shared/destination/settings.ts"
import { channelSink } from "../../shared/destination/sink.ts"
import { statusInTeamsBody } from "../../shared/http.ts"
import type { Config } from "./config.ts"
import { bodyOf, MENTIONS } from "./format.ts"

const BURST = 3

/**
 * The rate of cards. The Flow bot posts 25 in five minutes, and what exceeds that is accepted and then lost. A restart
 * or a change of the sink allows a new burst, so there is room for two more.
 */
const LIMITS = [{ requests: 25 - 2 * BURST, windowMs: 300_000, burst: BURST }]

const ADVICE = "turn the workflow on, let anyone trigger it, and set url to its whole current URL"

/** Matches a 400 that is about the workflow and not the card: it is turned off, or the URL's query is cut short. */
const ABOUT_WORKFLOW = /"code"\s*:\s*"\w*(?:Workflow|ApiVersion|Authoriz)/

export const make = Effect.fnUntraced(function* (config: Config) {
  const url = new URL((yield* resolveSettings({ url: [config.url, httpUrl] })).url)
  const rate = yield* makeRate(LIMITS)
  const client = yield* makeClient({ service: "Teams", advice: ADVICE, secrets: secretsOf({ url }), rate })
  return channelSink({
    rate,
    mentions: yield* resolveMentions(config, MENTIONS),
    address: url.href,
    id: Schema.Never,
    post: Effect.fnUntraced(function* ({ card, plain, mentions }) {
      const answer = yield* client.send({ method: "POST", url, json: bodyOf(card, plain, mentions) })
      const status = statusInTeamsBody(answer.text) ?? answer.status
      if (status >= 200 && status < 300) return null
      return yield* client.fail(answer, {
        status,
        advice: status === 400 && ABOUT_WORKFLOW.test(answer.text) ? ADVICE : undefined,
      })
    }),
    check: Effect.succeed({
      result: "UNKNOWN",
      reason: "a workflow cannot be checked without posting; send a test message",
    }),
  })
})
