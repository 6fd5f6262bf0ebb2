import { Clock, Effect } from "effect"
import { Permanent, secretsOf, type Sink, TooLarge } from "../../../core/plugin/index.ts"
import { checkBy, makeClient, REQUEST_TIMEOUT_MS } from "../../shared/destination/client.ts"
import { isReminder } from "../../shared/destination/combine.ts"
import { changeOf, forIncidents } from "../../shared/destination/incident.ts"
import { makeRate } from "../../shared/destination/rate.ts"
import { below, type Check, httpUrl, resolveSettings } from "../../shared/destination/settings.ts"
import { itemsOf, TIMEOUT_MS } from "../../shared/destination/sink.ts"
import type { Config } from "./config.ts"
import { triggerOf } from "./event.ts"

const API_URL = "https://events.pagerduty.com"
const LIMIT = { requests: 120, windowMs: 60_000, burst: 20 }
/** The wait after PagerDuty has throttled a request. Its answer names none, but its documentation does. */
const THROTTLED_MS = 30_000
/** When the last request of an attempt must start, to end within it. */
const LAST_START_MS = TIMEOUT_MS - REQUEST_TIMEOUT_MS - 500

const KEY_ADVICE = "set routing_key to the integration key of an Events API v2 integration"

const routingKey: Check = (value) =>
  /^[!-~]{32}$/.test(value) ? null : `it does not have 32 characters; ${KEY_ADVICE}`

export const make = Effect.fnUntraced(function* (config: Config) {
  const { routing_key, api_url } = yield* resolveSettings({
    routing_key: [config.routing_key, routingKey],
    api_url: [config.api_url ?? API_URL, httpUrl],
  })
  const base = new URL(api_url.replace(/\/v2(\/enqueue)?\/?(?=$|\?)/, ""))
  const url = below(base, "/v2/enqueue")
  const rate = yield* makeRate([LIMIT])
  const client = yield* makeClient({
    service: "PagerDuty",
    advice: "check routing_key and api_url, which is https://events.eu.pagerduty.com for an account in the EU",
    secrets: secretsOf({ url: base, secrets: [routing_key] }),
    rate,
  })

  const enqueue = Effect.fnUntraced(function* (dedup_key: string, event: object = { event_action: "resolve" }) {
    const answer = yield* client.send({ method: "POST", url, json: { routing_key, dedup_key, ...event } })
    if (answer.ok) return
    return yield* client.fail(answer, {
      advice: answer.status === 400 && /routing.key/i.test(answer.text) ? KEY_ADVICE : undefined,
      waitMs: answer.status === 429 && answer.headers["retry-after"] === undefined ? THROTTLED_MS : undefined,
    })
  })

  const deliver: Sink["deliver"] = Effect.fnUntraced(function* (_event, delivery) {
    const told = yield* itemsOf(delivery)
    const items = told.flatMap(forIncidents)
    const tooMany = () => new TooLarge({ reason: `${items.length} incidents take too long for one attempt` })
    // The other half of the time is for slow answers.
    if (told.length > 1 && rate.waitFor(items.length) > LAST_START_MS / 2) return yield* tooMany()
    const deadline = (yield* Clock.currentTimeMillis) + LAST_START_MS
    for (const [i, item] of items.entries()) {
      const change = changeOf(item)
      if (change === null) continue
      // PagerDuty merges the events that are then sent again.
      if (i > 0 && told.length > 1 && (yield* Clock.currentTimeMillis) + rate.waitFor(1) > deadline)
        return yield* tooMany()
      yield* enqueue(item.key, change.isOpen ? triggerOf(change.message) : undefined).pipe(
        Effect.catchIf(
          (failure) => failure._tag === "Permanent" && told.length > 1,
          ({ reason }) => new Permanent({ reason, matches: item.matches.map(({ id }) => ({ id, reason })) }),
        ),
      )
      // With a receipt, the runtime knows that the incident is open here.
      if (change.isOpen && change.message.status === "firing" && !isReminder(item)) yield* item.keep(true)
    }
  })

  const closeIncident: Sink["closeIncident"] = (key) => enqueue(key)

  // Resolving an incident that does not exist changes nothing.
  const check = Effect.map(checkBy(enqueue("blockwatcher-check")), (check) =>
    check.result === "GOOD"
      ? ({
          result: "UNKNOWN",
          reason: "PagerDuty accepted the request, but may do so for a wrong routing_key too; send a test message",
        } as const)
      : check,
  )

  const incidentsAt = [`${url.origin}${url.pathname} ${routing_key}`]
  return { timeoutMs: TIMEOUT_MS, ready: rate.ready, deliver, closeIncident, check, incidentsAt } satisfies Sink
})
