import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { endOf, SourceRefused } from "../../../../core/plugin/index.ts"
import { faultsIn } from "../../../support/advice.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { ALL, MemoryStream, pageAt, setUp } from "./harness.ts"

const ENDS_EARLY = /the stream ends at position 1; waiting for position 4/
const BEGUN_AGAIN = /has begun again, for position 3 has other events/

/** Starts a network, and lets it read the readings 1 to 3 at the positions 1 to 3. */
const readThree = Effect.gen(function* () {
  const stream = new MemoryStream(pageAt(1, 1), pageAt(2, 2), pageAt(3, 3))
  const latest = async () => stream.pages.at(-1)!.position
  const plugin = stream.plugin({ make: async () => ({ after: stream.after, latest }) })
  const { ledger, start } = yield* setUp()
  const running = yield* start(plugin)
  yield* waitForCheckpoint(running.runtime, "test", 3)
  return { stream, ledger, running, restart: start(plugin) }
})

const recreate = (stream: MemoryStream) => (stream.pages = [pageAt(1, 10)])

const growPastOldEnd = (stream: MemoryStream) => stream.pages.push(pageAt(2, 20), pageAt(3, 30), pageAt(4, 40))

it.live("a stream that has begun again stops its network, but a server that was only behind does not", () =>
  Effect.gen(function* () {
    const stream = new MemoryStream(pageAt(1, 1), pageAt(2, 2))
    const latest = async () => stream.pages.at(-1)!.position
    const { ledger, start } = yield* setUp()
    const { fails } = yield* start(stream.plugin({ make: async () => ({ after: stream.after, latest }) }))
    yield* ledger.holds([1, 2])
    stream.pages.pop()
    yield* fails(/the stream ends at position 1.*network of a new id/)
    stream.pages.push(pageAt(2, 2), pageAt(3, 3))
    yield* ledger.holds([1, 2, 3])

    stream.pages = [pageAt(1, 10)]
    yield* fails(/the stream ends at position 1; waiting for position 4/)
    stream.pages.push(pageAt(2, 20), pageAt(3, 30), pageAt(4, 40))
    yield* fails(/has begun again, for position 3 has other events/)
    assert.deepStrictEqual(ledger.readings(), [1, 2, 3])
  }),
)

it.live("the refusal of a recreated stream survives a kill and a resume, and a rewind ends it", () =>
  Effect.gen(function* () {
    const { stream, ledger, running, restart } = yield* readThree
    recreate(stream)
    yield* running.fails(ENDS_EARLY)
    growPastOldEnd(stream)
    yield* running.fails(BEGUN_AGAIN)
    yield* running.kill

    // The page that proved it is gone, so only the stored refusal can stop the network.
    const pages = stream.pages
    stream.pages = pages.slice(3)
    const restarted = yield* restart
    yield* restarted.fails(BEGUN_AGAIN)
    yield* restarted.resources.resumeNetwork("test")
    yield* restarted.fails(BEGUN_AGAIN)
    assert.deepStrictEqual(ledger.readings(), [1, 2, 3])

    stream.pages = pages
    yield* restarted.resources.rewindNetwork("test", endOf(0))
    yield* ledger.holds([10, 20, 30, 40])
    stream.pages.push(pageAt(5, 50))
    yield* restart
    yield* ledger.holds([10, 20, 30, 40, 50])
  }),
)

it.live("following the refusal's advice delivers the whole new stream, and keeps the old matches", () =>
  Effect.gen(function* () {
    const { stream, ledger, running } = yield* readThree
    recreate(stream)
    yield* running.fails(ENDS_EARLY)
    growPastOldEnd(stream)
    yield* running.fails(/has begun again.*delete this network and its monitors.*network of a new id/)

    const { resources } = running
    yield* resources.deleteMonitor(ALL.id)
    yield* resources.deleteNetwork("test")
    yield* resources.putNetwork({ id: "anew", module: "gauges", config: { start: "earliest", poll_interval_ms: 10 } })
    yield* resources.putMonitor({ ...ALL, id: "all-anew", network: "anew" })
    yield* ledger.holds([1, 2, 3, 10, 20, 30, 40])
  }),
)

