import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema, Stream } from "effect"
import type { Storage } from "../../../../core/index.ts"
import { endOf, type InterestSet, isAfter, SourcePlugin, startOf } from "../../../../core/plugin/index.ts"
import type { Owner } from "../../../../core/storage/storage.ts"
import { BlocksPlugin } from "../../../../plugins/shared/blocks/api.ts"
import { ledgerNode } from "../../../plugins/shared/json-rpc/ledger-node.ts"
import { viewOfReread } from "../../../../core/services/resources/reread-view.ts"
import type { Recheck } from "../../../../core/storage/storage.ts"
import { commandsIn, faultsIn } from "../../../support/advice.ts"
import { receiver, waitForWords } from "../../../support/host-sinks.ts"
import { waitForEnd } from "../../../support/network.ts"
import { databaseFile, startProcess } from "../../../support/runtime.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"

interface Version {
  /** The kind of the field `args.value`. With `number`, a fraction does not fit. */
  readonly kind?: "number" | "double"
  /** The values for which `fields` throws. */
  readonly throwsOn?: ReadonlyArray<number>
  readonly resumable?: false
  /** Gives all events of a position one cursor, so that only `index` tells them apart. */
  readonly sharesCursors?: true
}

/** A stream that cannot fork, with one list of values at each position. It has no `recheck`, and the value is in its ids. */
const gauges = (positions: ReadonlyArray<ReadonlyArray<number>>, version: Version) => {
  const { kind = "number", throwsOn = [], resumable = true, sharesCursors = false } = version
  const batchOf = (from: number, to: number, { interests, version }: InterestSet<{ readonly below?: number }>) => ({
    upTo: endOf(to),
    resume: [],
    interests: version,
    events: positions.slice(from - 1, to).flatMap((values, i) =>
      values.map((value, place) => ({
        cursor: { primary: from + i, secondary: sharesCursors ? 0 : place },
        index: sharesCursors ? place : 0,
        time: (from + i) * 1000,
        interests: interests.filter(({ selector }) => value < (selector.below ?? Infinity)).map(({ id }) => id),
        fields: () => {
          if (throwsOn.includes(value)) throw new Error(`no unit is known for ${value}`)
          return { args: { value } }
        },
      })),
    ),
  })
  return SourcePlugin.make({
    name: "gauges",
    config: Schema.Struct({}),
    selector: Schema.Struct({ below: Schema.optionalKey(Schema.Int) }),
    resumable,
    describe: () => ({
      fields: { kind: "record", fields: { args: { kind: "record", fields: { value: { kind } } } } },
      identity: ["args.value"],
    }),
    make: async (_config) => ({
      start: Effect.succeed(startOf(1)),
      run: Effect.fnUntraced(function* (run) {
        const { cursor } = run.resume
        const all = batchOf(1, positions.length, yield* run.interests)
        yield* run.head(all.upTo)
        yield* run.emit({ ...all, events: all.events.filter((event) => isAfter(event.cursor, cursor)) })
        return yield* Effect.never
      }),
      head: Effect.succeed({ latest: positions.length, confirmed: positions.length }),
      scan: ({ from, to, interests }) => Stream.succeed(batchOf(from, to, interests)),
    }),
  })
}

const EVERYTHING = { journalDepth: 0, feedRetention: 0, actionRetention: 0, keepFrom: Infinity, limit: 500 }

const ALL = { id: "all", network: "test", selector: {}, sinks: ["ledger"] }

