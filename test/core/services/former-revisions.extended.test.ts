import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Stream } from "effect"
import { Blockwatcher, Feed, layerPostgres, layerSqlite, Resources, type Severity } from "../../../core/index.ts"
import webhook from "../../../plugins/sinks/webhook/index.ts"
import { HOUR_MS } from "../../support/constants.ts"
import { startReceiver } from "../../support/receiver.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { newDatabase } from "../../support/shared-postgres.ts"
import { waitFor } from "../../support/wait.ts"

const THEFT = {
  id: "m",
  network: "net",
  selector: { name: "Transfer" },
  sinks: ["chat"],
  title: "Theft",
  severity: "critical",
  message: "Lost {{ event.args.value }}",
}
const PAYMENT = { ...THEFT, title: "Payment", severity: "info", message: "Paid {{ event.args.value }}" }

const databases = [
  ["SQLite", Effect.sync(() => layerSqlite({ path: ":memory:" }))],
  ["PostgreSQL", Effect.map(newDatabase, (url) => layerPostgres({ url }))],
] as const

for (const [name, database] of databases) {
  describe(`the matches of a changed monitor on ${name}`, { tags: [name] }, () => {
    const start = Effect.fnUntraced(function* (monitor: object = THEFT) {
      const chain = new ScriptedFeed()
      const receiver = yield* startReceiver()
      const body_template = "{{ message.severity }} {{ message.title }}: {{ message.text }}"
      const runtime = yield* Layer.build(
        Blockwatcher.layer({
          storage: yield* database,
          plugins: [scriptedSource(chain), webhook],
          resources: {
            networks: [{ id: "net", module: "scripted", config: {} }],
            sinks: [
              { id: "chat", module: "webhook", buffer: "DURABLE", config: { url: receiver.origin, body_template } },
            ],
            monitors: [monitor],
          },
        }),
      )
      const [resources, feed] = [Context.get(runtime, Resources), Context.get(runtime, Feed)]
      const shown = Effect.fnUntraced(function* (severity?: Severity) {
        const { items } = yield* feed.matches({ ...(severity && { severity: [severity] }) })
        const messages = yield* Effect.forEach(items, ({ match }) => resources.message(match))
        return messages.map((message) => `${message.severity} ${message.title}: ${message.text}`)
      })
      const stored = (count: number) => waitFor(`${count} matches`, shown(), ({ length }) => length === count)
      const pay = Effect.fnUntraced(function* (value: bigint) {
        const { length } = yield* shown()
        chain.append([{ name: "Transfer", value, time: Date.now() }])
        yield* stored(length + 1)
      })
      const sent = (count: number) =>
        Effect.map(
          receiver.waitUntil(({ length }) => length >= count),
          (requests) => requests.map(({ body }) => String(body)),
        )
      const counted = (monitor?: string) =>
        Effect.map(feed.matchCountsBySeverity({ monitor, since: Date.now() - HOUR_MS, step: "1d" }), ([step]) => [
          step!.critical,
          step!.warning,
          step!.info,
        ])
      const counts = (expected: ReadonlyArray<number>, monitor?: string) =>
        waitFor(`the counts ${expected}`, counted(monitor), (found) => `${found}` === `${expected}`)
      return { chain, resources, feed, shown, stored, pay, sent, counts }
    })

    it.live("keep their words and severity in lists, filters, counts and retractions", () =>
      Effect.gen(function* () {
        const { chain, resources, feed, shown, pay, sent, counts } = yield* start()
        yield* pay(1n)
        yield* counts([1, 0, 0])
        yield* resources.putMonitor(PAYMENT)
        yield* pay(2n)
        const [theft, payment] = ["critical Theft: Lost 1", "info Payment: Paid 2"]
        const check = Effect.gen(function* () {
          assert.deepStrictEqual(yield* shown(), [theft, payment])
          assert.deepStrictEqual([yield* shown("critical"), yield* shown("info")], [[theft], [payment]])
          const items = yield* feed.open({ kinds: ["MatchEmitted"], after: "0", severity: ["info"] })
          const [first] = yield* Stream.runCollect(Stream.take(items, 1))
          assert.strictEqual(first?._tag === "MatchEmitted" && first.match.cursor.primary, 2)
          assert.deepStrictEqual(
            (yield* feed.unacknowledged()).groups.map(({ newest, count }) => [newest.match.cursor.primary, count]),
            [[1, 1]],
          )
          yield* counts([1, 0, 1])
        })
        yield* check
        yield* counts([1, 0, 1], "m")
        yield* sent(2)
        yield* resources.deleteMonitor("m", { discard: true })
        yield* check
        assert.strictEqual(yield* feed.acknowledge({ severity: ["critical"] }), 1)

        yield* resources.putMonitor({ ...PAYMENT, id: "other", severity: "warning" })
        chain.fork(0, "b", [], [], [])
        assert.includeMembers(yield* sent(4), [
          "critical Theft: Removed by a reorg: Lost 1",
          "info Payment: Removed by a reorg: Paid 2",
        ])
        yield* counts([0, 0, 0])
      }),
    )

    it.live("are sent late as they were made, but with the correction of a template that fails", () =>
      Effect.gen(function* () {
        const { resources, pay, sent } = yield* start()
        yield* resources.pauseSink("chat")
        yield* pay(1n)
        yield* resources.putMonitor({ ...THEFT, message: "{{ 1 // (event.args.value - 2) }}" })
        yield* pay(2n)
        yield* resources.putMonitor(PAYMENT)
        yield* resources.resumeSink("chat")
        assert.deepStrictEqual(yield* sent(2), ["critical Theft: Lost 1", "critical Theft: Paid 2"])
      }),
    )

    it.live.each(["edited", "deleted"])("include the end of an alert whose monitor was %s", (how) =>
      Effect.gen(function* () {
        const alert = { predicate: "args.value > 0", gate: { type: "edge" } }
        const { resources, pay, sent, stored, counts } = yield* start({ ...THEFT, ...alert })
        yield* pay(1n)
        yield* sent(1)
        yield* counts([1, 0, 0])
        if (how === "deleted") yield* resources.deleteMonitor("m", { discard: true })
        else yield* resources.putMonitor({ ...PAYMENT, ...alert, predicate: "args.value > 5" })
        const end = `critical Theft: Ended because the monitor was ${how}; the alert was: Lost 1`
        assert.strictEqual((yield* stored(2))[1], end)
        assert.strictEqual((yield* sent(2))[1], end)
        yield* counts([2, 0, 0])
      }),
    )
  })
}
