import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Logger } from "effect"
import { DeadLetters } from "../../../../core/index.ts"
import { digestId } from "../../../../core/model/sink-event.ts"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { respond, startReceiver } from "../../../support/receiver.ts"
import { databaseFile, resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { allTransfers } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { aMatch, digestDelivery, makeSink, matchDelivery, pluginServices } from "../sink.ts"

const url = "http://127.0.0.1/unused"
const networks = [{ id: "test", module: "scripted", config: {} }]
const sinkWith = (body_template: string, rest = {}) => ({
  id: "s",
  module: "webhook",
  config: { url, body_template, ...rest },
})
const logTo = (lines: Array<string>) =>
  Effect.provide(Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))]))

describe("saving a template", () => {
  it.live("refuses all that can never render, in any branch, and stores nothing", () =>
    Effect.gen(function* () {
      const resources = resourcesOf(yield* startRuntime({ plugins: [webhook] }))
      const mistakes = [
        ["{% if false %}{{ id | nope }}{% endif %}", 'unknown filter "nope"'],
        ["{{ matches | map('ether') }}", 'unknown filter "ether"'],
        ["{% filter shout %}{% endfilter %}", 'unknown filter "shout"'],
        ["{{ id is big }}", 'unknown test "big"'],
        ["{{ matches | selectattr('id', 'huge') }}", 'unknown test "huge"'],
        ["{{ now() }}", 'unknown function "now"'],
        ["{{ event.args.items() }}", 'unknown method "items"'],
        ["{{ secrets.key }}", 'unknown secret "key"'],
        ["{{ 1 | units }}", "units takes the token's decimals"],
        ["{{ 1 | date('%Q') }}", "date does not know %Q"],
        ["{% include 'other' %}", '"include" needs another template'],
      ]
      const { message } = yield* Effect.flip(resources.putSink(sinkWith(mistakes.map(([code]) => code).join("\n"))))
      for (const [index, [, says]] of mistakes.entries())
        assert.include(message, `config.body_template: line ${index + 1}: ${says}`)
      assert.isEmpty(yield* resources.sinks)
    }),
  )

  it.live("warns if it renders a match but not a retraction or a digest", () => {
    const lines: Array<string> = []
    return Effect.gen(function* () {
      const resources = resourcesOf(yield* startRuntime({ plugins: [webhook] }))
      const warningsOf = (source: string) =>
        Effect.map(resources.putSink({ ...sinkWith(source), aggregate: {} }), () => lines.splice(0).join("\n"))
      const both = yield* warningsOf("{{ matches | default([]) | length }} {{ event.args.value | units(6) }}")
      assert.include(both, "sink s: body_template cannot render a retraction (line 1: event is undefined, in {{")
      assert.include(both, "(it aggregates), but its body_template cannot render a digest (line 1: event is undefined")
      assert.include(yield* warningsOf('{"n": {{ event.block.number if event }}}'), "(the body is not valid JSON)")
      assert.notInclude(yield* warningsOf("{{ [id, match_id, matches] | tojson }}"), "body_template")
    }).pipe(logTo(lines))
  })

  it.live("is not needed for a stored sink with an unknown filter: it starts, delivers and gets a warning", () => {
    const lines: Array<string> = []
    return Effect.gen(function* () {
      const [path, receiver, feed] = [yield* databaseFile, yield* startReceiver(), new ScriptedFeed()]
      const sinks = [sinkWith("{{ type | nope if type == 'digest' else type }}", { url: receiver.origin })]
      const start = (plugin: typeof webhook) =>
        startRuntime({
          path,
          plugins: [plugin, scriptedSource(feed)],
          resources: { networks, sinks, monitors: [allTransfers(["s"])] },
        })
      yield* Effect.scoped(
        start({ ...webhook, make: () => Effect.succeed({ timeoutMs: 1_000, deliver: () => Effect.void }) }),
      )
      feed.append([{ name: "Transfer", value: 1n }])
      yield* waitForCheckpoint(yield* start(webhook), "test", 1)
      assert.strictEqual(receiver.requests[0]?.body.toString(), "match")
      assert.include(lines.join("\n"), 'sink s: body_template: line 1: unknown filter "nope"')
    }).pipe(logTo(lines))
  })
})

