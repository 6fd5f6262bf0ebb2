import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { shellWord } from "../../core/base/text.ts"
import { endOf } from "../../core/model/cursor.ts"
import { GraphqlServer } from "../../server/http.ts"
import { fromBundle } from "../support/bundle/bundled.ts"
import { listener, waitForWords } from "../support/host-sinks.ts"
import { waitForEnd } from "../support/network.ts"
import { BIN, launchNode, launchProgram, temporaryFolder } from "../support/process.ts"
import { programPath } from "../support/programs.ts"
import { resourcesOf, startRuntime } from "../support/runtime.ts"
import { allTransfers, definitions, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { waitFor } from "../support/wait.ts"

/** Three blocks with a transfer each have been delivered. */
const start = Effect.fnUntraced(function* (options: Parameters<typeof startRuntime>[0] = {}) {
  const feed = new ScriptedFeed()
  feed.append([transfer(1)], [transfer(2)], [transfer(3)])
  const [ledger, other] = [listener("ledger"), listener("other")]
  const runtime = yield* startRuntime({
    ...options,
    plugins: [scriptedSource(feed)],
    resources: { ...definitions([ledger.sink, other.sink]), ...options.resources },
  })
  yield* waitForEnd(runtime, 3)
  const resources = resourcesOf(runtime)
  const warningsAfter = (block: number) =>
    Effect.map(resources.previewRewind("test", endOf(block)), ({ warnings }) =>
      warnings.map(
        ({ monitor, cause, sinks, matches, from, to }) => `${monitor} ${cause} ${sinks} ${matches} ${from}-${to}`,
      ),
    )
  return { feed, ledger, other, runtime, resources, warningsAfter }
})

const monitor = (id: string, over: object = {}) => allTransfers(["ledger"], { id, ...over })

describe("the preview of a rewind", () => {
  it.live("has no warning if every match returns, and is refused as the rewind would be", () =>
    Effect.gen(function* () {
      const { resources } = yield* start()
      assert.deepStrictEqual(yield* resources.previewRewind("test", endOf(1)), { retracted: 2, warnings: [] })
      assert.include((yield* Effect.flip(resources.previewRewind("test", endOf(4)))).message, "its checkpoint is 3")
    }),
  )

  it.live("names each monitor whose matches do not return or go elsewhere, as the rewind then shows", () =>
    Effect.gen(function* () {
      const ids = ["deleted", "disabled", "moved", "narrowed", "redirected", "reselected", "same"]
      const monitors = [...ids.map((id) => monitor(id)), monitor("unrouted", { sinks: [], labels: { team: "a" } })]
      const routes = [{ id: "books", match: { labels: { team: "a" } }, sinks: ["ledger"] }]
      const { resources, warningsAfter, ledger, other } = yield* start({ resources: { monitors, routes } })
      yield* resources.pauseNetwork("test")
      yield* resources.deleteMonitor("deleted")
      yield* resources.deleteRoute("books")
      yield* resources.putNetwork({ id: "far", module: "scripted", config: { start: 4 } })
      yield* resources.putMonitor(monitor("disabled", { enabled: false }))
      yield* resources.putMonitor(monitor("moved", { network: "far" }))
      yield* resources.putMonitor(monitor("narrowed", { predicate: "args.value > 2" }))
      yield* resources.putMonitor(monitor("new", { sinks: ["other"] }))
      yield* resources.putMonitor(monitor("redirected", { sinks: ["other"] }))
      yield* resources.putMonitor(monitor("reselected", { selector: { name: "Approval" } }))
      assert.deepStrictEqual(yield* warningsAfter(1), [
        "deleted MONITOR_DELETED ledger 2 2-3",
        "disabled MONITOR_DISABLED ledger 2 2-3",
        "moved MONITOR_MOVED ledger 2 2-3",
        "narrowed MONITOR_EDITED ledger 2 2-3",
        "narrowed BEFORE_EFFECTIVE_FROM ledger 1 2-3",
        "new BEFORE_EFFECTIVE_FROM other 2 2-3",
        "redirected SINK_REMOVED ledger 2 2-3",
        "redirected SINK_ADDED other 2 2-3",
        "reselected MONITOR_EDITED ledger 2 2-3",
        "unrouted SINK_REMOVED ledger 2 2-3",
      ])
      assert.isEmpty(yield* warningsAfter(3))

      const { retracted, warnings } = yield* resources.previewRewind("test", endOf(1))
      assert.match(warnings[0]!.text, /^monitor deleted was deleted: .*, and will not be sent again$/)
      ledger.told.length = 0
      yield* resources.rewindNetwork("test", endOf(1))
      yield* resources.resumeNetwork("test")
      yield* waitForWords(other, ["+2", "+2", "+3", "+3"])
      const words = yield* waitFor(
        "the ledger has all",
        Effect.sync(ledger.words),
        (all) => all.length >= retracted + 3,
      )
      assert.deepStrictEqual(words.slice(retracted), ["+2", "+3", "+3"])
    }),
  )

  it.live("names a list whose newer values would count in older blocks", () =>
    Effect.gen(function* () {
      const monitors = [monitor("listed", { predicate: 'args.value in list("values")' })]
      const lists = [{ id: "values", values: ["2"] }]
      const { resources, warningsAfter } = yield* start({ resources: { monitors, lists } })
      yield* resources.changeList("values", { remove: ["2"] })
      yield* resources.changeList("values", { add: ["1"], afterHead: true })
      assert.isEmpty(yield* warningsAfter(1))
      yield* resources.changeList("values", { add: ["3"] })
      assert.deepStrictEqual(yield* warningsAfter(1), ["listed LIST_GREW ledger null 2-3"])
      assert.isEmpty(yield* warningsAfter(3))
    }),
  )

  it.live("counts the matches of a value that has left its list, as the rewind then sends them", () =>
    Effect.gen(function* () {
      const listed = (id: string, sinks: Array<string>) =>
        monitor(id, { sinks, predicate: 'args.value in list("values")' })
      const lists = [{ id: "values", values: ["2", "3"] }]
      const { resources, warningsAfter, other } = yield* start({ resources: { monitors: [listed("old", [])], lists } })
      yield* resources.changeList("values", { remove: ["2"] })
      yield* resources.putMonitor(listed("new", ["other"]))
      assert.deepStrictEqual(yield* warningsAfter(1), ["new BEFORE_EFFECTIVE_FROM other 2 2-3"])
      yield* resources.rewindNetwork("test", endOf(1))
      yield* waitForWords(other, ["+2", "+3"])
    }),
  )

  it.live("names the blocks whose matches are no longer stored", () =>
    Effect.gen(function* () {
      const { feed, resources, warningsAfter } = yield* start({ settings: { journalDepth: 1, feedRetention: 1 } })
      feed.append([], [transfer(5)], [], [])
      yield* waitFor("they are pruned", warningsAfter(1), (all) => all.join() === "all NOT_STORED ledger null 2-3")
      assert.deepStrictEqual(yield* resources.previewRewind("test", endOf(3)), { retracted: 1, warnings: [] })
    }),
  )
})

describe("blockwatcher rewind", () => {
  const WARNING = /monitor all.*disabled.*2 matches.*ledger/

  const serve = Effect.gen(function* () {
    const { runtime, resources, ledger } = yield* start()
    yield* resources.putMonitor(monitor("all", { enabled: false }))
    const layer = GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: null, closeTimeoutMs: 100 })
    const { url } = Context.get(yield* Effect.provideContext(Layer.build(layer), runtime), GraphqlServer)
    return {
      ledger,
      cwd: yield* temporaryFolder,
      args: [BIN, "rewind", "--network", "test", "--to", "1", "--url", url],
    }
  })

  it.live("prints the preview, and without a terminal goes on unless it is a dry run", () =>
    Effect.gen(function* () {
      const { ledger, cwd, args } = yield* serve
      for (const flags of [["--dry-run"], []]) {
        assert.lengthOf(ledger.told, 3)
        const command = yield* launchNode([...args, ...flags], { cwd, env: {} })
        assert.strictEqual(yield* command.ended, 0, command.output.stderr)
        assert.match(command.output.stdout, WARNING)
      }
      yield* waitForWords(ledger, ["+1", "+2", "+3", "-2", "-3"])
    }),
  )

  it.live("asks on a terminal", () =>
    Effect.gen(function* () {
      const { ledger, cwd, args } = yield* serve
      const words = [process.execPath, ...fromBundle(), ...args].map(shellWord)
      const inTerminal = [programPath("script"), "-qec", `stty cols 120 rows 40; exec ${words.join(" ")}`, "/dev/null"]
      for (const [answer, code] of Object.entries({ n: 1, y: 0 })) {
        const terminal = yield* launchProgram(inTerminal, { cwd, env: { TERM: "xterm" }, hasInput: true })
        yield* terminal.waitUntil("it asks", () => terminal.output.stdout.includes("Rewind anyway?"))
        assert.match(terminal.output.stdout, WARNING)
        assert.lengthOf(ledger.told, 3)
        yield* terminal.type(answer)
        assert.strictEqual(yield* terminal.ended, code)
      }
      yield* waitForWords(ledger, ["+1", "+2", "+3", "-2", "-3"])
    }),
  )
})
