import { DatabaseSync } from "node:sqlite"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Latch } from "effect"
import type { SeedFile } from "../../../../core/index.ts"
import { RESOURCE_KINDS } from "../../../../core/model/resource.ts"
import { RESOURCE_TABLES } from "../../../../core/storage/backup/tables.ts"
import { Sent } from "../../../support/host-sinks.ts"
import { waitForState } from "../../../support/network.ts"
import { databaseFile, type Process, startProcess } from "../../../support/runtime.ts"
import { allTransfers, definitions, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { choices, isSoak } from "../../../support/seed.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"

const IDS = ["a", "b", "c"]

const file = (kind: SeedFile["kind"], name: string, content: object): SeedFile => ({
  kind,
  path: `${kind}s/${name}.json`,
  text: JSON.stringify(content),
})

/** All that a process knows of the definitions. */
const shownBy = Effect.fnUntraced(function* ({ resources }: Process) {
  const { networks, monitors, sinks, routes, silences, lists } = resources
  const lines = [
    ...(yield* networks).map(({ id, revision }) => `network ${id} ${revision}`),
    ...(yield* monitors).map(
      ({ id, revision, effectiveSinks }) => `monitor ${id} ${revision} ${effectiveSinks.toSorted()}`,
    ),
    ...(yield* sinks).map(({ id, revision, state }) => `sink ${id} ${revision} ${state}`),
    ...(yield* routes).map(({ id, revision }) => `route ${id} ${revision}`),
    ...(yield* silences).map(({ id, revision }) => `silence ${id} ${revision}`),
    ...(yield* lists).map((list) => `list ${JSON.stringify(list)}`),
    ...RESOURCE_KINDS.flatMap((kind) => IDS.map((id) => `seed ${kind} ${id} ${resources.seedFileOf(kind, id)}`)),
  ]
  return lines.toSorted().join("\n")
}, Effect.orDie)

describe.concurrent("a process that follows the changes of others", () => {
  it.live("ends with what a full read gives, after any changes, restarts, gaps in the log and restores", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const { between, chance } = choices(36)
      const pick = <A>(among: ReadonlyArray<A>): A => among[between(0, among.length - 1)]!
      const options = { plugins: [scriptedSource(new ScriptedFeed())], startAfter: Effect.never }
      const start = startProcess(path, { ...options, resources: { sinks: [new Sent().sink("host")] } })
      const processes = [yield* start, yield* start, yield* start]
      const native = yield* Effect.acquireRelease(
        Effect.sync(() => new DatabaseSync(path)),
        (opened) => Effect.sync(() => opened.close()),
      )
      const execute = (statements: string) =>
        Effect.map(
          waitUntil("the database is free", Effect.isSuccess(Effect.try(() => native.exec("BEGIN IMMEDIATE")))),
          () => native.exec(`${statements}; COMMIT`),
        )

      const network = (id: string) => ({ id, module: "scripted", config: {}, journalDepth: between(10, 12) })
      const sink = (id: string) => ({ id, module: "host:mine", config: {}, retry: { maxAttempts: between(1, 3) } })
      const monitor = (id: string) =>
        allTransfers(chance(0.3) ? [pick(IDS)] : [], {
          id,
          network: pick(IDS),
          predicate: `args.value > ${between(0, 1)}`,
          enabled: chance(0.7),
        })
      const route = (id: string) => ({ id, match: { networks: pick(IDS) }, sinks: [pick(IDS)] })
      const changes: ReadonlyArray<(process: Process, id: string) => Effect.Effect<unknown, unknown>> = [
        ({ resources }, id) => resources.putNetwork(network(id)),
        ({ resources }, id) => resources.putSink(sink(id)),
        ({ resources }, id) => resources.putMonitor(monitor(id)),
        ({ resources }, id) => resources.putRoute(route(id)),
        ({ resources }, id) =>
          resources.putSilence({ id, match: { monitors: pick(IDS) }, until: "2999-01-01T00:00:00Z" }),
        ({ resources }, id) => resources.putList({ id, values: IDS.slice(between(0, 2)) }),
        ({ resources }, id) => resources.applySeeds([file("monitor", pick(IDS), monitor(id))]),
        ({ resources }, id) => resources.applySeeds([file("route", pick(IDS), route(id))]),
        ({ resources }, id) => resources.pauseSink(id),
        ({ resources }, id) => resources.resumeSink(id),
        ({ resources }, id) => resources.deleteMonitor(id),
        ({ resources }, id) => resources.deleteRoute(id),
        ({ resources }, id) => resources.deleteSilence(id),
        ({ resources }, id) => resources.deleteList(id),
        ({ resources }, id) => resources.deleteSink(id),
        ({ resources }, id) => resources.deleteNetwork(id),
      ]
      const made = new Set<unknown>()
      /** Many are refused, such as the deletion of a sink in use. */
      const changeSome = Effect.fnUntraced(function* (count: number, by: ReadonlyArray<Process>) {
        for (let i = 0; i < count; i++) {
          const change = pick(changes)
          if (yield* Effect.isSuccess(change(pick(by), pick(IDS)))) made.add(change)
        }
      })

      const restored = [...RESOURCE_TABLES, "seeds", "resource_changes", "counters"]
      const faults = [
        () => changeSome(40, processes),
        // The others learn of many changes at once.
        () => changeSome(40, [pick(processes)]),
        // A change that is missing from the log.
        Effect.fnUntraced(function* () {
          yield* execute(`DELETE FROM monitors WHERE id = (SELECT min(id) FROM monitors);
            UPDATE counters SET value = value + 1 WHERE name = 'resources'`)
          yield* changeSome(10, processes)
        }),
        // A restore, after which the version comes back to the number that a process knows, or passes it.
        Effect.fnUntraced(function* () {
          const [witness] = processes as [Process]
          yield* execute(restored.map((table) => `CREATE TEMP TABLE old_${table} AS SELECT * FROM ${table}`).join(";"))
          yield* Effect.orDie(witness.resources.putNetwork(network(`lost-${between(0, 1e6)}`)))
          yield* execute(
            restored
              .map(
                (table) =>
                  `DELETE FROM ${table}; INSERT INTO ${table} SELECT * FROM old_${table}; DROP TABLE old_${table}`,
              )
              .join(";"),
          )
          yield* Effect.orDie(witness.storage.change({ deleteSilences: IDS }))
          yield* changeSome(pick([0, 0, 10]), processes)
        }),
        Effect.fnUntraced(function* () {
          yield* processes.shift()!.close
          yield* changeSome(20, processes)
          processes.push(yield* start)
        }),
      ]
      for (let round = 0; round < (isSoak ? 100 : 10); round++) {
        yield* faults[round % faults.length]!()
        const fresh = yield* start
        const expected = yield* shownBy(fresh)
        yield* fresh.close
        for (const one of processes)
          yield* waitFor(`round ${round}:\n${expected}`, shownBy(one), (shown) => shown === expected)
      }
      assert.deepStrictEqual(changes.filter((change) => !made.has(change)).map(String), [])
    }),
  )

  it.live("reads only the changed monitors, and the owner matches with them", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const feed = new ScriptedFeed()
      feed.append([])
      const sent = new Sent()
      const options = { plugins: [scriptedSource(feed)], resources: definitions([sent.sink("one")]) }
      const read: Array<string> = []
      const owner = yield* startProcess(path, options, ({ resourcesSince }) => ({
        resources: Effect.die("a full read"),
        resourcesSince: (known) =>
          Effect.tap(resourcesSince(known), ({ monitors }) =>
            Effect.sync(() => read.push(...monitors.map(({ definition }) => definition.id))),
          ),
      }))
      yield* waitForState(owner.runtime, "RUNNING")
      const pages: Array<number> = []
      const other = yield* startProcess(path, options, ({ monitorProgressPage }) => ({
        monitorProgress: () => Effect.die("a full read"),
        monitorProgressPage: (...args) =>
          Effect.tap(monitorProgressPage(...args), ({ length }) => Effect.sync(() => pages.push(length))),
      }))
      const many = Array.from({ length: 600 }, (_, i) => allTransfers([], { id: `m${i}` }))
      yield* other.resources.applySeeds([file("monitor", "many", many)])
      yield* waitFor("the owner has them", owner.resources.monitors, ({ length }) => length === 601)

      read.length = 0
      yield* other.resources.deleteMonitor("m0")
      yield* other.resources.putMonitor(allTransfers([], { id: "new" }))
      yield* waitFor("the owner has it", owner.resources.monitors, (all) => all.some(({ id }) => id === "new"))
      assert.deepStrictEqual(read, ["new"])

      feed.append([transfer(1)])
      const haveBegun = Effect.map(Effect.orDie(other.resources.monitors), (all) =>
        all.every(({ effectiveFrom }) => effectiveFrom !== null),
      )
      yield* waitUntil("the standby shows where all took effect", haveBegun)
      assert.strictEqual(Math.max(...pages), 500)
    }),
  )

  it.live("starts a monitor afresh that was disabled and enabled between two reads, and stores no outdated start", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const feed = new ScriptedFeed()
      feed.append([transfer(1)])
      const sink = new Sent().sink("one")
      const options = { plugins: [scriptedSource(feed)], resources: definitions([sink]) }
      const reading = yield* Latch.make(true)
      const owner = yield* startProcess(path, options, ({ resourcesSince }) => ({
        resourcesSince: (known) => reading.whenOpen(resourcesSince(known)),
      }))
      const storedStart = Effect.map(
        Effect.orDie(owner.storage.monitorProgress(["test"])),
        ([one]) => one!.effectiveFrom,
      )
      yield* waitFor("it has taken effect", storedStart, (from) => from !== null)
      const editor = yield* startProcess(path, options)
      const lagging = yield* startProcess(path, options, () => ({ monitorProgressPage: () => Effect.succeed([]) }))

      yield* Effect.acquireUseRelease(
        reading.close,
        Effect.fnUntraced(function* () {
          for (const enabled of [false, true]) yield* editor.resources.putMonitor(allTransfers([sink.id], { enabled }))
          yield* lagging.resources.putMonitor(allTransfers([]))
          assert.isNull(yield* storedStart)
        }),
        () => reading.open,
      )
      yield* waitFor("the owner has it", owner.resources.monitors, ([one]) => one!.sinks.length === 0)
      feed.append([transfer(2)])
      yield* waitFor("it has taken effect again", storedStart, (from) => from?.primary === 1)
    }),
  )

  it.live("compiles the monitors of a network again if its addresses get another format", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const scripted = scriptedSource(new ScriptedFeed())
      const formats = { a: { ...scripted.address }, b: { ...scripted.address } }
      const compiledFor: Array<string> = []
      const sourceThatNotes = (notes: Array<string>): typeof scripted => ({
        ...scripted,
        forNetwork: ({ start }) => ({
          address: start === 1 ? formats.a : formats.b,
          describe: (selector) => (notes.push(`${selector.name} ${start}`), scripted.describe(selector)),
        }),
      })
      const start = (notes: Array<string>) =>
        startProcess(path, { plugins: [sourceThatNotes(notes)], startAfter: Effect.never })
      const { resources } = yield* start([])
      yield* resources.putNetwork({ id: "test", module: "scripted", config: { start: 1 } })
      yield* resources.putMonitor(allTransfers([]))
      const follower = yield* start(compiledFor)
      const { revision } = yield* resources.putNetwork({ id: "test", module: "scripted", config: { start: 2 } })
      yield* waitFor("the other has it", follower.resources.networks, ([one]) => one!.revision === revision)
      assert.include(compiledFor, "Transfer 2")
    }),
  )
})
