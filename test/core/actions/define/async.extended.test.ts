import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger, Schema } from "effect"
import {
  Action,
  Blockwatcher,
  EventStore,
  EventType,
  hookSignal,
  layerSqlite,
  Provider,
} from "../../../../core/index.ts"
import { retryDelayMs } from "../../../../core/model/policy.ts"
import { respond, startReceiver } from "../../../support/receiver.ts"
import { waitUntil } from "../../../support/wait.ts"
import { AT_ONCE, Deposited, Noted, Transfers } from "../contract/fixtures.ts"
import { Credit, entities, prepare, start } from "../program.ts"

const databases = {
  name: "runtime",
  storage: layerSqlite({ path: ":memory:" }),
  store: EventStore.layerRuntime({ entities, prepare }),
}

describe("an async action", () => {
  it.live("outlasts an outage of more than eight attempts, and calls and writes once", () =>
    Effect.gen(function* () {
      let [runs, sent] = [0, 0]
      const call = () => Effect.sync(() => `receipt ${++sent}`)
      const pay = Provider.operation({
        name: "pay",
        repeat: "keyed",
        input: Schema.Null,
        output: Schema.String,
        refusal: Schema.Never,
        call,
      })
      const pays = Action.async({
        name: "pays",
        on: Noted,
        calls: { pay },
        retry: { initialBackoffMs: 1, maxBackoffMs: 1 },
        run: async ({ em, calls }) => {
          em.create(Credit, { id: await calls.pay(null), amount: `${++runs}` })
          if (runs < 10) throw new Error("unavailable")
        },
      })
      const { actions, until, sql } = yield* start(databases, [pays])
      yield* actions.emit(Noted, { text: "a" })
      yield* until("succeeded", "pays")
      assert.deepStrictEqual(yield* sql("select id, amount from credits"), [{ id: "receipt 1", amount: "10" }])
    }),
  )

  it.live("fails with what it throws, with an invalid event that it did not await, and is aborted by its timeout", () =>
    Effect.gen(function* () {
      const signals: Array<AbortSignal> = []
      const common = { on: Noted, retry: AT_ONCE }
      const { actions, until } = yield* start(databases, [
        Action.async({ ...common, name: "throws", run: () => Promise.reject(new Error("no such customer")) }),
        Action.async({ ...common, name: "emits", run: async ({ emit }) => void emit(Deposited, { id: "a" } as never) }),
        Action.async({
          ...common,
          name: "hangs",
          timeoutMs: 5,
          run: ({ signal }) => new Promise(() => signals.push(signal)),
        }),
      ])
      yield* actions.emit(Noted, { text: "a" })
      assert.strictEqual((yield* until("failed", "throws")).reason, "no such customer")
      assert.include((yield* until("failed", "emits")).reason, "amount: is missing")
      yield* until("failed", "hangs")
      assert.deepStrictEqual(new Set(signals.map(({ aborted }) => aborted)), new Set([true]))
    }),
  )

  it.live("starts however many other actions hang", () =>
    Effect.gen(function* () {
      const types = Array.from({ length: 20 }, (_, i) =>
        EventType.make({ name: `type-${i}`, version: 1, schema: Schema.Null }),
      )
      const started = new Set<string>()
      const actions = types.map((on) =>
        Action.async({
          name: on.name,
          on,
          timeoutMs: 3_600_000,
          run: () => new Promise(() => void started.add(on.name)),
        }),
      )
      const { emit } = yield* Effect.acquireRelease(
        Effect.promise(() =>
          Blockwatcher.start({ storage: databases.storage, actions, settings: { drainTimeoutMs: 1 } }),
        ),
        ({ stop }) => Effect.promise(stop),
      )
      for (const type of types) {
        yield* Effect.promise(() => Promise.all(Array.from({ length: 16 }, () => emit(type, null))))
        yield* waitUntil(`${type.name} has started`, () => started.has(type.name))
      }
      assert.strictEqual(started.size, types.length)
    }),
  )

  it("is refused by Blockwatcher.start if its name is taken", async () => {
    const action = Action.async({ name: "twice", on: Noted, run: async () => {} })
    const failure = await Blockwatcher.start({ storage: databases.storage, actions: [action, action] }).catch(String)
    assert.include(failure, "twice: is the name of two actions")
  })
})