/** Returns a function that starts a version of the plugin over one database. Each start ends the one before. */
const setUp = Effect.fnUntraced(function* (
  positions: ReadonlyArray<ReadonlyArray<number>>,
  monitors: ReadonlyArray<object> = [ALL],
) {
  const path = yield* databaseFile
  const ledger = receiver("ledger")
  const resources = { networks: [{ id: "test", module: "gauges", config: {} }], monitors, sinks: [ledger.sink] }
  let stop: Effect.Effect<void> = Effect.void
  const launch = Effect.fnUntraced(function* (
    version: Version,
    alter?: (storage: Storage["Service"]) => Partial<Storage["Service"]>,
  ) {
    yield* stop
    const started = yield* startProcess(path, { plugins: [gauges(positions, version)], resources }, alter)
    stop = started.close
    return started
  })
  const start = Effect.fnUntraced(function* (version: Version) {
    let ended: Recheck | undefined
    const started = yield* launch(version, ({ advanceRecheck }) => ({
      advanceRecheck: (owner, job) =>
        Effect.tap(advanceRecheck(owner, job), () => Effect.sync(() => job.state === "done" && (ended ??= job))),
    }))
    yield* waitForEnd(started.runtime, positions.length)
    const faults = Effect.map(faultsIn(started.runtime), (all) => all.filter(({ kind }) => kind === "monitor"))
    /** Does what the command of the first fault does. */
    const repair = Effect.gen(function* () {
      const [command] = commandsIn((yield* faults)[0]!.remedy)
      const [, from, to] = /^blockwatcher recheck --network test --from (\d+) --to (\d+)$/.exec(command!)!
      return yield* started.resources.recheckNetwork("test", { from: Number(from), to: Number(to) })
    })
    /** Waits for the recheck that starts by itself, and returns what it has found. */
    const rechecked = waitUntil("a recheck has ended", () => ended !== undefined).pipe(
      Effect.map(() => viewOfReread(ended!)),
      Effect.map(({ matches, skipped }) => ({ found: matches, unchecked: skipped })),
    )
    return { ...started, faults, repair, rechecked }
  })
  return { ledger, launch, start }
})

