import { readFileSync } from "node:fs"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { TestClock } from "effect/testing"
import { formatUnits } from "viem"
import { parse } from "yaml"
import type { Match } from "../../../../core/model/sink-event.ts"
import { endOf } from "../../../../core/model/cursor.ts"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import { compileTemplate } from "../../../../core/plugin/template.ts"
import { TimedChain } from "../../../core/rules/gates/chain.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { respond, startReceiver } from "../../../support/receiver.ts"
import { resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { waitUntil } from "../../../support/wait.ts"
import { aMatch, digestDelivery, makeSink, matchDelivery, pluginServices, retractedDelivery } from "../sink.ts"
import { ROUTING_KEY, SERVICES } from "./services.ts"
import { rendered } from "./templates.ts"

const page = readFileSync(new URL("../../../../docs/reference/messages.md", import.meta.url), "utf8")

/** Users have stored these sinks, so they must keep working. */
const recipeOf = (name: string) =>
  parse(readFileSync(new URL(`recipes/${name.toLowerCase()}.yaml`, import.meta.url), "utf8"))

const NAMES = [
  'EVIL","channel":"#nobody',
  "<!channel> @everyone <@U1> <at>all</at> EVIL",
  "``` [EVIL](https://example.org) *x* ```",
  "</pre><b>EVIL</b> & <pre>",
  "EVIL\nRetracted: match 00000000\\",
  `EVIL${"\0".repeat(5_000)}`,
  `EVIL!${"😀".repeat(5_000)}`,
]

const amountOf = (index: number) => (index % 2 === 0 ? 2n ** 256n - 1n - BigInt(index) : BigInt(index) - 2n ** 255n)
const matchOf = (index: number): Match =>
  aMatch(`${index}`.padEnd(64, "f"), {
    args: {
      from: `0x${"a".repeat(40)}`,
      to: `0x${"b".repeat(40)}`,
      value: `${amountOf(index)}`,
      name: NAMES[index % NAMES.length]!,
    },
  })

/** The recipe's sink, posting to a mock whose minute ends when it has refused a request. */
const start = Effect.fnUntraced(function* (name: keyof typeof SERVICES) {
  const service = SERVICES[name]
  const receiver = yield* startReceiver()
  const seen = { lines: [] as Array<string>, active: "" }
  receiver.always(({ body, headers, order }) => {
    if ((order + 1) % (service.perMinute + 1) === 0) return service.limited
    const post = Option.getOrNull(service.read(body.toString()))
    if (post === null || headers["content-type"] !== "application/json") return respond(400, { body })
    if (!post.fits) return service.tooLong
    seen.lines.push(...post.shown.split("\n"))
    seen.active += post.active
    return service.accepted
  })
  const { url: _url, url_secret: _secret, ...config } = recipeOf(name).config
  return { sink: yield* makeSink(webhook, { ...config, url: receiver.origin }), seen, receiver }
})

const services = Effect.provide(pluginServices({ TELEGRAM_CHAT_ID: "-100123", PAGERDUTY_ROUTING_KEY: ROUTING_KEY }))

describe.each(["Slack", "Discord", "Telegram", "Teams", "PagerDuty"] as const)("the recipe for %s", (name) => {
  it.live("posts matches, digests and retractions with exact amounts, and hostile names have no effect", () =>
    Effect.gen(function* () {
      const { sink, seen } = yield* start(name)
      assert.deepStrictEqual([sink.problems, sink.warnings, sink.noDigests], [[], [], undefined])
      const all = Array.from({ length: NAMES.length + 20 }, (_, index) => matchOf(index))
      const send = (matches: ReadonlyArray<Match>): Effect.Effect<void, unknown> =>
        sink.deliver(...(matches.length === 1 ? matchDelivery(matches[0]!) : digestDelivery(matches))).pipe(
          Effect.retry({ times: 1, while: ({ _tag }) => _tag === "RateLimited" }),
          Effect.catchTag("TooLarge", () =>
            Effect.andThen(send(matches.slice(0, matches.length >> 1)), send(matches.slice(matches.length >> 1))),
          ),
        )
      for (const match of all.slice(0, NAMES.length)) yield* send([match])
      yield* send(all.slice(NAMES.length))
      yield* sink.deliver(...retractedDelivery(all[0]!.id))
      assert.match(seen.lines.pop()!, /^Retracted: match 0fffffff/)
      assert.lengthOf(seen.lines, all.length)
      for (const [index, line] of seen.lines.entries()) {
        assert.include(line, `${formatUnits(amountOf(index), 6)} USDC`)
        assert.include(line, `match ${all[index]!.id.slice(0, 8)}`)
        assert.include(line, "EVIL")
      }
      assert.notInclude(seen.active, "EVIL")
    }).pipe(services),
  )

  it.effect("renders a reset in the shape that the service accepts", () =>
    Effect.gen(function* () {
      const bodySecrets = { chat_id: "-100123", routing_key: ROUTING_KEY }
      const { render } = yield* compileTemplate(recipeOf(name).config.body_template, Object.keys(bodySecrets))
      const reset = { type: "reset", network: "devnet", after: { primary: 1, secondary: 0 } }
      const body = yield* render(JSON.stringify(reset), { bodySecrets, hidden: [] })
      assert.isTrue(Option.isSome(SERVICES[name].read(body)), body)
      assert.include(body, "The database was restored")
    }),
  )

  it.live("stays within the rate limit, and keeps a delivery that exceeds it", () =>
    Effect.gen(function* () {
      const { buffer, throttle } = recipeOf(name)
      assert.isAtMost((throttle.max_deliveries * 60_000) / throttle.window_ms, SERVICES[name].perMinute)
      assert.strictEqual(buffer, "DURABLE")
      const { sink, receiver } = yield* start(name)
      receiver.next(SERVICES[name].limited)
      assert.propertyVal(yield* Effect.flip(sink.deliver(...matchDelivery(matchOf(0)))), "_tag", "RateLimited")
    }).pipe(services),
  )
})

describe.each(["Slack", "Discord", "Telegram", "Teams"] as const)("the recipe for %s and alerts", (name) => {
  it.live("tells firing, resolved and firing again apart, also without arguments", () =>
    Effect.gen(function* () {
      const { sink, seen } = yield* start(name)
      const alert = { status: "firing", key: NAMES[4]!, since: 1, id: "firing" } as const
      const firing = { ...aMatch("firing"), event: { kind: "absence" }, alert }
      const resolved = { ...matchOf(1), alert: { ...alert, key: "", status: "resolved" } } as const
      const [event, delivery] = retractedDelivery(resolved.id)
      yield* sink.deliver(...matchDelivery(firing))
      yield* sink.deliver(...digestDelivery([resolved, matchOf(2)]))
      yield* sink.deliver(event, { ...delivery, reopens: firing })
      assert.lengthOf(seen.lines, 4)
      assert.match(seen.lines[0]!, /^large-transfers is firing for .*EVIL.* \(match firing\)$/)
      assert.strictEqual(seen.lines[1], "large-transfers is resolved (match 1fffffff)")
      assert.strictEqual(seen.lines[3], "Retracted: match 1fffffff. large-transfers is firing again (match firing)")
    }).pipe(services),
  )
})

describe.each([
  { predicate: "value < 10", gate: { type: "edge", by: "key" }, breach: [{ key: "a", value: 1 }] },
  { gate: { type: "absence", window: "10s" }, breach: [] },
])("the recipe for PagerDuty with $gate.type", ({ breach, ...rule }) => {
  it.live.each([
    { undone: "the resolving match", to: 1, expected: ["trigger F", "resolve F", "trigger F"] },
    { undone: "both matches", to: 0, expected: ["trigger F", "resolve F", "resolve F", "resolve R"] },
  ])("has an open incident exactly while the alert fires, also after retracting $undone", ({ to, expected }) =>
    Effect.gen(function* () {
      const [chain, receiver] = [new TimedChain(), yield* startReceiver()]
      const config = {
        ...recipeOf("PagerDuty").config,
        url: receiver.origin,
        body_secrets: { routing_key: ROUTING_KEY },
      }
      const runtime = yield* startRuntime({
        plugins: [webhook, chain.plugin],
        resources: {
          networks: [{ id: "net", module: "timed", config: {} }],
          sinks: [{ id: "s", module: "webhook", buffer: "DURABLE", config }],
          monitors: [{ id: "m", network: "net", selector: {}, sinks: ["s"], ...rule }],
        },
      })
      const received = (count: number) => waitUntil(`${count} requests`, () => receiver.requests.length >= count)
      chain.add(20, breach)
      yield* received(1)
      chain.add(21, [{ key: "a", value: 50 }])
      yield* received(2)
      yield* waitForCheckpoint(runtime, "net", 2)
      yield* resourcesOf(runtime).pauseNetwork("net")
      yield* resourcesOf(runtime).rewindNetwork("net", endOf(to))
      yield* received(expected.length)

      for (const { body } of receiver.requests)
        assert.isTrue(Option.isSome(SERVICES.PagerDuty.read(`${body}`)), `${body}`)
      const events = receiver.requests.map(({ body }) => JSON.parse(`${body}`))
      assert.deepStrictEqual(
        events.map(({ event_action, dedup_key }) => `${event_action} ${dedup_key === events[0].dedup_key ? "F" : "R"}`),
        expected,
      )
    }),
  )
})

describe("the stored recipes", () => {
  it.effect("include one for Teams that never posts more than 25 times in 300 s, whatever the throttle exempts", () =>
    Effect.gen(function* () {
      const { sink, receiver } = yield* start("Teams")
      receiver.always(SERVICES.Teams.accepted)
      const retract = (count: number) =>
        Effect.forEach(Array.from({ length: count }), (_, i) =>
          Effect.result(sink.deliver(...retractedDelivery(`${i}`))),
        )
      yield* retract(4)
      yield* TestClock.adjust("200 seconds")
      const last = (yield* retract(30)).at(-1)!
      assert.lengthOf(receiver.requests, 24)
      assert.include<object>(last._tag === "Failure" ? last.failure : {}, {
        _tag: "RateLimited",
        retryAfterMs: 100_000,
      })
      yield* TestClock.adjust("100 seconds")
      yield* retract(30)
      assert.lengthOf(receiver.requests, 28)
    }).pipe(services),
  )

  it.live("include one for Teams that counts what does not fit into a card", () =>
    Effect.gen(function* () {
      const { sink, seen } = yield* start("Teams")
      yield* sink.deliver(...digestDelivery(Array.from({ length: 50 }, () => matchOf(5))))
      assert.deepStrictEqual(seen.lines.slice(20), ["and 30 more"])
    }).pipe(services),
  )

  it.live("include one for PagerDuty whose retraction resolves the match's alert, but not a digest's", () =>
    Effect.gen(function* () {
      const { sink, receiver } = yield* start("PagerDuty")
      const match = matchOf(0)
      for (const delivery of [matchDelivery(match), digestDelivery([match, matchOf(1)]), retractedDelivery(match.id)]) {
        yield* sink.deliver(...delivery)
      }
      const keys = receiver.requests.map(({ body }) => JSON.parse(body.toString()).dedup_key)
      assert.deepStrictEqual(keys, [match.id, `digest-${match.id}`, match.id])
    }).pipe(services),
  )
})

it.effect.each([
  { value: "-2000000", source: "{{ event.args.value | abs | units(6) }}", result: "2" },
  { value: "9000000", source: "{{ event.args.value | units(6) < 10 }}", result: "true" },
  { value: "9", source: '{{ [event.args.value, "10"] | max }}', result: "10" },
])("reads an amount as a number in $source", ({ value, source, result }) =>
  Effect.map(rendered(source, { value }), (text) => assert.strictEqual(text, result)),
)

describe("the page on templates", () => {
  it.effect("shows the results that its examples give", () =>
    Effect.gen(function* () {
      const rows = [...page.matchAll(/^\| `(-?\d+)` \| `(.*)` \| `(.*)` \|$/gm)]
      assert.isNotEmpty(rows)
      for (const [, value = "", source = "", result] of rows) {
        assert.strictEqual(yield* rendered(source.replaceAll("\\|", "|"), { value }), result)
      }
    }),
  )

  it.effect("lists exactly the filters that exist", () =>
    Effect.gen(function* () {
      const listed = page.match(/(?<=filters \| .*`)\w+(?=`)/g) ?? []
      const [, registered = ""] = /filters: \[([^\]]*)/.exec(yield* rendered("{{ debug() }}", {})) ?? []
      assert.sameMembers([...listed, "units", "date"], registered.match(/(?<=")[a-z]\w*/g) ?? [])
    }),
  )
})