describe("a digest in which some matches do not render", () => {
  const LINES = "{% for m in matches %}{{ m.id }} {{ 0 // m.event.args.value }},{% endfor %}"

  /** Delivers one digest through a throttle that would turn a second request into dead letters. */
  const deliver = Effect.fnUntraced(function* (source: string, values: ReadonlyArray<bigint>, maxDeliveries = 1) {
    const [receiver, feed] = [yield* startReceiver(), new ScriptedFeed()]
    feed.append(values.map((value) => ({ name: "Transfer", value })))
    const sink = {
      ...sinkWith(source, { url: receiver.origin, timeout_ms: 120_000 }),
      aggregate: { maxBatch: values.length },
      throttle: { maxDeliveries, windowMs: 3_600_000 },
    }
    const runtime = yield* startRuntime({
      plugins: [webhook, scriptedSource(feed)],
      resources: { networks, sinks: [sink], monitors: [allTransfers(["s"])] },
    })
    yield* waitForCheckpoint(runtime, "test", 1)
    const { items } = yield* Context.get(runtime, DeadLetters).list({ network: "test", first: 200, after: null })
    return { requests: receiver.requests, letters: items.map(({ node }) => node) }
  })

  it.live("is sent without them, under the id of its members, and their reasons name the field", () =>
    Effect.gen(function* () {
      const values = Array.from({ length: 100 }, (_, i) => ([0, 41, 42, 99].includes(i) ? 0n : BigInt(i)))
      const { requests, letters } = yield* deliver(LINES, values)
      assert.lengthOf(requests, 1)
      const sent = `${requests[0]!.body}`.match(/\w{64}/g)!
      assert.lengthOf(sent, 96)
      assert.strictEqual(requests[0]!.headers["webhook-id"], digestId(sent.map((matchId) => ({ matchId, life: 1 }))))
      assert.lengthOf(letters, 4)
      for (const { matchId, reason } of letters) {
        assert.notInclude(sent, matchId)
        assert.strictEqual(
          reason,
          "permanent: body_template: line 1: division by zero, in {{ 0 // m.event.args.value }}",
        )
      }
    }),
  )

  it.live("sends nothing if none renders", () =>
    Effect.map(deliver(LINES, [0n, 0n, 0n]), ({ requests, letters }) =>
      assert.deepStrictEqual([requests.length, letters.length], [0, 3]),
    ),
  )

  it.live("is split if they fail only together", () =>
    Effect.map(deliver("{{ 4 // (4 - matches | length) }}", [1n, 2n, 3n, 4n], 2), ({ requests, letters }) =>
      assert.deepStrictEqual([requests.map(({ body }) => `${body}`), letters], [["2", "2"], []]),
    ),
  )
})

describe("a secret in the body", () => {
  const KEY = 'hunter2"<swordfish/9'

  it.live("is masked in the API, and survives saving the mask", () =>
    Effect.gen(function* () {
      const resources = resourcesOf(yield* startRuntime({ plugins: [webhook] }))
      const saved = yield* resources.putSink(sinkWith("{{ secrets.key }}", { body_secrets: { key: KEY } }))
      assert.notInclude(JSON.stringify([saved, yield* resources.sinks]), "hunter2")
      const again = yield* resources.putSink(sinkWith("{{ secrets.key }}", { body_secrets: { key: "***" } }))
      assert.strictEqual(again.revision, saved.revision)
    }),
  )

  it.live("is sent, but is in no failure, however the receiver or the engine repeats it", () =>
    Effect.gen(function* () {
      const receiver = yield* startReceiver()
      receiver.always(({ body }) =>
        respond(400, { body: `${JSON.stringify(`${body}`)} ${encodeURIComponent(`${body}`)}` }),
      )
      for (const body_template of [
        '{"k":"{{ secrets.key }}"}',
        "{{ secrets | tojson }}",
        "{{ secrets.key | e }}",
        "{{ [1] | map(secrets.key) }}",
      ]) {
        const sink = yield* makeSink(webhook, { url: receiver.origin, body_template, body_secrets: { key: "env:KEY" } })
        const error = yield* Effect.flip(sink.deliver(...matchDelivery(aMatch("m1"))))
        assert.notMatch(JSON.stringify([error, error.stack, sink]), /hunter2|swordfish/)
      }
      assert.deepStrictEqual(JSON.parse(`${receiver.requests[0]?.body}`), { k: KEY })
    }).pipe(Effect.provide(pluginServices({ KEY }))),
  )
})

describe("a chat service's answer", () => {
  it.live("splits a digest if it is a 400 that calls the message too long", () =>
    Effect.gen(function* () {
      const [receiver, feed] = [yield* startReceiver(), new ScriptedFeed()]
      receiver.always(({ body }) => (body.length > 2 ? respond(400, { body: "message is too long" }) : respond(200)))
      feed.append([1n, 2n, 3n, 4n].map((value) => ({ name: "Transfer", value })))
      const sink = sinkWith("{{ matches | map(attribute='event.args.value') | join }}", { url: receiver.origin })
      const runtime = yield* startRuntime({
        plugins: [webhook, scriptedSource(feed)],

        resources: { networks, sinks: [{ ...sink, aggregate: { maxBatch: 4 } }], monitors: [allTransfers(["s"])] },
      })
      yield* waitForCheckpoint(runtime, "test", 1)
      assert.deepStrictEqual(
        receiver.requests.map(({ body }) => `${body}`),
        ["1234", "12", "34"],
      )
    }),
  )

  const TEAMS = "Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error"
  it.live.each([
    { status: 400, body: "Bad Request: chat not found", expected: { _tag: "Permanent" } },
    { status: 400, body: "msg_too_long", expected: { _tag: "TooLarge" } },
    { status: 200, body: `${TEAMS} 413`, expected: { _tag: "TooLarge" } },
    { status: 200, body: `${TEAMS} 429`, expected: { _tag: "RateLimited" } },
    { status: 429, body: '{"retry_after": 1.25}', expected: { retryAfterMs: 1_250 } },
    { status: 429, body: '{"parameters":{"retry_after":34}}', expected: { retryAfterMs: 34_000 } },
  ])("is read from the body: $status is $expected", ({ status, body, expected }) =>
    Effect.gen(function* () {
      const receiver = yield* startReceiver()
      receiver.always(respond(status, { body }))
      const sink = yield* makeSink(webhook, { url: receiver.origin })
      assert.include<object>(yield* Effect.flip(sink.deliver(...digestDelivery([aMatch("1"), aMatch("2")]))), expected)
    }).pipe(Effect.provide(pluginServices())),
  )
})
