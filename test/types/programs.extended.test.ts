import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schema, Stream } from "effect"
import { erc20Abi } from "viem"
import { Action, Actions, Blockwatcher, DeadLetters, Feed, functionSink, layerSqlite, Match } from "../../core/index.ts"
import { EventType, type PayloadOf, type ResourceInputs, Resources, Seeds } from "../../core/index.ts"
import evmRpc, { evmEvent } from "../../plugins/sources/evm-rpc/index.ts"
import { startNode, SWAP, TOKEN, TOTAL_ASSETS, TRANSFER } from "../released/chain.ts"
import { databaseFile } from "../support/runtime.ts"
import { waitFor, waitUntil } from "../support/wait.ts"

const options = { id: "deposits", network: "eth", address: TOKEN, event: TRANSFER } as const
const deposits = evmEvent(options)

interface Program extends ResourceInputs {
  readonly actions?: ReadonlyArray<Action<unknown, never>>
  readonly path?: string
}

const start = Effect.fnUntraced(function* (
  { url }: { url: string },
  { actions = [], path = ":memory:", ...rest }: Program,
) {
  const config = { chain_id: 31337n, urls: [url], start: 1n, confirmations: 0n, poll_interval_ms: 20 }
  const resources = { networks: [{ id: "eth", module: "evm-rpc", config }], ...rest }
  const log: Array<string> = []
  const services = yield* Layer.build(
    Blockwatcher.layer({ storage: layerSqlite({ path }), plugins: [evmRpc], actions, resources }),
  ).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => void log.push(String(message)))])))
  const feed = yield* Effect.provideContext(Feed.typed, services)
  return { services, log, resources: Context.get(services, Resources), feed }
})

const ledgerOn = (on: typeof deposits, name = "credit") => {
  const [applied, reverted]: [Array<PayloadOf<typeof deposits>>, Array<object>] = [[], []]
  const action = Action.whileStanding({
    name,
    on,
    apply: ({ event }) => applied.push(event.payload),
    revert: ({ event }) => reverted.push(event.payload),
  })
  return { applied, reverted, action }
}