it.live("a recreated stream is noticed if it grows past its old end during a downtime", () =>
  Effect.gen(function* () {
    const { stream, running, restart } = yield* readThree
    recreate(stream)
    yield* running.fails(ENDS_EARLY)
    yield* running.close
    growPastOldEnd(stream)
    yield* (yield* restart).fails(BEGUN_AGAIN)
  }),
)

it.live("a recreated stream is noticed if the network has read no page since its restart", () =>
  Effect.gen(function* () {
    const { stream, restart } = yield* readThree
    const restarted = yield* restart
    recreate(stream)
    yield* restarted.fails(ENDS_EARLY)
    growPastOldEnd(stream)
    yield* restarted.fails(BEGUN_AGAIN)
  }),
)

it.live("the fault of a stream that ends early says that new events may be lost", () =>
  Effect.gen(function* () {
    const { stream, running } = yield* readThree
    recreate(stream)
    yield* running.fails(ENDS_EARLY)
    const [fault] = yield* faultsIn(running.runtime)
    assert.match(fault!.text, /moved to another server.* up to position 3 are skipped/)
    assert.notMatch(`${fault!.text} ${fault!.remedy}`, /loses nothing|nothing is lost/i)
  }),
)

it.live.each([
  ["has expired", (stream: MemoryStream) => stream.expire(4)],
  ["has lost its oldest row", (stream: MemoryStream) => stream.pages.splice(0, 4)],
] as const)("a server that was behind is followed although the last position that was read %s", ([, expire]) =>
  Effect.gen(function* () {
    const { stream, ledger, running } = yield* readThree
    stream.throwsIfExpired = true
    stream.pages.push(pageAt(4, 4), pageAt(4, 5))
    yield* ledger.holds([1, 2, 3, 4, 5])
    const missing = stream.pages.splice(3)
    yield* running.fails(/the stream ends at position 3/)
    stream.pages.push(...missing, pageAt(5, 6))
    expire(stream)
    yield* ledger.holds([1, 2, 3, 4, 5, 6])
  }),
)

it.live("a plugin's own refusal ends with a restart", () =>
  Effect.gen(function* () {
    const stream = new MemoryStream(pageAt(1, 1))
    let isRefused = false
    const latest = async () => {
      if (isRefused) throw new SourceRefused({ reason: "another river" })
      return stream.pages.length
    }
    const plugin = stream.plugin({ make: async () => ({ after: stream.after, latest }) })
    const { ledger, start } = yield* setUp()
    const running = yield* start(plugin)
    yield* ledger.holds([1])
    isRefused = true
    yield* running.fails(/another river/)
    isRefused = false
    stream.pages.push(pageAt(2, 2))
    yield* start(plugin)
    yield* ledger.holds([1, 2])
  }),
)

const ANEW = { id: "anew", module: "gauges", config: { start: "earliest", poll_interval_ms: 10 } }

it.live.each(["is kept", "is deleted first"])(
  "a monitor keeps its id on a new network, if the refused network %s",
  (fate) =>
    Effect.gen(function* () {
      const { stream, ledger, running } = yield* readThree
      recreate(stream)
      yield* running.fails(ENDS_EARLY)
      growPastOldEnd(stream)
      yield* running.fails(BEGUN_AGAIN)

      const { resources } = running
      if (fate === "is deleted first") {
        yield* resources.deleteMonitor(ALL.id)
        yield* resources.deleteNetwork("test")
      }
      yield* resources.putNetwork(ANEW)
      yield* resources.putMonitor({ ...ALL, network: "anew" })
      yield* ledger.holds([1, 2, 3, 10, 20, 30, 40])
    }),
)

it.live("a move is refused while the stream may only be behind, and its start is not advised for a recreated one", () =>
  Effect.gen(function* () {
    const { stream, running } = yield* readThree
    recreate(stream)
    yield* running.fails(ENDS_EARLY)
    yield* running.resources.putNetwork(ANEW)
    const { message } = yield* Effect.flip(running.resources.putMonitor({ ...ALL, network: "anew" }))
    assert.match(message, /If the stream was recreated.*keep the start.*new ids.*Otherwise.*set start to 4/)
  }),
)
