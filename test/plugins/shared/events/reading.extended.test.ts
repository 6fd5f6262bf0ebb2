import { assert, describe, it } from "@effect/vitest"
import { Data, Effect, Redacted, Schema, Stream } from "effect"
import { SourceRefused } from "../../../../core/plugin/index.ts"
import { Address, EventsPlugin } from "../../../../plugins/shared/events/api.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { networkNow } from "../../../support/runtime.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { ALL, MemoryStream, MendedReading, pageAt, Reading, setUp } from "./harness.ts"

const upTo = (count: number) => Array.from({ length: count }, (_, i) => i + 1)

describe("a stream that only grows", () => {
  it.live("is read whole although limits cut its positions, and an idle poll is one call", () =>
    Effect.gen(function* () {
      const stream = new MemoryStream(...upTo(1100).map((cm) => pageAt(cm <= 2 ? cm : 2 ** 40, cm)))
      const monitors = [{ ...ALL, predicate: "cm % 550 in [0, 1]" }]
      const { ledger, start } = yield* setUp({ monitors })
      yield* start(stream.plugin())
      yield* ledger.holds([1, 550, 551, 1100])

      stream.cap = 3
      stream.pages.push(...[1, 1, 2, 2, 3].map((offset, i) => pageAt(2 ** 41 + offset, 550 * (3 + i))))
      yield* ledger.holds([1, 550, 551, 1100, 1650, 2200, 2750, 3300, 3850])
      assert.lengthOf(ledger.told, 9)
      const calls = stream.asked.length
      yield* waitUntil("it has polled", () => stream.asked.length > calls + 3)
      assert.deepStrictEqual([...new Set(stream.asked.slice(calls))], [2 ** 41 + 3])
    }),
  )

  it.live("may have equal events in one page, and equal pages that have an index", () =>
    Effect.gen(function* () {
      const stream = new MemoryStream(pageAt(1, 1, 1), ...[1, 2].map((index) => ({ ...pageAt(2, 2), index })))
      const { ledger, start } = yield* setUp()
      yield* start(stream.plugin())
      yield* ledger.holds([1, 1, 2, 2])
    }),
  )

  it.live("has its backlog read once", () =>
    Effect.gen(function* () {
      const stream = Object.assign(new MemoryStream(...upTo(30).map((cm) => pageAt(cm, cm))), { cap: 11 })
      const { ledger, start } = yield* setUp({ config: { poll_interval_ms: 3_600_000 } })
      yield* start(stream.plugin())
      yield* ledger.holds(upTo(30))
      yield* waitUntil("it is idle", () => stream.asked.includes(30))
      assert.deepStrictEqual(stream.asked, [-1, 10, 20, 29, 30])
    }),
  )

  it.live("is read only up to `latest`, which alone is asked while it stands", () =>
    Effect.gen(function* () {
      const stream = new MemoryStream(pageAt(3, 1), pageAt(8, 3))
      let [latest, polls]: [string | null, number] = [null, 0]
      const { ledger, start } = yield* setUp()
      const { runtime } = yield* start(
        stream.plugin({ make: async () => ({ after: stream.after, latest: async () => (polls++, latest) }) }),
      )
      yield* waitUntil("it has polled", () => polls > 2)
      assert.isEmpty(stream.asked)
      latest = "5"
      yield* waitForCheckpoint(runtime, "test", 5)
      const [calls, before] = [stream.asked.length, polls]
      yield* waitUntil("it has polled", () => polls > before + 2)
      assert.deepStrictEqual([stream.asked.length, ledger.told], [calls, ["+1"]])
      stream.pages.splice(1, 0, pageAt(6, 2))
      latest = "8"
      yield* ledger.holds([1, 2, 3])
    }),
  )

  it.live("begins at its newest position, and waits for confirmations", () =>
    Effect.gen(function* () {
      const stream = new MemoryStream(pageAt(1, 1), pageAt(5, 2))
      const { ledger, start } = yield* setUp({ config: { start: "latest", confirmations: 10 } })
      const { runtime } = yield* start(stream.plugin())
      yield* waitFor("it waits", networkNow(runtime, "test"), ({ waitingFor }) =>
        /position 5 .* 15/.test(`${waitingFor}`),
      )
      stream.pages.push(pageAt(9, 3), pageAt(18, 4))
      yield* waitForCheckpoint(runtime, "test", 8)
      assert.deepStrictEqual(ledger.told, ["+2"])
    }),
  )

  it.live("gives dates, addresses and absent fields to selectors, lists, predicates and backtests", () =>
    Effect.gen(function* () {
      const event = Schema.fromJsonString(
        Schema.Struct({
          cm: Schema.NumberFromString,
          to: Address,
          tag: Schema.optional(Schema.String),
          due: Schema.DateFromString,
          seen: Schema.Array(Schema.DateTimeUtcFromString),
        }),
      )
      const due = "2027-01-01T01:00:00+01:00"
      const json = (cm: string, to: string, tag?: string) => JSON.stringify({ cm, to, tag, due, seen: [due], more: 1 })
      const events = [json("1", "0xAB", "0xFF"), json("2", "0xcd", "0xFF"), json("3", "0xab")]
      const stream = new MemoryStream({ position: 4, time: due, events })
      const selector = { to: "0xaB", tag: { list: "tags" } }
      const monitor = { ...ALL, selector, predicate: "due > 1700000000000" }
      const { ledger, start } = yield* setUp({ monitors: [monitor], lists: [{ id: "tags", values: ["0xFF"] }] })
      const { runtime, resources } = yield* start(stream.plugin({ event }))
      yield* waitForCheckpoint(runtime, "test", 4)
      const [ms, block] = [Date.parse(due), { number: 4, hash: "4" }]
      assert.deepStrictEqual(
        [...ledger.standing.values()],
        [{ cm: 1, to: "0xab", tag: "0xFF", due: ms, seen: [ms], block }],
      )
      const items = yield* Stream.runCollect(resources.backtest({ ...ALL, predicate: "cm == 3" }, { from: 0 }))
      assert.lengthOf(
        items.filter(({ _tag }) => _tag === "BacktestMatch"),
        1,
      )
    }),
  )
})