describe("a typed monitor", () => {
  it("is an ordinary definition", () => {
    assert.deepStrictEqual<unknown>(evmEvent({ ...options, sinks: ["a"] }), {
      id: "deposits",
      network: "eth",
      sinks: ["a"],
      selector: { kind: "event", address: TOKEN, event: TRANSFER },
    })
  })

  it("reports what the compiler cannot know", () => {
    const event: string = "Transfr"
    assert.throws(
      () => evmEvent({ ...options, abi: erc20Abi, event }),
      "no event named 'Transfr'; it has Approval, Transfer",
    )
    assert.throws(() => ledgerOn(evmEvent({ ...options, address: "0x12" })), /"deposits"[^]*selector.address/)
    const unset = process.env["UNSET_TOKEN"]!
    assert.throws(() => ledgerOn(evmEvent({ ...options, address: unset, include: ["payment"] })), "selector.address")
    assert.throws(() => ledgerOn(structuredClone(deposits)), "has no types")
  })

  it.live("reaches actions, function sinks and the feed, though only `on` names it", () =>
    Effect.gen(function* () {
      const { action, applied } = ledgerOn(deposits)
      const pairs = evmEvent({
        ...options,
        id: "pairs",
        abi: erc20Abi,
        event: "Transfer",
        gate: { type: "threshold", count: 2n, window: "1h" },
      })
      const got: Array<ReadonlyArray<bigint>> = []
      const sink = functionSink({
        id: "mine",
        on: [deposits, pairs],
        deliver: async (item) => {
          if (item.type === "retracted") return
          got.push((item.type === "match" ? [item] : item.matches).map(({ event }) => event.args.value))
        },
      })
      const { feed, resources } = yield* start(yield* startNode([0, 5, 7]), { actions: [action], sinks: [sink] })
      yield* waitUntil("all have arrived", () => applied.length === 2 && got.length === 3)
      assert.sameMembers(
        applied.map(({ args }) => args.value),
        [5n, 7n],
      )
      assert.sameDeepMembers(got, [[5n], [7n], [5n, 7n]])
      const items = yield* feed.open({ monitor: deposits, kinds: ["MatchEmitted"], after: "0" })
      const followed = yield* Stream.runCollect(Stream.take(items, 2))
      assert.sameDeepMembers(
        followed.map((item) => item._tag === "MatchEmitted" && item.match.event),
        applied,
      )
      assert.nestedPropertyVal(yield* feed.matches({ monitor: "deposits" }), "items[0].match.event.args.value", "5")

      const edited = yield* resources.putMonitor({ ...deposits, predicate: "args.value > 1" })
      assert.deepStrictEqual(edited.sinks, ["actions", "mine"])
      assert.notMatch(`${edited.warning}`, /never fit/)
    }),
  )

  it.live("gives no value of another type after an edit, and says so", () =>
    Effect.gen(function* () {
      const node = yield* startNode([0, 5])
      const { action, applied } = ledgerOn(deposits)
      const sink = functionSink({ id: "mine", on: deposits, deliver: () => Effect.void })
      const { feed, resources, services } = yield* start(node, { actions: [action], sinks: [sink] })
      yield* waitUntil("the first is applied", () => applied.length === 1)
      const { warning } = yield* resources.putMonitor({ ...deposits, selector: { kind: "event", event: SWAP } })
      assert.include(warning, 'never fit the schema of action "credit": event.args.from: does not exist')
      const labels = [0, 5]
      const grow = Effect.sync(() => node.setChain((labels.push(1000 + labels.length), labels)))
      yield* waitFor(
        "a parked delivery",
        Effect.andThen(grow, Context.get(services, Actions).count({ state: "parked" })),
        Boolean,
      )
      const letters = Context.get(services, DeadLetters).list({ network: "eth", first: 1, after: null })
      const { items } = yield* waitFor("a dead letter", letters, (page) => page.items.length > 0)
      assert.include(items[0]!.node.reason, "event.name")
      assert.include(yield* Effect.flip(feed.matches({ monitor: deposits })), {
        _tag: "UnreadableMatch",
        position: null,
      })
      assert.isTrue(applied.every(({ name }) => name === "Transfer"))
    }),
  )

  it.live("reverts a match from before it got further fields", () =>
    Effect.gen(function* () {
      const [node, path] = [yield* startNode([0, 5, 7]), yield* databaseFile]
      yield* Effect.scoped(
        Effect.gen(function* () {
          const { services } = yield* start(node, { path, actions: [ledgerOn(deposits).action] })
          yield* waitFor(
            "both are applied",
            Context.get(services, Actions).count({ state: "succeeded" }),
            (n) => n === 2,
          )
        }),
      )
      node.setChain([0, 5, 8, 9])
      const { action, reverted } = ledgerOn(
        evmEvent({ ...options, reads: { all: { address: TOKEN, function: TOTAL_ASSETS } } }),
      )
      yield* start(node, { path, actions: [action] })
      yield* waitUntil("one is reverted", () => reverted.length > 0)
      assert.nestedInclude(reverted[0], { "args.value": 7n, "reads.all": null })
    }),
  )

  it.live("keeps its other sinks when a process without resources starts", () =>
    Effect.gen(function* () {
      const [path, actions] = [yield* databaseFile, [ledgerOn(deposits).action]]
      const sinks = [functionSink({ id: "mine", on: deposits, deliver: () => Effect.void })]
      yield* Effect.scoped(start(yield* startNode([0]), { path, actions, sinks }))
      const worker = yield* Layer.build(
        Blockwatcher.layer({ storage: layerSqlite({ path }), plugins: [evmRpc], actions }),
      )
      assert.deepStrictEqual((yield* Context.get(worker, Resources).monitors)[0]!.sinks, ["actions", "mine"])
    }),
  )

  it.live("is logged when it replaces a different stored definition", () =>
    Effect.gen(function* () {
      const [node, path] = [yield* startNode([0]), yield* databaseFile]
      const logOf = (on: typeof deposits) =>
        Effect.map(Effect.scoped(start(node, { path, actions: [ledgerOn(on).action] })), ({ log }) => log.join())
      assert.notInclude((yield* logOf(deposits)) + (yield* logOf(deposits)), "replaced")
      assert.include(
        yield* logOf({ ...deposits, predicate: "args.value > 5" }),
        'monitor deposits: the one in the `on` of action "credit" has replaced a stored definition that differs in predicate;',
      )
    }),
  )

  it.live("does not replace the monitor of another process's seed file", () =>
    Effect.gen(function* () {
      const [path, actions] = [yield* databaseFile, [ledgerOn(deposits).action]]
      const text = JSON.stringify({ ...deposits, predicate: "args.value > 5", sinks: ["actions"] })
      yield* start(yield* startNode([0]), { path, actions }).pipe(
        Effect.flatMap(({ services }) =>
          Context.get(services, Seeds).apply([{ kind: "monitor", path: "monitors/deposits.json", text }]),
        ),
        Effect.scoped,
      )
      const worker = yield* Layer.build(
        Blockwatcher.layer({ storage: layerSqlite({ path }), plugins: [evmRpc], actions }),
      )
      assert.strictEqual((yield* Context.get(worker, Resources).monitors)[0]!.predicate, "args.value > 5")
    }),
  )

  it.live("refuses the start if its network is missing, or another has its id", () =>
    Effect.gen(function* () {
      const node = yield* startNode([0])
      const other = ledgerOn({ ...deposits, network: "base" }, "other").action
      const refusal = (...actions: Array<typeof other>) => Effect.map(Effect.flip(start(node, { actions })), String)
      assert.include(yield* refusal(other), 'monitors.deposits.network: network "base" does not exist')
      assert.include(yield* refusal(other, ledgerOn(deposits).action), "give each its own id")
    }),
  )
})

