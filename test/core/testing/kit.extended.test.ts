import { readdirSync } from "node:fs"
import { setImmediate } from "node:timers/promises"
import { describe, expect, it } from "@effect/vitest"
import { MikroORM } from "@mikro-orm/sqlite"
import { Context, Effect, Layer } from "effect"
import { Action, Actions, EventStore, EventType, functionSink, layerSqlite, Provider, Schema } from "blockwatcher"
import evmRpc from "blockwatcher/plugins/evm-rpc"
import slack from "blockwatcher/plugins/slack"
import webhook from "blockwatcher/plugins/webhook"
import { startTest, TestKit } from "blockwatcher/testing"
import { temporaryFolder } from "../../support/process.ts"
import { startReceiver } from "../../support/receiver.ts"
import { wait } from "../../support/wait.ts"
import { deposits, network, programWith } from "./support.ts"

const Counted = EventType.make({ name: "counted", version: 1, schema: Schema.Int })

const operation = (repeat: "keyed" | "never") =>
  Provider.operation({
    name: "pay",
    repeat,
    input: Schema.Number,
    output: Schema.Number,
    refusal: Schema.Never,
    call: () => Effect.die("the real provider"),
  })

describe("a step", () => {
  it("waits for a chain of events that a sink begins in a transaction", async () => {
    const seen: Array<number> = []
    const count = Action.async({
      name: "count",
      on: Counted,
      run: async ({ event: { payload }, emit }) => {
        await setImmediate()
        seen.push(payload)
        if (payload < 5) await emit(Counted, payload + 1)
      },
    })
    const deliver = (): Promise<string> => app.orm.em.fork().transactional((em) => app.emit(Counted, 1, { em }))
    await using app = await startTest({
      ...programWith({ sinks: [functionSink({ id: "begin", on: deposits, deliver })] }),
      actions: [count],
    })
    for (let round = 0; round < 10; round++) {
      await app.chain.emit(deposits)
      expect(seen.splice(0)).toEqual([1, 2, 3, 4, 5])
    }
  })

  it("rejects once with the reason of each failed delivery, and again if its retry fails", async () => {
    const sink = functionSink({
      id: "ledger",
      on: deposits,
      buffer: "DURABLE",
      deliver: () => Promise.reject(new Error("no ledger")),
    })
    const credit = Action.async({ name: "credit", on: deposits, run: () => Promise.reject(new Error("no account")) })
    await using app = await startTest({ ...programWith({ sinks: [sink] }), actions: [credit] })
    await expect(app.chain.emit(deposits)).rejects.toThrow(
      /action credit has failed.*no account[^]*sink ledger has failed.*no ledger/,
    )
    await app.chain.mine()
    await app.actions.retry((await app.actions.list()).deliveries[0]!.id)
    await expect(app.settled()).rejects.toThrow("no account")
  })
})

describe("a crash", () => {
  it.for([
    ["keyed", [1, 1, 2, 2, 3, 3, 4, 4]],
    ["never", [1]],
  ] as const)(
    "passes a right action with %s calls, whatever it catches and however few attempts it has",
    async ([repeat, expected]) => {
      const sent: Array<number> = []
      const payOut = Action.async({
        name: "pay-out",
        on: Counted,
        retry: { maxAttempts: 1 },
        calls: { pay: operation(repeat) },
        run: async ({ calls }) => {
          for (const amount of new Set(expected)) await calls.pay(amount).catch(() => calls.pay(-amount))
        },
      })
      await using app = await startTest(
        { actions: [payOut] },
        { crash: ["after-call", "before-commit"], providers: { pay: (amount) => sent.push(amount) } },
      )
      await app.emit(Counted, 1)
      await app.settled()
      expect(sent).toEqual(expected)
    },
  )

  it.for(["after-call", "before-commit"] as const)("%s alone finds an argument that changes", async (point) => {
    let runs = 0
    const payOut = Action.async({
      name: "pay-out",
      on: Counted,
      calls: { pay: operation("keyed") },
      run: ({ calls }) => calls.pay(runs++),
    })
    await using app = await startTest({ actions: [payOut] }, { crash: [point], providers: { pay: () => 0 } })
    await app.emit(Counted, 1)
    await expect(app.settled()).rejects.toThrow("different arguments")
  })
})