describe("a promise", () => {
  const operation = {
    name: "pay",
    repeat: "keyed",
    input: Schema.String,
    output: Schema.String,
    refusal: Schema.Never,
  } as const
  const common = { on: Noted, retry: AT_ONCE }

  it.live("serves as the run of Action.make, and as a provider's call", () =>
    Effect.gen(function* () {
      const sent: Array<string> = []
      const Paid = EventType.make({ name: "paid", version: 1, schema: Schema.String })
      const pay = Provider.operation({
        ...operation,
        refusal: Schema.Literal("declined"),
        call: async (card) => (sent.push(card) === 1 ? Promise.reject("declined") : `by ${card}`),
      })
      let runs = 0
      const pays = Action.make({
        ...common,
        name: "pays",
        calls: { pay },
        run: async ({ calls, emit, matches }) => {
          const receipt: string = await calls.pay("first").then(null, () => calls.pay("second"))
          assert.isNull(await matches.state("none"))
          void emit(Paid, "forgotten")
          await emit(Paid, receipt)
          if (runs++ === 0) throw new Error("once more")
        },
      })
      const paid: Array<string> = []
      const notes = Action.make({
        name: "notes",
        on: Paid,
        run: ({ event }) => Promise.resolve(paid.push(event.payload)),
      })
      const { actions, sql } = yield* start(databases, [pays, notes])
      yield* actions.emit(Noted, { text: "a" })
      yield* waitUntil("both events are handled", () => paid.length >= 2)
      assert.sameMembers(paid, ["forgotten", "by second"])
      assert.deepStrictEqual(sent, ["first", "second"])
      assert.lengthOf(yield* sql("select 1 from blockwatcher_events"), 3)
    }),
  )

  it.live("makes a call or emits an event once, although it waits for it twice", () =>
    Effect.gen(function* () {
      let payments = 0
      const pay = Provider.operation({ ...operation, call: async () => `${++payments}` })
      const pays = Action.make({
        ...common,
        name: "pays",
        calls: { pay },
        run: async ({ calls, emit }) => {
          const payment = calls.pay("")
          await payment
          const emitted = emit(Deposited, { id: await payment, amount: 1n })
          await Effect.runPromise(emitted)
          await emitted
        },
      })
      const { actions, sql, until } = yield* start(databases, [pays])
      yield* Effect.andThen(actions.emit(Noted, { text: "a" }), until("succeeded", "pays"))
      assert.strictEqual(payments, 1)
      assert.lengthOf(yield* sql("select 1 from blockwatcher_events where type = 'deposited'"), 1)
    }),
  )

  it.live("never succeeds with a part of its work left out", () =>
    Effect.gen(function* () {
      const work = Effect.sync(() => {})
      const skips = async () => `${typeof (await work)}`
      const calls = { pay: Provider.operation({ ...operation, call: skips }) }
      const cases = [
        [Action.make({ ...common, name: "b", run: skips }), "run awaited an Effect"],
        [Action.make({ ...common, name: "c", run: async () => work }), "a promise of an Effect"],
        [Action.make({ ...common, name: "d", calls, run: async (c) => void c.calls.pay("") }), "did not await"],
        [Action.make({ ...common, name: "e", calls, run: (c) => c.calls.pay("") }), "pay awaited an Effect"],
        [Action.make({ ...common, name: "f", run: () => undefined as never }), "must return an Effect or a promise"],
      ] as const
      const { actions, until } = yield* start(
        databases,
        cases.map(([action]) => action),
      )
      yield* actions.emit(Noted, { text: "a" })
      for (const [{ name }, reason] of cases) assert.include((yield* until("failed", name)).reason, reason)
    }),
  )

  it.live("of a provider's call is aborted with the call", () =>
    Effect.gen(function* () {
      const signals: Array<AbortSignal> = []
      const { call } = Provider.operation({
        ...operation,
        call: () => new Promise<string>(() => signals.push(hookSignal())),
      })
      yield* Effect.raceFirst(
        call("", { key: "", headers: {} }),
        waitUntil("it is sent", () => signals.length > 0),
      )
      assert.isTrue(signals[0]!.aborted)
    }),
  )

  it.live("of false makes an outage neither a refusal nor a reason for a new key", () =>
    Effect.gen(function* () {
      const bank = yield* startReceiver()
      bank.next(respond(500), respond(418))
      const pay = Provider.post({
        name: "pay",
        repeat: "keyed",
        url: bank.origin,
        isRefusal: async ({ status }) => status === 418,
        needsNewKey: async () => false,
      })
      const fails = Effect.flip(pay.call({}, { key: "key", headers: {} }))
      const [outage, refusal] = [yield* fails, yield* fails]
      assert.deepStrictEqual(
        [outage._tag, pay.needsNewKey!(outage), refusal._tag],
        ["ProviderFailed", false, "ProviderRefused"],
      )
    }),
  )

  it.live("gives a call a new key only if needsNewKey resolves to true", () =>
    Effect.gen(function* () {
      const answers = [
        async () => false,
        () => Promise.reject(new Error("down")),
        () => new Promise<boolean>(() => {}),
        async () => true,
      ]
      const keys: Array<string> = []
      const pay = Provider.operation({
        ...operation,
        rejectsRepeats: false,
        call: async (_, { key }) => (keys.push(key) > answers.length ? "paid" : Promise.reject(new Error("failed"))),
        needsNewKey: async () => answers[keys.length - 1]!(),
      })
      const retry = { initialBackoffMs: 1, maxBackoffMs: 1 }
      const pays = Action.make({
        name: "pays",
        on: Noted,
        calls: { pay },
        retry,
        timeoutMs: 2000,
        run: ({ calls }) => calls.pay(""),
      })
      const { actions, until } = yield* start(databases, [pays])
      yield* actions.emit(Noted, { text: "a" })
      yield* until("succeeded", "pays")
      assert.deepStrictEqual(
        keys.map((key) => key === keys[0]),
        [true, true, true, true, false],
      )
    }),
  )
})