it.live("a bigint is stored as JSON has it", () =>
  Effect.gen(function* () {
    const { resources } = yield* start(yield* startNode([0]), { lists: [{ id: "ids", values: [1n] }] })
    const put = (min_value: unknown, above: unknown) =>
      resources.putMonitor({
        id: "m",
        network: "eth",
        selector: { kind: "transaction", min_value },
        gate: { type: "sum", of: "block.number", window: "1h", above },
      })
    assert.strictEqual((yield* put(2n ** 53n + 1n, 5n)).revision, (yield* put("9007199254740993", 5)).revision)
    assert.include((yield* Effect.flip(put(-1n, -1n))).message, "selector.min_value")
    assert.deepStrictEqual((yield* resources.changeList("ids", { add: [2n ** 64n] })).values(), ["1", `${2n ** 64n}`])
  }),
)

it.live("the services take a bigint for an integer, and leave it in an event's payload", () =>
  Effect.gen(function* () {
    const { url } = yield* startNode([0, 5, 7, 9])
    const config = { chain_id: 31337, urls: [url], start: 2, confirmations: 0, poll_interval_ms: 20 }
    const Paid = EventType.make({ name: "paid", version: 1, schema: Schema.Struct({ amount: Schema.BigInt }) })
    const { action, applied } = ledgerOn(deposits)
    const starting = Blockwatcher.start({
      storage: layerSqlite({ path: ":memory:" }),
      plugins: [evmRpc],
      actions: [action, Action.make({ name: "note", on: Paid, run: () => Effect.void })],
      resources: { networks: [{ id: "eth", module: "evm-rpc", config }] },
    })
    const { resources, feed, auditLog, emit } = yield* Effect.acquireRelease(
      Effect.promise(() => starting),
      ({ stop }) => Effect.promise(stop),
    )
    const networks = Effect.promise(resources.networks)
    yield* waitFor(
      "all blocks are read",
      networks,
      ([eth]) => applied.length === 2 && eth!.checkpoint?.cursor.primary === 3,
    )
    yield* Effect.promise(async () => {
      const { items } = await feed.matches({ monitor: deposits, first: 1n })
      assert.deepStrictEqual(
        items.map(({ match }) => match.event.args.value),
        [7n],
      )
      assert.lengthOf(await resources.testMonitor(deposits, 1n), 1)
      const backtest = (to: bigint) => Array.fromAsync(resources.backtest(deposits, { from: 1n, to }))
      assert.lengthOf(
        (await backtest(2n)).filter(({ _tag }) => _tag === "BacktestMatch"),
        2,
      )
      assert.match(await backtest(2n ** 64n).then(() => "ran", String), /^Refused/)
      await resources.explain("deposits", { block: 2n })
      await resources.recheckNetwork("eth", { from: 2n, to: 2n })
      await resources.backfillMonitor("deposits", { from: 1n })
      await resources.rewindNetwork("eth", { primary: 2n, secondary: 0n })
      assert.include(JSON.stringify(await auditLog.entries({ last: 9n })), "rewindNetwork")

      await emit(Paid, { amount: 1n })
      await resources.putList({ id: "ids", values: [1n] })
      assert.deepStrictEqual((await resources.changeList("ids", { add: [2n] })).values(), ["1", "2"])
    })
  }),
)

it.live("a schema that its monitor can never satisfy is reported at the start, and no other", () =>
  Effect.gen(function* () {
    const args = (fields: Readonly<Record<string, Schema.Codec<any, any>>>) =>
      Schema.Struct({ args: Schema.Struct(fields) })
    const cases: ReadonlyArray<readonly [Schema.Codec<any, any>, string | null]> = [
      [args({ amount: Schema.BigInt }), "event.args.amount: does not exist (there are from, to, value)"],
      [args({ value: Schema.Number }), "event.args.value: is an integer as text"],
      [args({ value: Schema.optional(Schema.NullOr(Schema.Boolean)) }), "event.args.value"],
      [args({ to: Schema.BigInt }), "event.args.to: is an address"],
      [Schema.Struct({ value: Schema.String }), "event.value: does not exist"],
      [Schema.Struct({ block: Schema.Struct({ number: Schema.BigInt }) }), "event.block.number: is a number"],
      [Schema.Struct({ args: Schema.Array(Schema.String) }), "event.args: is an object"],
      [args({ value: Schema.BigInt, to: Schema.String, memo: Schema.optional(Schema.String) }), null],
      [
        args({
          value: Schema.NumberFromString,
          fee: Schema.String.pipe(Schema.withDecodingDefault(Effect.succeed("0"))),
        }),
        null,
      ],
      [Schema.Union([args({ wad: Schema.BigInt }), args({ value: Schema.String })]), null],
      [Schema.Struct({ args: Schema.Record(Schema.String, Schema.Json), transaction: Schema.Unknown }), null],
    ]
    const actions = cases.map(([schema], i) =>
      Action.make({ name: `a${i}`, on: Match.of("deposits", schema), run: () => Effect.void }),
    )
    const { log } = yield* start(yield* startNode([0]), { actions, monitors: [{ ...deposits, sinks: ["actions"] }] })
    for (const [i, [, expected]] of cases.entries()) {
      const lines = log.filter((line) => line.includes(`action "a${i}"`))
      assert.lengthOf(lines, expected === null ? 0 : 1, `case ${i}`)
      assert.include(lines.join(), expected ?? "")
    }
  }),
)
