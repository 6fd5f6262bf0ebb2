import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import { allTransfers, databaseFile } from "../../../core/engine/faults/support.ts"
import { respond, startReceiver } from "../../../support/receiver.ts"
import { resourcesOf, startRuntime, waitForCheckpoint } from "../../../support/runtime.ts"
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
      assert.include(both, "sink s: body_template cannot render a retraction (line 1: undefined value)")
      assert.include(both, "(it aggregates), but its body_template cannot render a digest (line 1: undefined value)")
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