const warningsOf = Effect.fnUntraced(function* <E, R>(work: Effect.Effect<unknown, E, R>) {
  const lines: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => logLevel === "Warn" && lines.push(String(message)))
  yield* Effect.provide(Effect.scoped(work), Logger.layer([logger]))
  return lines
})

it.live("an event type without a subscriber gives one warning", () =>
  Effect.gen(function* () {
    const Unheard = EventType.make({ name: "unheard", version: 1, schema: Schema.Int })
    const warnings = yield* Effect.gen(function* () {
      const { actions } = yield* start(databases, [Action.async({ name: "note", on: Noted, run: async () => {} })])
      yield* Effect.all([actions.emit(Unheard, 1), actions.emit(Unheard, 2), actions.emit(Noted, { text: "" })])
    }).pipe(warningsOf)
    assert.deepStrictEqual(
      warnings.flatMap((line) => /subscribes to "(.*)"/.exec(line)?.[1] ?? []),
      ["unheard"],
    )
  }),
)

describe("a released program runs, with one warning for each function,", () => {
  const common = { on: Noted, retry: AT_ONCE }

  it.live("if a promise within it resolves to an Effect", () =>
    Effect.gen(function* () {
      let done = 0
      const build = async () => Effect.sync(() => done++)
      const run = async () => {
        for (let i = 0; i < 200; i++) await Effect.log("harmless")
        await Effect.runPromise(await build())
      }
      const store = EventStore.layerRuntime({ entities, prepare: () => run().then(build) })
      const all = [
        Action.async({ ...common, name: "awaits", run }),
        Action.async({ ...common, name: "returns", run: build }),
        Action.async({ ...common, name: "exits", run: () => Effect.runPromiseExit(Effect.void) }),
      ]
      const standing = Action.whileStanding({ on: Transfers, apply: run, revert: run })
      const warnings = yield* Effect.gen(function* () {
        const { actions, until } = yield* start({ ...databases, store }, all)
        for (const text of ["a", "b"]) {
          yield* actions.emit(Noted, { text })
          for (const type of ["match", "retracted"]) yield* standing.run({ event: { type } } as never)
        }
        for (const { name } of all) yield* until("succeeded", name, 2)
      }).pipe(warningsOf)
      assert.strictEqual(done, 7)
      assert.sameMembers(
        warnings.flatMap((line) => /^(.*) awaited or returned an Effect/.exec(line)?.[1] ?? []),
        [
          "prepare",
          'run of action "awaits"',
          'run of action "returns"',
          'apply of action "transfers"',
          'revert of action "transfers"',
        ],
      )
    }),
  )

  it.live.each([async () => "key", () => Promise.reject(new Error("no key"))])("if oneAtATime is %s", (key) =>
    Effect.gen(function* () {
      const action = Action.async({ ...common, name: "turns", oneAtATime: key as never, run: async () => {} })
      const warnings = yield* Effect.gen(function* () {
        const { actions, until } = yield* start(databases, [action])
        for (const text of ["a", "b"]) yield* actions.emit(Noted, { text })
        yield* until("succeeded", "turns", 2)
      }).pipe(warningsOf)
      assert.lengthOf(
        warnings.filter((line) => line.startsWith('oneAtATime of action "turns"')),
        1,
      )
    }),
  )
})

describe("the definition of an action", () => {
  it.each([{}, { maxBackoffMs: 600_000 }])("retries for a day with the delays %o", (delays) => {
    const { retry } = Action.make({ name: "a", on: Noted, retry: delays, run: () => Effect.void })
    let total = 0
    for (let failed = 1; failed < retry.maxAttempts; failed++) total += retryDelayMs(retry, failed, 0.5, null)
    assert.closeTo(total / 3_600_000, 24.1, 0.1)
  })

  it("lists all problems of whileStanding", () => {
    const definition = { on: [Noted, Transfers], apply: () => {}, calls: {}, oneAtATime: "id" }
    assert.throws(() => Action.whileStanding(definition as never), /name: .*revert: .*on: .*calls: .*oneAtATime: /s)
  })
})
