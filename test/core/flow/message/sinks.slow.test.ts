import { assert, describe, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { DeadLetters } from "../../../../core/index.ts"
import log from "../../../../plugins/sinks/log/index.ts"
import { LogSinkWriter } from "../../../../plugins/sinks/log/writer.ts"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import { aMatch, digestDelivery, makeSink, matchDelivery, pluginServices } from "../../../plugins/sinks/sink.ts"
import { startReceiver } from "../../../support/receiver.ts"
import { resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { allTransfers, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { waitUntil } from "../../../support/wait.ts"

const start = Effect.fnUntraced(function* (sink: object, keys: object = {}) {
  const feed = new ScriptedFeed()
  const monitor = allTransfers(["s"], { title: "Paid", message: "Got {{ event.args.value }}", ...keys })
  const runtime = yield* startRuntime({
    plugins: [scriptedSource(feed), log, webhook],
    resources: {
      networks: [{ id: "test", module: "scripted", config: {} }],
      monitors: [monitor],
      sinks: [{ id: "s", ...sink }] as ReadonlyArray<object>,
    },
  })
  return { feed, runtime }
})

const startWebhook = Effect.fnUntraced(function* (body_template: string, policy: object = {}, keys: object = {}) {
  const { origin, waitUntil: received } = yield* startReceiver()
  const { feed } = yield* start({ module: "webhook", config: { url: origin, body_template }, ...policy }, keys)
  const bodies = (count: number) =>
    Effect.map(
      received(({ length }) => length >= count),
      (requests) => requests.map(({ body }) => String(body)),
    )
  return { feed, bodies }
})

describe("a webhook's template", () => {
  it.live("reads the message of a match and of its retraction", () =>
    Effect.gen(function* () {
      const { feed, bodies } = yield* startWebhook(
        '{"text": "{{ message.title }}: {{ message.text }}"}',
        {},
        { title: 'A "b"' },
      )
      feed.append([transfer(7)])
      yield* bodies(1)
      feed.fork(0, "b", [], [])
      const [match, retraction] = (yield* bodies(2)).map((body) => JSON.parse(body).text)
      assert.strictEqual(match, 'A "b": Got 7')
      assert.match(retraction, /^A "b": Removed by a reorg.*Got 7$/)
    }),
  )

  it.live("reads the message of each match in a digest, and one message never stands for others", () =>
    Effect.gen(function* () {
      const aggregate = { windowMs: 60_000, maxBatch: 2 }
      const gate = { type: "threshold", count: 2, windowMs: 60_000 }
      for (const [template, policy, keys, expected] of [
        ["{% for m in matches %}{{ m.message.text }};{% endfor %}", { aggregate }, {}, ["Got 1;Got 2;"]],
        ["{{ matches | map(attribute='message.text') | join(';') }}", { aggregate }, {}, ["Got 1;Got 2"]],
        ["{{ message.text }}", { aggregate }, {}, ["Got 1", "Got 2"]],
        ["{{ message.text }}", {}, { gate }, ["Got 2 (the last of 2 matches)"]],
        ["{% for m in matches %}{{ m.message.text }};{% endfor %}", {}, { gate }, ["Got 1;Got 2;"]],
      ] as const) {
        const { feed, bodies } = yield* startWebhook(template, policy, keys)
        feed.append([transfer(1), transfer(2)])
        assert.deepStrictEqual(yield* bodies(expected.length), [...expected])
      }
    }),
  )

  it.live("asks for no message if it reads none, or has its own variable of that name", () =>
    Effect.gen(function* () {
      const receiver = yield* startReceiver()
      const items = Effect.die("a message was asked for")
      const match = aMatch("m1", { args: { message: "hi" } })
      const [digest, ofDigest] = digestDelivery([match])
      for (const [body_template, delivery, expected] of [
        ['{"message": "{{ event.args.message }}"}', matchDelivery(match, { items }), '{"message": "hi"}'],
        [
          "{% if false %}{% set message = 1 %}{% endif %}{{ message or 'none' }}",
          matchDelivery(match, { items }),
          "none",
        ],
        ["{% for message in matches %}{{ message.id }}{% endfor %}", [digest, { ...ofDigest, items }], "m1"],
        ["{{ message or 'none' }}", matchDelivery(match), "none"],
      ] as const) {
        yield* (yield* makeSink(webhook, { url: receiver.origin, body_template })).deliver(delivery[0], delivery[1])
        assert.strictEqual(String(receiver.requests.at(-1)!.body), expected)
      }
    }).pipe(Effect.provide(pluginServices())),
  )
})

describe("a log sink with the format message", () => {
  const collect = (lines: Array<string>) =>
    Effect.provideService(LogSinkWriter, (_, line) => Effect.sync(() => void lines.push(line)))
  const sink = { module: "log", config: { format: "message" } }

  it.live("writes one line for a match, and one for its retraction", () =>
    Effect.gen(function* () {
      const lines: Array<string> = []
      const { feed } = yield* start(sink, { severity: "critical" }).pipe(collect(lines))
      feed.append([transfer(7)])
      yield* waitUntil("the match is written", () => lines.length === 1)
      feed.fork(0, "b", [], [])
      yield* waitUntil("the retraction is written", () => lines.length === 2)
      assert.match(lines.join("\n"), /^\[critical\] Paid: Got 7\n\[critical\] Paid: Removed by a reorg.*Got 7$/)
    }),
  )

  it.live.each([
    ["fails", "{{ alert.key.a }}", "is undefined"],
    ["crashes", "{{ event.name[:0][::-1] }}", "for 5 min"],
    [
      "is slow",
      "{% if event.args.value > 1 %}{% for a in range(9999) %}{% for b in range(9999) %}{% endfor %}{% endfor %}{% endif %}",
      "message: ",
    ],
  ])("loses none of 1,000 matches to a template that %s", ([, message, says]) =>
    Effect.gen(function* () {
      const lines: Array<string> = []
      const { feed, runtime } = yield* start(sink, { message }).pipe(collect(lines))
      feed.append(Array.from({ length: 1_000 }, (_, i) => transfer(i + 2)))
      yield* waitUntil("all are written", () => lines.length >= 1_000)
      assert.lengthOf(
        lines.filter((line) => /^\[warning\] Paid: \S/.test(line)),
        1_000,
      )
      assert.include((yield* resourcesOf(runtime).monitors)[0]!.warning, says!)
      assert.isEmpty((yield* Context.get(runtime, DeadLetters).list({ network: "test", first: 1, after: null })).items)
    }),
  )
})
