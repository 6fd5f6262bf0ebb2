import { Clock, Effect, Result, Schema } from "effect"
import { type Answer, type Arrived, respond, startReceiver } from "../receiver.ts"

export const ROUTING_KEY = "R0utingKey4f7c9b2e6d1a8c3f5e7b9d"

const EVENTS_PER_MINUTE = 120
const MAX_BYTES = 512_000

const Text = (maximum: number) =>
  Schema.NonEmptyString.check(
    Schema.makeFilter((text) => (Buffer.byteLength(text) <= maximum && text.isWellFormed()) || "is too long or broken"),
  )

const common = { routing_key: Schema.String.check(Schema.isPattern(/^.{32}$/)), dedup_key: Text(255) }

const Trigger = Schema.Struct({
  ...common,
  event_action: Schema.Literal("trigger"),
  client: Schema.optionalKey(Text(255)),
  links: Schema.optionalKey(
    Schema.Array(Schema.Struct({ href: Schema.String.check(Schema.isPattern(/^https?:\/\//)), text: Schema.String })),
  ),
  payload: Schema.Struct({
    summary: Text(1_024),
    source: Text(255),
    severity: Schema.Literals(["critical", "error", "warning", "info"]),
    timestamp: Schema.optionalKey(Schema.String.check(Schema.isPattern(/^\d{4}-\d\d-\d\dT[\d:.]+Z$/))),
    component: Schema.optionalKey(Text(255)),
    group: Schema.optionalKey(Text(255)),
    class: Schema.optionalKey(Text(255)),
    custom_details: Schema.optionalKey(Schema.Record(Schema.String, Schema.Unknown)),
  }),
})
export type Trigger = typeof Trigger.Type

const Event = Schema.Union([Trigger, Schema.Struct({ ...common, event_action: Schema.Literal("resolve") })])

const decode = Schema.decodeUnknownResult(Schema.fromJsonString(Event), { onExcessProperty: "error" })

const json = (status: number, body: object): Answer =>
  respond(status, { headers: { "content-type": "application/json" }, body: JSON.stringify(body) })

/** PagerDuty's Events API v2 without a server: its documented shape, sizes and rate. `now` returns ms. */
export const makePagerDuty = (now: () => number, eventsPerMinute = EVENTS_PER_MINUTE) => {
  /** The accepted events, in order. */
  const events: Array<typeof Event.Type> = []
  /** The open incidents, by `dedup_key`. */
  const open = new Map<string, Trigger>()
  /** Why requests were refused for their shape, size or rate. A correct client leaves it empty. */
  const violations: Array<string> = []
  let times: Array<number> = []

  const refuse = (status: number, error: string): Answer => {
    violations.push(error)
    return json(status, { status: "invalid event", message: "Event object is invalid", errors: [error] })
  }

  const answer = ({ method, path, headers, body }: Pick<Arrived, "method" | "path" | "headers" | "body">): Answer => {
    if (method !== "POST" || path !== "/v2/enqueue") return respond(404, { body: "Not Found" })
    if (headers["content-type"]?.startsWith("application/json") !== true) return refuse(400, "not JSON")
    if (body.length > MAX_BYTES) return refuse(400, "the event is too large")
    const decoded = decode(body.toString())
    if (Result.isFailure(decoded)) return refuse(400, decoded.failure.message)
    const event = decoded.success
    if (event.routing_key !== ROUTING_KEY) return respond(400, { body: "Invalid routing key" })
    times = times.filter((time) => time > now() - 60_000)
    if (times.length >= eventsPerMinute) return refuse(429, "too many events")
    times.push(now())
    events.push(event)
    if (event.event_action === "resolve") open.delete(event.dedup_key)
    else if (!open.has(event.dedup_key)) open.set(event.dedup_key, event)
    return json(202, { status: "success", message: "Event processed", dedup_key: event.dedup_key })
  }
  return { answer, events, open, violations }
}

/** Serves `makePagerDuty` for the scope, on the caller's clock. `config` is that of a sink that sends to it. */
export const startPagerDuty = Effect.fnUntraced(function* (eventsPerMinute?: number) {
  const clock = yield* Clock.Clock
  const receiver = yield* startReceiver()
  const service = makePagerDuty(() => clock.currentTimeMillisUnsafe(), eventsPerMinute)
  receiver.always(service.answer)
  return { ...service, receiver, config: { routing_key: ROUTING_KEY, api_url: receiver.origin } }
})
