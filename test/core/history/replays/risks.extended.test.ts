import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Permanent } from "../../../../core/index.ts"
import { runCommand } from "../../../server/cli/reconcile/service.ts"
import { serveRuntime } from "../../../support/advice.ts"
import { lettersIn, lettersOf, waitForLetters } from "../../../support/dead-letters.ts"
import { isRetraction, listener, waitForWords } from "../../../support/host-sinks.ts"
import { waitForEnd } from "../../../support/network.ts"
import { makeLog } from "../../../support/payment-risks.ts"
import { resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { allTransfers, definitions, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"

const refuse = () => new Permanent({ reason: "no" })

describe("discarding a dead retraction", () => {
  const LOST = /may keep/

  /** The sink has refused the retraction of transfer 1, and then the match of transfer 2. */
  const start = Effect.gen(function* () {
    const feed = new ScriptedFeed()
    feed.append([], [transfer(1)])
    const ledger = listener("ledger", {
      before: (event, { body }) => (isRetraction(event) || body.includes('"value":"2"') ? refuse() : Effect.void),
    })
    const runtime = yield* startRuntime({ plugins: [scriptedSource(feed)], resources: definitions([ledger.sink]) })
    yield* waitForWords(ledger, ["+1"])
    feed.fork(1, "x", [], [transfer(2)])
    yield* waitForLetters(runtime, 2)
    const [retraction, match] = yield* lettersOf(runtime)
    assert.strictEqual(retraction!.kind, "retracted")
    const services = { letters: lettersIn(runtime), resources: resourcesOf(runtime) }
    return { ...services, feed, runtime, retraction: retraction!, match: match! }
  })

  type Started = Effect.Success<typeof start>

  const WAYS: Record<string, (started: Started) => Effect.Effect<unknown, unknown>> = {
    "by its id": ({ letters, retraction }) => letters.discard(retraction.id),
    "with its group": ({ letters }) =>
      Effect.flatMap(letters.groups({ kind: "retracted" }), ([group]) => letters.discardAll({ group: group!.id })),
    "with all": ({ letters }) => letters.discardAll({}, { all: true }),
    "with its monitor": ({ resources }) => resources.deleteMonitor("all", { discard: true }),
    "with its sink": ({ resources }) =>
      Effect.andThen(resources.putMonitor(allTransfers([])), resources.deleteSink("ledger", { discard: true })),
    "with its network": Effect.fnUntraced(function* ({ resources }) {
      yield* resources.putNetwork({ id: "far", module: "scripted", config: { start: 4 } })
      yield* resources.putMonitor(allTransfers([], { network: "far" }))
      yield* resources.deleteNetwork("test", { discard: true })
    }),
  }

  it.live.each(Object.keys(WAYS))("%s logs which match the receiver may keep", (way) =>
    Effect.gen(function* () {
      const log = makeLog()
      const started = yield* log.recorded(start)
      yield* log.recorded(WAYS[way]!(started))
      const lines = log.take(LOST)
      assert.lengthOf(lines, 1)
      assert.match(lines[0]!, /^Warn 1 retraction .*sink ledger.*reconcile.*offer-retractions --network test/)
      assert.include(lines[0], started.retraction.matchId)
    }),
  )

  it.live("says nothing of matches, of a refused deletion, or of a match that is back on the chain", () =>
    Effect.gen(function* () {
      const log = makeLog()
      const { letters, resources, feed, runtime, retraction } = yield* log.recorded(start)
      yield* log.recorded(letters.discardAll({ network: "test", kind: "match" }))
      yield* log.recorded(Effect.flip(resources.deleteMonitor("all")))
      feed.fork(1, "", [transfer(1)], [], [])
      yield* waitForEnd(runtime, 4)
      assert.notProperty((yield* lettersOf(runtime))[0]!, "warning")
      yield* log.recorded(letters.discard(retraction.id))
      assert.isEmpty(log.take(LOST))
    }),
  )

  it.live("has the same warning as deleting a sink whose retraction is still queued", () =>
    Effect.gen(function* () {
      const log = makeLog()
      const feed = new ScriptedFeed()
      feed.append([], [transfer(1)])
      const ledger = listener("ledger", { buffer: "DURABLE" })
      const options = { plugins: [scriptedSource(feed)], resources: definitions([ledger.sink]) }
      const runtime = yield* log.recorded(startRuntime(options))
      yield* waitForWords(ledger, ["+1"])
      yield* resourcesOf(runtime).pauseSink("ledger")
      feed.fork(1, "x", [], [])
      yield* waitForEnd(runtime, 3)
      yield* resourcesOf(runtime).putMonitor(allTransfers([]))
      yield* log.recorded(resourcesOf(runtime).deleteSink("ledger", { discard: true }))
      assert.lengthOf(log.take(LOST), 1)
    }),
  )

  it.live.each(["id", "filter"])("by %s is a warning of the command", (way) =>
    Effect.gen(function* () {
      const { runtime, retraction, match } = yield* start
      const url = yield* serveRuntime(runtime)
      const discard = (words: string) => runCommand(`blockwatcher dead-letters discard ${words} --url ${url}`)
      assert.notInclude((yield* discard(way === "id" ? match.id : "--all --kind match")).output, "warning")
      const { output, failure } = yield* discard(way === "id" ? retraction.id : "--sink ledger")
      assert.isNull(failure)
      assert.match(output, /discarded\nwarning: 1 retraction .*may keep/)
      assert.include(output, retraction.matchId)
    }),
  )
})