describe("a test", () => {
  it.live("reaches only the receivers and providers that it names, and never the program's node or storage", () =>
    Effect.gen(function* () {
      const [real, own, folder] = [yield* startReceiver(), yield* startReceiver(), yield* temporaryFolder]
      const url = real.origin
      const book = Provider.post({ name: "bank.book", url, repeat: "keyed" })
      const sinks = [
        { id: "hook", module: "webhook", config: { url } },
        { id: "named", module: "webhook", config: { url } },
        { id: "chat", module: "slack", config: { url: "env:A_CHAT_THAT_IS_NOT_SET" } },
        { id: "file", module: "file", config: { path: `${folder}/matches.jsonl` } },
      ]
      const options = {
        storage: layerSqlite({ path: `${folder}/real.db` }),
        plugins: [evmRpc, webhook, slack],
        pluginDirectories: [new URL("../../../examples/plugins", import.meta.url)],
        heartbeat: () => fetch(url),
        actions: [
          Action.async({
            name: "report",
            on: deposits,
            calls: { book },
            run: ({ calls }) => calls.book(1).catch(() => {}),
          }),
        ],
        resources: {
          networks: [network({ urls: [url] })],
          sinks,
          monitors: [{ ...deposits, sinks: sinks.map(({ id }) => id) }],
        },
      }
      yield* wait(async () => {
        await using app = await startTest(options, { sinks: { named: { url: own.origin } } })
        await expect(app.chain.emit(deposits)).rejects.toThrow('providers: { "bank.book"')
        expect(own.requests).toHaveLength(1)
      })
      expect(real.requests).toEqual([])
      expect(readdirSync(folder)).toEqual([])
    }),
  )

  it.live("refuses an outside store before it is opened, unless it names that database", () =>
    Effect.flatMap(temporaryFolder, (folder) =>
      wait(async () => {
        const orm = await MikroORM.init({
          dbName: `${folder}/own.db`,
          entities: [],
          discovery: { warnWhenNoEntities: false },
        })
        await using cleanup = new AsyncDisposableStack()
        cleanup.defer(() => orm.close())
        const eventStore = EventStore.layer(orm)
        await expect(startTest({ eventStore })).rejects.toThrow("{ database: orm }")
        await expect(startTest({ eventStore: Layer.suspend(() => eventStore) })).rejects.toThrow("composed layer")
        expect(await orm.em.execute("select name from sqlite_master")).toEqual([])
        await using app = await startTest({ eventStore }, { database: orm })
        expect(app.orm).toBe(orm)
      }),
    ),
  )

  it("refuses misspelt options", async () => {
    const misspelt: object = { crashes: [], crash: ["before_commit"], sinks: { hook: {} } }
    await expect(startTest({}, misspelt)).rejects.toThrow(/"crashes" is not.*\n"before_commit" is not.*\n"hook" is not/)
  })
})

class Ledger extends Context.Service<Ledger, Array<bigint>>()("Ledger") {}

const record = (amount: bigint) => Ledger.useSync((ledger) => ledger.push(amount))

it.effect("the layer runs actions with the test's services, also under a TestClock", () => {
  const credit = Action.whileStanding({
    on: deposits,
    apply: ({ event }) => Effect.delay(record(event.payload.args.value), "1 milli"),
    revert: ({ event }) => record(-event.payload.args.value),
  })
  const count = Action.make({ name: "count", on: Counted, run: () => record(0n) })
  const kit = TestKit.layer({ ...programWith(), actions: [credit, count] })
  // @ts-expect-error The layer requires the services of the actions.
  kit satisfies Layer.Layer<TestKit, unknown>
  return Effect.gen(function* () {
    const { chain } = yield* TestKit
    yield* (yield* Actions).emit(Counted, 1)
    yield* chain.emit(deposits, { args: { value: 5n } })
    yield* chain.reorganise()
    expect(yield* Ledger).toEqual([0n, 5n, -5n])
    expect(yield* Effect.flip(chain.reorganise(2))).toMatchObject({ _tag: "TestFailed" })
  }).pipe(Effect.provide(Layer.provideMerge(kit, Layer.succeed(Ledger, []))))
})
