/* `Feed.stream` as a program uses it, on the chains of the test kit. Trims and restores are in stream-gaps. */
import { assert, describe, expect, expectTypeOf, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import {
  DefinitionInvalid,
  Feed,
  type FeedEvent,
  functionSink,
  InvalidPosition,
  type MatchView,
  NotFound,
  type SinkEvent,
  type StreamOptions,
  type TypedMonitor,
  UnreadableMatch,
} from "blockwatcher"
import { evmEvent } from "blockwatcher/plugins/evm-rpc"
import { startTest, TestKit } from "blockwatcher/testing"
import { ALICE, BOB, programWith, TRANSFERS } from "../../testing/support.ts"

const toAlice = evmEvent({ ...TRANSFERS, id: "to-alice", args: { to: ALICE }, sinks: [] })
const toBob = evmEvent({ ...TRANSFERS, id: "to-bob", args: { to: BOB }, sinks: [] })

const BEGINNING = { from: "beginning" } as const

const start = (...monitors: ReadonlyArray<TypedMonitor>) => startTest(programWith({ monitors }))

const paying = (...values: ReadonlyArray<bigint>) => values.map((value) => ({ args: { value } }))

/** Reads the next items, and ends the loop. */
const take = async <A>(count: number, items: AsyncIterable<A>): Promise<Array<A>> => {
  const taken: Array<A> = []
  for await (const item of items) if (taken.push(item) === count) break
  return taken
}

/** A match of 5 is "+5", and its retraction is "-5". */
const short = ({ type, event }: FeedEvent<{ readonly args: { readonly value: bigint } }>): string =>
  `${type === "match" ? "+" : "-"}${event.args.value}`

describe("items", () => {
  it.effect("are the stored matches and retractions, and then the live ones", () =>
    Effect.gen(function* () {
      const { chain } = yield* TestKit
      yield* chain.emit(toAlice, ...paying(1n))
      yield* chain.emit(toBob, ...paying(9n))
      yield* chain.emit(toAlice, ...paying(2n))
      yield* chain.reorganise(1)
      const items = yield* Feed.stream(toAlice, BEGINNING).pipe(
        Stream.tap((item) => (item.type === "retracted" ? chain.emit(toAlice, ...paying(3n)) : Effect.void)),
        Stream.take(4),
        Stream.runCollect,
      )
      expectTypeOf(items[0]!.event.args.value).toEqualTypeOf<bigint>()
      expect(items.map(short)).toEqual(["+1", "+2", "-2", "+3"])
    }).pipe(Effect.provide(TestKit.layer(programWith({ monitors: [toAlice, toBob] })))),
  )

  it("have what a function sink gets, and a retraction has the fields of its match", async () => {
    const delivered: Array<SinkEvent<unknown>> = []
    const on = evmEvent({ ...TRANSFERS, id: "all" })
    const sink = functionSink({ id: "sink", on, deliver: async (item) => void delivered.push(item) })
    await using app = await startTest(programWith({ sinks: [sink] }))
    await app.chain.emit(on, ...paying(5n))
    await app.chain.reorganise(1)
    const [match, retraction] = await take(2, app.feed.stream(on, BEGINNING))
    const added = {
      position: expect.any(String),
      life: 1,
      late: false,
      cursor: expect.any(Object),
      time: expect.any(Number),
    }
    expect(match).toEqual({ ...delivered[0], ...added })
    expect(match!.cursor.primary).toBe(Number(match!.event.block.number))
    expect(retraction).toEqual({ ...match, ...delivered[1], position: expect.any(String) })
  })

  it("that do not fit the monitor's types fail the stream after those before them, and can be skipped", async () => {
    const approval = "event Approval(address indexed owner, address indexed spender, uint256 amount)"
    const edited = evmEvent({ ...TRANSFERS, id: toAlice.id, event: approval, sinks: [] })
    await using app = await start(toAlice)
    await app.chain.emit(toAlice, ...paying(9n, 1n))
    const [first] = await take(1, app.feed.stream(toAlice, BEGINNING))
    await app.resources.putMonitor(edited)
    await app.chain.emit(edited)
    await app.resources.putMonitor(toAlice)
    await app.chain.emit(toAlice, ...paying(2n))
    const [opened] = await take(1, await app.feed.open({ after: "0" }))
    // After a position of feed.open, a Stream reads the feed alone.
    for (const { position } of [first!, opened!]) {
      const items = app.feed.stream(toAlice, { ...BEGINNING, after: position })
      expect(short((await items.next()).value)).toBe("+1")
      const error: unknown = await items.next().catch((thrown: unknown) => thrown)
      assert(error instanceof UnreadableMatch)
      expect(error.message).toContain("`after: error.position`")
      const rest = await take(1, app.feed.stream(toAlice, { ...BEGINNING, after: error.position }))
      expect(rest.map(short)).toEqual(["+2"])
    }
    // Without a position, it has only the matches of today's definition.
    expect((await take(3, app.feed.stream(toAlice, BEGINNING))).map(short)).toEqual(["+9", "+1", "+2"])
  })

  it("end without an error when the runtime stops or the signal is aborted", async () => {
    await using app = await start(toAlice)
    await app.chain.emit(toAlice)
    const aborting = new AbortController()
    const untilAbort = app.with({ signal: aborting.signal }).feed.stream(toAlice, BEGINNING)
    const untilStop = app.feed.stream(toAlice, BEGINNING)
    await Promise.all([untilAbort.next(), untilStop.next()])
    const waiting = [untilAbort.next(), untilStop.next()]
    aborting.abort()
    expect(await waiting[0]).toMatchObject({ done: true })
    await app.stop()
    expect(await waiting[1]).toMatchObject({ done: true })
  })
})

describe("the start", () => {
  it("is `after` if that is given, and otherwise `from`", async () => {
    await using app = await start(toAlice)
    await app.chain.emit(toAlice, ...paying(1n, 2n))
    const firstOf = async (options: StreamOptions) => (await take(1, app.feed.stream(toAlice, options)))[0]!
    const { position } = await firstOf(BEGINNING)
    expect(short(await firstOf({ from: "beginning", after: position }))).toBe("+2")
    expect(short(await firstOf({ from: "now", after: position }))).toBe("+2")
    expect(short(await firstOf({ from: "beginning", after: null }))).toBe("+1")
    expect(short(await firstOf({ from: "beginning", after: undefined }))).toBe("+1")
  })

  it.effect('"now" skips what is stored, so it can begin with a retraction', () =>
    Effect.gen(function* () {
      const { chain } = yield* TestKit
      const feed = yield* Feed
      yield* chain.emit(toAlice, ...paying(1n))
      const reorganiseOnceOpen: typeof feed.open = (request, listener) =>
        Effect.tap(feed.open(request, listener), Effect.orDie(chain.reorganise(1)))
      const items = yield* Feed.stream(toAlice, { from: "now" }).pipe(
        Stream.take(1),
        Stream.runCollect,
        Effect.provideService(Feed, { ...feed, open: reorganiseOnceOpen }),
      )
      expect(items.map(short)).toEqual(["-1"])
    }).pipe(Effect.provide(TestKit.layer(programWith({ monitors: [toAlice] })))),
  )

  it("can be a position of feed.open, which in turn accepts those of the stream", async () => {
    await using app = await start(toAlice, toBob)
    await app.chain.emit(toAlice, ...paying(1n, 2n))
    await app.chain.emit(toBob)
    const opened = await take(3, await app.feed.open({ after: "0" }))
    const [second] = await take(1, app.feed.stream(toAlice, { from: "now", after: opened[0]!.position }))
    expect(short(second!)).toBe("+2")
    expect(await take(1, await app.feed.open({ after: second!.position }))).toEqual([opened[2]])
    expect((await app.feed.matches({ after: second!.position })).items).toMatchObject([
      { match: { monitor: toBob.id } },
    ])
  })

  it("cannot be a position of another monitor's stream, which would skip items", async () => {
    await using app = await start(toAlice, toBob)
    await app.chain.emit(toAlice)
    await app.chain.emit(toBob)
    const [ofBob] = await take(1, app.feed.stream(toBob, BEGINNING))
    await app.chain.emit(toAlice)
    const reading = take(1, app.feed.stream(toAlice, { ...BEGINNING, after: ofBob!.position }))
    await expect(reading).rejects.toThrow(InvalidPosition)
    await expect(reading).rejects.toThrow(/saved for "to-bob".*items of "to-alice".*a separate position/)
  })

  it("is refused with the cause if the options are wrong", async () => {
    await using other = await start(toAlice)
    await other.chain.emit(toAlice)
    const [foreign] = await take(1, other.feed.stream(toAlice, BEGINNING))
    await using app = await start(toAlice)
    await app.chain.emit(toAlice, {}, {})
    const cases: ReadonlyArray<[options: unknown, message: RegExp]> = [
      [undefined, /needs the option `from`/],
      [null, /needs the option `from`/],
      ["beginning", /needs the option `from`/],
      [{}, /needs the option `from`/],
      [{ after: "0" }, /needs the option `from`/],
      [{ from: "latest" }, /"beginning" or "now"/],
      [{ from: "now", afer: "0" }, /"afer".*did you mean "after"/],
      [{ from: "now", position: "0" }, /"position".*known are from, after/],
      ...["", " ", "null", "garbage", 0, 7, false, {}].map((after): [unknown, RegExp] => [
        { from: "now", after },
        /not a position of the feed/,
      ]),
      [{ from: "now", after: foreign!.position }, /comes from another database/],
    ]
    for (const [options, message] of cases) {
      const reading = take(1, app.feed.stream(toAlice, options as StreamOptions))
      await expect(reading, JSON.stringify(options)).rejects.toThrow(InvalidPosition)
      await expect(reading, JSON.stringify(options)).rejects.toThrow(message)
    }
  })
})

describe("the monitor", () => {
  it("must be a typed monitor", async () => {
    await using app = await start(toAlice)
    const cases: ReadonlyArray<[monitor: unknown, message: RegExp]> = [
      [toAlice.id, /must be a typed monitor.*use feed.open/],
      [undefined, /must be a typed monitor/],
      [{ ...toAlice, selector: { kind: "event", event: TRANSFERS.event } }, /"to-alice".*has no types/s],
    ]
    for (const [monitor, message] of cases) {
      const reading = take(1, app.feed.stream(monitor as TypedMonitor, BEGINNING))
      await expect(reading).rejects.toThrow(DefinitionInvalid)
      await expect(reading).rejects.toThrow(message)
    }
  })

  it("must be stored", async () => {
    await using app = await start(toBob)
    for (const from of ["beginning", "now"] as const) {
      const reading = take(1, app.feed.stream(toAlice, { from }))
      await expect(reading).rejects.toThrow(NotFound)
      await expect(reading).rejects.toThrow(/monitor "to-alice" does not exist.*resources.monitors/)
    }
  })

  it("fails the stream when it is deleted, and the stream can go on once it is stored again", async () => {
    await using app = await start(toAlice)
    await app.chain.emit(toAlice, ...paying(1n))
    const items = app.feed.stream(toAlice, BEGINNING)
    const { position } = (await items.next()).value
    const waiting = items.next().catch((error: unknown) => error)
    await app.resources.deleteMonitor(toAlice.id)
    expect(await waiting).toBeInstanceOf(NotFound)
    await expect(app.feed.stream(toAlice, BEGINNING).next()).rejects.toThrow(NotFound)

    await app.chain.reorganise(1)
    await app.resources.putMonitor(toAlice)
    expect((await take(1, app.feed.stream(toAlice, { ...BEGINNING, after: position }))).map(short)).toEqual(["-1"])
  })
})

it("a hand-written double of the Effect service needs nothing new", () => {
  expectTypeOf<Feed["Service"]>().not.toHaveProperty("stream")
  expectTypeOf<() => Effect.Effect<MatchView | null>>().toExtend<Feed["Service"]["retractedMatch"]>()
})

describe("a monitor with a gate", () => {
  it("threshold: matches that pass together come one by one, with the cursor of the last", async () => {
    const bursts = evmEvent({
      ...TRANSFERS,
      id: "bursts",
      gate: { type: "threshold", count: 2, window: "1h" },
      sinks: [],
    })
    await using app = await start(bursts)
    await app.chain.emit(bursts, ...paying(1n))
    await app.chain.emit(bursts, ...paying(2n))
    await app.chain.reorganise(1)
    await app.chain.emit(bursts, ...paying(3n))
    const items = await take(6, app.feed.stream(bursts, BEGINNING))
    expect(items.map(short)).toEqual(["+1", "+2", "-1", "-2", "+1", "+3"])
    const firstBlock = Number(items[0]!.event.block.number)
    expect(items.map(({ cursor }) => cursor.primary - firstBlock)).toEqual([1, 1, 1, 1, 2, 2])
    expect(items[4]).toMatchObject({ id: items[0]!.id, life: 2 })
  })

  it("sum: a match and its retraction have the total", async () => {
    const gate = { type: "sum", of: "args.value", above: 10, window: "1h" } as const
    const totals = evmEvent({ ...TRANSFERS, id: "totals", gate, sinks: [] })
    await using app = await start(totals)
    await app.chain.emit(totals, ...paying(6n, 7n))
    await app.chain.reorganise(1)
    expect(await take(2, app.feed.stream(totals, BEGINNING))).toMatchObject([
      { type: "match", sum: "13", count: 2, event: { args: { value: 7n } } },
      { type: "retracted", sum: "13", count: 2, event: { args: { value: 7n } } },
    ])
  })

  it("edge: the items say whether the alert fires", async () => {
    const large = evmEvent({
      ...TRANSFERS,
      id: "large",
      predicate: "args.value > 5",
      gate: { type: "edge" },
      sinks: [],
    })
    await using app = await start(large)
    await app.chain.emit(large, ...paying(9n))
    await app.chain.emit(large, ...paying(1n))
    await app.chain.reorganise(1)
    const items = await take(3, app.feed.stream(large, BEGINNING))
    expect(items.map((item) => `${short(item)} ${item.alert?.status}`)).toEqual([
      "+9 firing",
      "+1 resolved",
      "-1 resolved",
    ])
  })

  it("absence: a match without an event of the chain can be read and retracted", async () => {
    const silence = evmEvent({ ...TRANSFERS, id: "silence", gate: { type: "absence", window: "10s" }, sinks: [] })
    await using app = await start(silence)
    await app.chain.emit(silence)
    await app.chain.mine(15)
    await app.chain.reorganise(15)
    const [match, retraction] = await take(2, app.feed.stream(silence, BEGINNING))
    expect(match).toMatchObject({ type: "match", alert: { status: "firing" }, event: { kind: "absence" } })
    expect(retraction).toMatchObject({ type: "retracted", id: match!.id, event: match!.event })
  })
})