it.live.each([undefined, 100])("a backfill and a changed list retract nothing, with corrections: %s", (corrections) =>
  Effect.gen(function* () {
    const of = (position: number, kind: string) => ({ ...pageAt(position), hash: 1, events: [{ kind, cm: position }] })
    const stream = new MemoryStream(of(3, "tide"), of(7, "tide"), of(20, "tide"), of(21, "wave"))
    const monitors = [{ ...ALL, selector: { kind: { list: "kinds" } } }]
    const { ledger, start } = yield* setUp({
      config: { start: 10 },
      monitors,
      lists: [{ id: "kinds", values: ["tide"] }],
    })
    const event = Schema.Struct({ kind: Schema.String, cm: Schema.Int })
    const { runtime, resources } = yield* start(stream.plugin({ event, corrections }))
    yield* waitForCheckpoint(runtime, "test", 21)
    yield* resources.backfillMonitor("all", { from: 5, sinks: ["ledger"] })
    yield* ledger.holds([7, 20])
    yield* resources.changeList("kinds", { add: ["wave"] })
    stream.pages.push(of(30, "wave"))
    const restarted = yield* start(stream.plugin({ event, corrections }))
    yield* waitForCheckpoint(restarted.runtime, "test", 30)
    assert.notInclude(ledger.told.join(), "-")
    assert.includeMembers([...ledger.readings()], [7, 20, 30])
  }),
)

describe.concurrent("a mistake or a failure stops the network with its cause, and loses nothing:", () => {
  class Down extends Data.TaggedError("Down") {}
  const page = { ...pageAt(1, 1), hash: "a", parent: "z" }
  const give = (answer: unknown) => async () => answer
  it.live.each<[string, () => unknown, RegExp, ("forks" | number)?]>([
    ["a token", give([{ ...page, position: "17-0" }]), /whole number below 2\^53.*tokens/],
    ["a position above 2^53", give([{ ...page, position: 2n ** 60n }]), /whole number below 2\^53/],
    ["no array", give({ pages: [] }), /must return an array/],
    ["30 February", give([{ ...page, time: "2027-02-30T00:00:00Z" }]), /position 1 needs a `time`/],
    ["a time without a zone", give([{ ...page, time: "2027-01-01 10:00" }]), /position 1 needs a `time`/],
    ["a time in seconds", give([{ ...page, time: 1_700_000_000 }]), /position 1 .* multiply it by 1000/],
    [
      "a repeated page",
      give([pageAt(1, 1), pageAt(1, 2), pageAt(1, 1)]),
      /position 1 has the same page twice.*`index`/,
    ],
    ["one event for the events", give([{ ...page, events: {} }]), /position 1 needs `events`/],
    ["the newest first", give([pageAt(2), page]), /position 1 follows position 2/],
    ["a position that was not asked for", give([pageAt(-1)]), /after position -1, but returned position -1/],
    ["an index that falls", give([2, 1].map((index) => ({ ...page, index }))), /`index` .* must rise/],
    ["no hash", give([pageAt(1, 1)]), /position 1 needs a `hash`/, 10],
    ["two pages at a position", give([page, page]), /two pages have position 1/, 10],
    ["a gap between blocks", give([page, { ...page, position: 3 }]), /no gaps/, "forks"],
    ["no parent", give([page, { ...pageAt(2), hash: "b" }]), /position 2 needs a `parent`/, "forks"],
    ["a tagged error", () => Effect.fail(new Down()), /after: Down/],
    ["a defect", () => Effect.sync(() => assert.fail("oops")), /after: oops/],
    [
      "a hidden cause",
      () => Promise.reject(new Error("failed", { cause: new Error("ECONNRESET") })),
      /failed: ECONNRESET/,
    ],
  ])("%s", ([, wrong, message, corrections]) =>
    Effect.gen(function* () {
      const stream = new MemoryStream(page)
      let after: (position: number, limit: number) => unknown = wrong
      const make = async () => ({ after: (position: number, limit: number) => after(position, limit) as never })
      const { ledger, start } = yield* setUp()
      yield* (yield* start(stream.plugin({ corrections, make }))).fails(message)
      assert.isEmpty(ledger.told)
      after = stream.after
      yield* ledger.holds([1])
    }),
  )

  it.live("an error that quotes a secret", () =>
    Effect.gen(function* () {
      const config = Schema.Struct({ key: Schema.RedactedFromValue(Schema.String) })
      const plugin = EventsPlugin.make({
        name: "gauges",
        event: Reading,
        config,
        make: async ({ key }) => ({ after: () => Promise.reject(new Error(`unknown key ${Redacted.value(key)}`)) }),
      })
      const { start } = yield* setUp({ config: { key: "tell-no-one-this" } })
      const { error } = yield* (yield* start(plugin)).fails(/unknown key/)
      assert.notInclude(error, "tell-no-one-this")
    }),
  )

  it.live("a refusal", () =>
    Effect.gen(function* () {
      const make = async () => ({ after: () => Promise.reject(new SourceRefused({ reason: "another river" })) })
      const { runtime } = yield* (yield* setUp()).start(new MemoryStream().plugin({ make }))
      const { error } = yield* waitFor("it fails", networkNow(runtime, "test"), ({ state }) => state === "FAILED")
      assert.include(error, "another river")
    }),
  )
})