describe("an event that does not decode", () => {
  for (const [what, version] of [
    ["does not fit its fields", {}],
    ["shares its cursor", { sharesCursors: true }],
    ["makes `fields` throw", { kind: "double", throwsOn: [2.5] }],
  ] as const)
    it.live(`is named if it ${what}, and a start with the mended plugin delivers it alone`, () =>
      Effect.gen(function* () {
        const low = { ...ALL, id: "low", selector: { below: 2 } }
        const { ledger, start } = yield* setUp([[7], [8], [2.5, 1, 3], [9]], [ALL, low])
        const [fault, ...others] = yield* (yield* start(version)).faults
        assert.deepInclude(fault, { resource: "all", code: "events_undecodable", severity: "critical" })
        assert.match(fault!.text, /position 3 .*2\.5/)
        assert.isEmpty(others)

        const mended = yield* start({ ...version, kind: "double", throwsOn: [] })
        assert.deepInclude(yield* mended.rechecked, { found: 1, unchecked: [] })
        yield* waitFor("it arrives", Effect.sync(ledger.words), (words) => words.includes("+2.5"))
        assert.sameMembers(ledger.words(), ["+7", "+8", "+1", "+1", "+3", "+9", "+2.5"])
        assert.deepInclude(yield* mended.resources.recheckNetwork("test", { from: 1 }), { found: 0 })
        assert.isEmpty(yield* (yield* start({ kind: "double" })).faults)
      }),
    )

  it.live("has one fault if a predicate reads the unfit value, and is named by a trial and a backtest", () =>
    Effect.gen(function* () {
      const monitor = { ...ALL, predicate: "args.value > 1" }
      const { resources, faults } = yield* (yield* setUp([[1], [2.5, 3]], [monitor])).start({})
      const [fault, ...others] = yield* faults
      assert.match(fault!.text, /\(number\).*2\.5; a fraction needs the kind double$/)
      assert.isEmpty(others)
      assert.include((yield* Effect.flip(resources.testMonitor(monitor, 2))).message, "2.5")
      const items = yield* Stream.runCollect(resources.backtest(monitor, { from: 1, to: 2 }))
      assert.deepInclude(
        items.find(({ _tag }) => _tag === "BacktestSkipped"),
        { from: 2, to: 2 },
      )
    }),
  )

  it.live("keeps its record through a recheck that meets it again, while the mended ones go", () =>
    Effect.gen(function* () {
      const { ledger, start } = yield* setUp([[1], [2], [3], [4], [5], [6]])
      const broken = yield* start({ throwsOn: [2, 4, 6] })
      const before = yield* broken.faults
      assert.match(before[0]!.text, /positions 2, 4 and 6 /)
      assert.strictEqual((yield* broken.repair).found, 0)
      assert.deepStrictEqual(yield* broken.faults, before)

      const partly = yield* start({ throwsOn: [4] })
      assert.deepInclude((yield* partly.rechecked).unchecked[0], { monitor: "all", from: 4, to: 4 })
      yield* waitForWords(ledger, ["+1", "+3", "+5", "+2", "+6"])
      assert.match((yield* (yield* start({ throwsOn: [4] })).faults)[0]!.text, /position 4 .*no unit is known for 4/)
    }),
  )

  it.live("is recovered with thousands of others, whose record stays short", () =>
    Effect.gen(function* () {
      const { start } = yield* setUp(
        Array.from({ length: 2_000 }, (_, i) => [i % 2 === 0 ? i : i + 0.5]),
        [{ ...ALL, sinks: [] }],
      )
      assert.isBelow((yield* (yield* start({})).faults)[0]!.text.length, 400)
      const mended = yield* start({ kind: "double" })
      assert.deepInclude(yield* mended.rechecked, { found: 1_000, unchecked: [] })
      assert.isEmpty(yield* mended.faults)
    }),
  )

  for (const gate of [null, { type: "edge", by: "string(args.value)" }])
    it.live(`is recorded before a part of its large position is stored, with the gate ${gate?.type}`, () =>
      Effect.gen(function* () {
        const values = [0.5, ...Array.from({ length: 1_200 }, (_, i) => i + 1)]
        const { launch, start } = yield* setUp([values], [{ ...ALL, gate, sinks: [] }])
        const writes: Array<"commitBatch" | "putSkipped"> = []
        const { runtime } = yield* launch({ kind: "double", throwsOn: [0.5] }, (storage) => ({
          // The second part fails, so the network resumes inside the position.
          commitBatch: (owner, input) =>
            writes.push("commitBatch") === 3 ? Effect.die("crash") : storage.commitBatch(owner, input),
          putSkipped: (owner, monitors) => (writes.push("putSkipped"), storage.putSkipped(owner, monitors)),
        }))
        yield* waitForEnd(runtime, 1)
        assert.deepStrictEqual(writes.slice(0, 3), ["putSkipped", "commitBatch", "commitBatch"])
        const mended = yield* start({ kind: "double" })
        assert.deepInclude(yield* mended.rechecked, { found: 1, unchecked: [] })
      }),
    )

  it.live("fires its alert after all, or says that this has become too late", () =>
    Effect.gen(function* () {
      const alarm = { ...ALL, gate: { type: "edge" } }
      const last = yield* setUp([[2.5]], [alarm])
      yield* last.start({})
      yield* last.start({ kind: "double" })
      yield* waitForWords(last.ledger, ["+2.5"])

      const passed = yield* setUp([[2.5], [0]], [{ ...alarm, predicate: "args.value > 1.0" }])
      yield* passed.start({ kind: "double", throwsOn: [2.5] })
      const mended = yield* passed.start({ kind: "double" })
      yield* mended.rechecked
      assert.deepInclude((yield* mended.faults)[0], { code: "breach_missed" })
    }),
  )

  it.live("is recovered after older matches were pruned", () =>
    Effect.gen(function* () {
      const positions = [[1], [2], [2.5], [], [], []]
      const { ledger, launch, start } = yield* setUp(positions)
      const owners: Array<Owner> = []
      const { runtime, storage } = yield* launch({}, ({ commitBatch }) => ({
        commitBatch: (owner, input) => (owners.push(owner), commitBatch(owner, input)),
      }))
      yield* waitForEnd(runtime, positions.length)
      yield* Effect.repeat(storage.prune(owners[0]!, EVERYTHING), { while: (more) => more })
      const mended = yield* start({ kind: "double" })
      assert.isEmpty(yield* mended.storage.payloads("test", 1, 6))
      assert.deepInclude(yield* mended.rechecked, { found: 1, unchecked: [] })
      yield* waitForWords(ledger, ["+1", "+2", "+2.5"])
    }),
  )

  it.live("is recovered by a backfill after later matches were pruned", () =>
    Effect.gen(function* () {
      const positions = [[1], [2.5], [3], [], [], []]
      const { ledger, launch, start } = yield* setUp(positions)
      const owners: Array<Owner> = []
      const { runtime, storage } = yield* launch({}, ({ commitBatch }) => ({
        commitBatch: (owner, input) => (owners.push(owner), commitBatch(owner, input)),
      }))
      yield* waitForEnd(runtime, positions.length)
      yield* Effect.repeat(storage.prune(owners[0]!, EVERYTHING), { while: (more) => more })
      const { resources, rechecked, faults } = yield* start({ kind: "double" })
      assert.strictEqual((yield* rechecked).found, 0)
      yield* resources.backfillMonitor("all", { from: 2, to: 2, sinks: ["ledger"] })
      yield* waitForWords(ledger, ["+1", "+3", "+2.5"])
      yield* waitFor("the fault ends", faults, (all) => all.length === 0)
    }),
  )

  it.live("is recovered by a backfill if its monitor has a gate and the recheck does not reach it", () =>
    Effect.gen(function* () {
      const positions = [[1], [2.5], ...Array.from({ length: 1_100 }, () => [])]
      const gated = { ...ALL, gate: { type: "max_once", windowMs: 1 } }
      const { ledger, start } = yield* setUp(positions, [gated])
      yield* start({})
      const { resources, faults, rechecked } = yield* start({ kind: "double" })
      assert.strictEqual((yield* rechecked).found, 0)
      assert.include((yield* faults)[0]!.remedy, "before the backfill if it has a gate, disable and enable")
      yield* resources.putMonitor({ ...gated, enabled: false })
      yield* resources.putMonitor(gated)
      positions.push([])
      const enabled = yield* start({ kind: "double" })
      yield* enabled.resources.backfillMonitor("all", { from: 2, to: 2, sinks: ["ledger"] })
      yield* waitForWords(ledger, ["+1", "+2.5"])
    }),
  )

  it.live("stays recorded through an edit of its monitor, until that is disabled and enabled", () =>
    Effect.gen(function* () {
      const { resources, faults } = yield* (yield* setUp([[1], [2.5]])).start({})
      yield* resources.putMonitor({ ...ALL, predicate: "true" })
      assert.include((yield* faults)[0]!.remedy, "blockwatcher backfill all --from 2 --sink ledger")
      yield* resources.putMonitor({ ...ALL, enabled: false })
      yield* resources.putMonitor(ALL)
      assert.isEmpty(yield* faults)
    }),
  )

  it.live("is recovered from a chain of the kit for blocks", () =>
    Effect.gen(function* () {
      const node = yield* ledgerNode({ height: 3 })
      const path = yield* databaseFile
      const ledger = receiver("ledger")
      const start = (kind: "number" | "double") => {
        const coins = BlocksPlugin.make({
          name: "coins",
          blockMs: 1000,
          confirmations: 0,
          fields: { args: { kind: "record", fields: { value: { kind } } } },
          ping: "getHeight",
          identify: (call) => call("getChain"),
          latest: (call) => call("getHeight"),
          block: async (_, number) => {
            const events = (number === 2 ? [2, 2.5] : [number]).map((value) => ({ args: { value } }))
            return { number, hash: `h${number}`, parent: `h${number - 1}`, time: number * 1000, events }
          },
        })
        const networks = [{ id: "test", module: "coins", config: { chain: "main", url: node.url, start: 1 } }]
        return startProcess(path, { plugins: [coins], resources: { networks, monitors: [ALL], sinks: [ledger.sink] } })
      }
      const broken = yield* start("number")
      yield* waitForEnd(broken.runtime, 3)
      assert.include((yield* broken.resources.monitors)[0]!.error, "an event at block 2 did not decode")
      yield* broken.close
      const { resources } = yield* start("double")
      yield* waitForWords(ledger, ["+1", "+2", "+3", "+2.5"])
      yield* waitFor("the fault ends", resources.monitors, ([monitor]) => monitor!.error === null)
    }),
  )

  it.live("is called lost if its source cannot read it again", () =>
    Effect.gen(function* () {
      const { start } = yield* setUp([[1], [2.5]])
      yield* start({ resumable: false })
      const [fault] = yield* (yield* start({ kind: "double", resumable: false })).faults
      assert.deepInclude(fault, { code: "events_lost" })
      assert.include(fault!.text, "position 2 ")
      assert.isEmpty(commandsIn(fault!.remedy))
    }),
  )

  it.live("stays lost if a crash has kept its batch from being committed", () =>
    Effect.gen(function* () {
      const positions = [[1]]
      const { launch, start } = yield* setUp(positions)
      yield* start({ resumable: false })
      positions.push([2.5, 3])
      const { runtime } = yield* launch({ resumable: false }, ({ commitBatch }) => ({
        commitBatch: (owner, input) => {
          if (positions.length > 2) return commitBatch(owner, input)
          // The source has gone on when the network restarts.
          positions.splice(1, 1, [], [4])
          return Effect.die("crash")
        },
      }))
      yield* waitForEnd(runtime, 3)
      const [fault] = yield* (yield* start({ resumable: false })).faults
      assert.deepInclude(fault, { code: "events_lost" })
    }),
  )
})