describe("an event that does not fit the Schema", () => {
  it.live("marks only the monitors that it may concern, until the mended Schema delivers it alone", () =>
    Effect.gen(function* () {
      const stream = new MemoryStream(pageAt(1, 1), pageAt(2 ** 40, 2, 2.5, 3), pageAt(2 ** 41, 4))
      const of = (station: string) => ({ ...ALL, id: station, selector: { station } })
      const { ledger, start } = yield* setUp({ monitors: [of("koeln"), of("mainz")] })
      const broken = yield* start(stream.plugin())
      yield* waitForCheckpoint(broken.runtime, "test", 2 ** 41)
      yield* broken.repair
      const [fault, ...others] = yield* broken.faults
      assert.deepStrictEqual([fault?.resource, others], ["koeln", []])
      assert.match(fault!.text, /position 1099511627776 .*event\.cm: Expected an integer/)

      const mended = yield* start(stream.plugin({ event: MendedReading }))
      yield* mended.untilRepaired
      yield* ledger.holds([1, 2, 2.5, 3, 4])
      assert.lengthOf(ledger.told, 5)
    }),
  )

  it.live("stays recorded if the mended Schema forces an edit of its monitor, and a backfill then delivers it", () =>
    Effect.gen(function* () {
      const stream = new MemoryStream(pageAt(1, 2, 2.5))
      const monitors = [{ ...ALL, selector: { station: "koeln" } as object }]
      const { ledger, start } = yield* setUp({ monitors })
      yield* waitForCheckpoint((yield* start(stream.plugin())).runtime, "test", 1)
      monitors[0] = ALL
      const { resources, faults } = yield* start(stream.plugin({ event: Schema.Struct({ cm: Schema.Number }) }))
      assert.deepInclude((yield* faults)[0], { code: "past_unread" })
      stream.pages.push(pageAt(2, 3))
      yield* ledger.holds([2, 3])
      yield* resources.backfillMonitor("all", { from: 1, sinks: ["ledger"] })
      yield* ledger.holds([2, 2.5, 3])
    }),
  )

  it.live("leaves its neighbours their ids, whatever the Schema becomes", () =>
    Effect.gen(function* () {
      const stream = new MemoryStream(pageAt(1, 1.5, 2))
      const idWith = Effect.fnUntraced(function* (event: Schema.Top) {
        const { ledger, start } = yield* setUp()
        yield* waitForCheckpoint((yield* start(stream.plugin({ event }))).runtime, "test", 1)
        return [...ledger.standing].find(([, { cm }]) => cm === 2)![0]
      })
      assert.strictEqual(yield* idWith(MendedReading), yield* idWith(Reading))
    }),
  )

  it.live.each([10, 2 ** 33])("can be deleted without doubling a neighbour, if rows have an index from %i", (first) =>
    Effect.gen(function* () {
      const stream = new MemoryStream(...[1.5, 2, 3.5, 4].map((cm, i) => ({ ...pageAt(1, cm), index: first + i })))
      const { ledger, start } = yield* setUp()
      yield* waitForCheckpoint((yield* start(stream.plugin())).runtime, "test", 1)
      stream.pages.shift()
      yield* (yield* start(stream.plugin({ event: MendedReading }))).untilRepaired
      yield* ledger.holds([2, 3.5, 4])
      assert.lengthOf(ledger.told, 3)
    }),
  )
})
