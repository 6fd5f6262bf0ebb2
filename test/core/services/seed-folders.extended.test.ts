import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Logger } from "effect"
import { type SeedFile, Seeds } from "../../../core/index.ts"
import type { ApplyOptions, SeedPlan } from "../../../core/services/resources/seed-folders.ts"
import { StorageError } from "../../../core/storage/error.ts"
import { recorder, refuser } from "../../support/host-sinks.ts"
import { waitForLetters } from "../../support/dead-letters.ts"
import { databaseFile, networkNow, resourcesOf, startOver, startProcess } from "../../support/runtime.ts"
import { transfer } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { waitFor, waitUntil } from "../../support/wait.ts"

const file = (kind: SeedFile["kind"], definition: { readonly id: string } & Record<string, unknown>): SeedFile => ({
  kind,
  path: `${kind}s/${definition.id}.json`,
  text: JSON.stringify(definition),
})

const network = (id = "test") => file("network", { id, module: "scripted", config: {} })
const sink = (id: string, over = {}) => file("sink", { id, module: "host:host", config: {}, ...over })
const monitor = (id: string, over = {}) =>
  file("monitor", { id, network: "test", selector: { name: "Transfer" }, sinks: ["out"], ...over })
const list = (values: ReadonlyArray<string>) => file("list", { id: "names", values })
const silence = (id: string, until = "2999-01-01T00:00:00Z") => ({ id, match: {}, until })

const base = [network(), sink("out"), monitor("m")]

const lines = ({ changes }: SeedPlan) =>
  changes.map(({ action, kind, id, keys }) => [action, kind, id, ...keys].join(" "))

const start = Effect.fnUntraced(function* (alter: Parameters<typeof startOver>[0] = () => ({})) {
  const feed = new ScriptedFeed()
  const [host, refusing] = [recorder("host"), refuser("refusing")]
  const { runtime, storage } = yield* startOver(alter, {
    plugins: [scriptedSource(feed)],
    resources: { sinks: [host.sink, refusing.sink] },
  })
  const resources = resourcesOf(runtime)
  /** Also asserts that a dry run stores nothing, and foretells the result. */
  const apply = Effect.fnUntraced(function* (files: ReadonlyArray<SeedFile>, options: ApplyOptions = {}) {
    const version = yield* storage.resourcesVersion
    const foretold = yield* Effect.result(resources.applySeeds(files, { ...options, dryRun: true }))
    assert.strictEqual(yield* storage.resourcesVersion, version)
    const result = yield* Effect.result(resources.applySeeds(files, options))
    assert.deepStrictEqual(result, foretold)
    if (result._tag === "Failure") assert.strictEqual(yield* storage.resourcesVersion, version)
    return yield* Effect.fromResult(result)
  })
  const refusal = (...args: Parameters<typeof apply>) =>
    Effect.map(Effect.flip(apply(...args)), ({ message }) => message)
  return { feed, host, runtime, storage, resources, seeds: Context.get(runtime, Seeds), apply, refusal }
})

describe("applying a folder", () => {
  it.live("creates, changes and undoes edits, and a second time stores nothing", () =>
    Effect.gen(function* () {
      const { apply, resources, storage } = yield* start()
      assert.deepStrictEqual(lines(yield* apply(base)), ["CREATE network test", "CREATE sink out", "CREATE monitor m"])
      const version = yield* storage.resourcesVersion
      assert.deepInclude(yield* apply(base), { changes: [], unchanged: 3 })
      assert.strictEqual(yield* storage.resourcesVersion, version)
      yield* resources.putMonitor({ id: "m", network: "test", selector: { name: "Other" }, sinks: ["out"] })
      assert.deepStrictEqual(lines(yield* apply([sink("out", { retry: { max_attempts: 2 } }), monitor("m")])), [
        "CHANGE sink out retry.max_attempts",
        "CHANGE monitor m selector.name",
      ])
    }),
  )

  it.live("undoes an update, which the same seed at a start leaves in place", () =>
    Effect.gen(function* () {
      const { apply, resources, seeds } = yield* start()
      yield* seeds.apply(base)
      yield* resources.updateMonitor({ id: "m", selector: { name: "Other" } })
      yield* seeds.apply(base)
      assert.deepStrictEqual(lines(yield* apply(base)), ["CHANGE monitor m selector.name"])
    }),
  )

  it.live("keeps the values that the API added to a list", () =>
    Effect.gen(function* () {
      const { apply, resources } = yield* start()
      yield* apply([list(["a", "b"])])
      yield* resources.changeList("names", { add: ["c", "d"] })
      const { changes } = yield* apply([list(["b", "d", "e", "e"])])
      assert.deepStrictEqual(changes[0]!.values, { added: 1, removed: 1, adopted: 1 })
      assert.deepStrictEqual((yield* resources.lists)[0]!.values(), ["b", "c", "d", "e"])
    }),
  )

  it.live("skips an expired silence, unless it ends a stored one", () =>
    Effect.gen(function* () {
      const { apply, resources } = yield* start()
      const expired = file("silence", silence("s", "2001-01-01T00:00:00Z"))
      assert.deepInclude(yield* apply([expired]), { changes: [], unchanged: 0 })
      yield* apply([file("silence", silence("s"))])
      assert.deepStrictEqual(lines(yield* resources.applySeeds([expired])), ["CHANGE silence s until"])
      assert.isEmpty(yield* resources.silences)
    }),
  )

  it.live("applies nothing if the plan is out of date", () =>
    Effect.gen(function* () {
      const { apply, refusal, resources } = yield* start()
      yield* apply([...base, monitor("old")])
      const { id } = yield* resources.applySeeds(base, { prune: true, dryRun: true })
      yield* resources.putMonitor({ id: "old", network: "test", selector: { name: "Edited" } })
      assert.include(yield* refusal(base, { prune: true, ifPlan: id }), "changed since the plan was made")
    }),
  )
})

describe("a file of data in place of definitions", () => {
  const addresses = Array.from({ length: 30_000 }, (_, i) => `0x${String(i).padStart(40, "0")}`)
  const rows = addresses.map((address, i) => ({ id: `c${i}`, address }))

  it.live.each([
    ["monitor", "json", addresses],
    ["monitor", "json", addresses.slice(0, 500)],
    ["monitor", "json", [JSON.parse(monitor("m").text), ...addresses]],
    ["monitor", "yaml", addresses],
    ["sink", "json", Object.fromEntries(addresses.map((address) => [address, 1]))],
    ["network", "json", { rows }],
    ["route", "json", addresses],
    ["list", "json", rows],
  ] as const)("is refused as a whole: %#", ([kind, type, data]) =>
    Effect.gen(function* () {
      const { refusal } = yield* start()
      const message = yield* refusal([{ kind, path: `data.${type}`, text: JSON.stringify(data) }])
      assert.match(message, /refused: data\.\w+: it holds data, not \w+s.* in lists\/$/)
    }),
  )
})

describe("pruning", () => {
  it.live("names the monitors that lose a sink, as does an edit of a route or monitor", () =>
    Effect.gen(function* () {
      const { apply, resources } = yield* start()
      const route = (id: string, sinks = ["ledger"]) => file("route", { id, match: { severity: "warning" }, sinks })
      const rest = [...base, sink("ledger"), monitor("routed", { sinks: undefined })]
      yield* apply([...rest, route("books")])
      const warningsOf = (files: ReadonlyArray<SeedFile>, prune = false) =>
        Effect.map(resources.applySeeds(files, { prune, dryRun: true }), ({ warnings }) =>
          warnings.filter((warning) => warning.includes("reach")),
        )
      const lose = 'after this change, these monitors no longer reach sink "ledger": "m"'
      assert.deepStrictEqual(yield* warningsOf(rest, true), [
        `${lose}, "routed"`,
        'after this change, these monitors reach no sink: "routed"',
      ])
      assert.deepStrictEqual(yield* warningsOf([route("books", ["out"])]), [`${lose}, "routed"`])
      assert.deepStrictEqual(yield* warningsOf([monitor("m", { severity: "info" })]), [lose])
      assert.isEmpty(yield* warningsOf([...rest, route("renamed")], true))
      assert.isEmpty(yield* warningsOf([network(), sink("out"), monitor("other")], true))

      const log: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => void log.push(String(message)))])
      yield* Effect.provide(resources.deleteRoute("books"), logger)
      assert.include(log.join(), 'no longer reach sink "ledger": "m", "routed"')
    }),
  )

  it.live("is advised if a renamed monitor would send each event twice", () =>
    Effect.gen(function* () {
      const { apply, resources } = yield* start()
      yield* apply(base)
      const warningsOf = (files: ReadonlyArray<SeedFile>, prune = false) =>
        Effect.map(resources.applySeeds([network(), sink("out"), ...files], { prune, dryRun: true }), ({ warnings }) =>
          warnings.filter((warning) => warning.includes("renamed")).join(),
        )
      assert.match(yield* warningsOf([monitor("new")]), /monitor "new" .* monitor "m".* twice.* --prune/)
      assert.isEmpty(yield* warningsOf([monitor("new")], true))
      assert.isEmpty(yield* warningsOf([monitor("new"), monitor("m")]))
      assert.isEmpty(yield* warningsOf([monitor("new", { enabled: false })]))
      assert.isEmpty(yield* warningsOf([monitor("new", { selector: { name: "Approval" } })]))
    }),
  )

  it.live("deletes every kind in the transaction that puts the rest, and the matches go on", () =>
    Effect.gen(function* () {
      const state = { writes: 0, fails: false }
      const { apply, resources, feed, host, runtime } = yield* start((storage) => ({
        change: (changes) =>
          Effect.suspend(() => {
            state.writes++
            if (!state.fails) return storage.change(changes)
            return new StorageError({ operation: "change", reason: "the disk is full", retryable: false })
          }),
      }))
      const route = file("route", { id: "r", match: {}, sinks: ["out"] })
      const far = [
        network("far"),
        monitor("moved", { network: "far", selector: { name: "Other" } }),
        monitor("gone", { enabled: false }),
      ]
      yield* apply([...base, ...far, route, list(["a"]), file("silence", silence("planned"))])
      yield* resources.putSilence(silence("at-night"))
      feed.append([transfer(1)])
      const reaches = (id: string, block: number) =>
        waitFor("the checkpoint", networkNow(runtime, id), ({ checkpoint }) => checkpoint?.cursor.primary === block)
      yield* reaches("test", 1)

      const next = [network(), sink("new"), monitor("m", { sinks: ["new"] }), monitor("moved", { sinks: [] })]
      state.fails = true
      yield* Effect.flip(resources.applySeeds(next, { prune: true }))
      feed.append([transfer(2)])
      yield* Effect.all([reaches("test", 2), reaches("far", 2)])

      Object.assign(state, { writes: 0, fails: false })
      const plan = yield* apply(next, { prune: true })
      assert.strictEqual(state.writes, 1)
      assert.deepStrictEqual(lines(plan).slice(3), [
        "DELETE network far",
        "DELETE monitor gone",
        "DELETE sink out",
        "DELETE route r",
        "DELETE silence planned",
      ])
      assert.deepStrictEqual(
        plan.warnings.map((warning) => warning.replace(/.*: /, "")),
        ["host, refusing", "names", "at-night"],
      )
      const left = yield* resources.exportSeeds
      assert.deepStrictEqual(left.map(({ id }) => id).join(" "), "test host new refusing m moved at-night")
      feed.append([transfer(3)])
      yield* waitUntil("the next match arrives", () => host.values.length === 3)
      assert.deepStrictEqual(host.values, [1, 2, 3])
      assert.deepStrictEqual(lines(yield* apply(next, { pruneLists: true })), ["DELETE list names"])
    }),
  )

  it.live("refuses an empty or invalid folder, ignored files, and what is still used", () =>
    Effect.gen(function* () {
      const { apply, refusal } = yield* start()
      const user = monitor("user", { predicate: "name in list('names')" })
      yield* apply([...base, user, list(["Transfer"])])
      const prune = { prune: true, pruneLists: true }
      const yaml = (path: string, text: string): SeedFile => ({ kind: "monitor", path: `monitors/${path}`, text })
      assert.include(yield* refusal([], prune), "there are no seeds")
      assert.include(yield* refusal([yaml("a.yaml", "[]")], prune), "there are no seeds")
      assert.include(yield* refusal([...base, yaml("user.yaml", "id: [")], prune), "monitors/user.yaml: invalid YAML")
      assert.include(yield* refusal([...base, yaml("user.yaml", "")], prune), "monitors/user.yaml: it defines no")
      const generated = yaml("user.json", "[]")
      assert.include(yield* refusal([...base, generated, yaml("user.yaml", "")], prune), "user.yaml: is ignored")
      const message = yield* refusal([user], prune)
      for (const used of ['network "test"', 'sink "out"', 'list "names"'])
        assert.include(message, `${used} cannot be pruned: it is used by monitor user`)
      yield* apply([...base, yaml("kustomization.yaml", "resources: []")], prune)
      assert.include((yield* apply([network(), sink("out")], prune)).warnings.join(), "the folder has no monitors")
    }),
  )

  it.live("drops no dead letter, and no end of an alert", () =>
    Effect.gen(function* () {
      const { apply, refusal, feed, host, runtime } = yield* start()
      const alert = monitor("alert", { predicate: "args.value > 0", gate: { type: "edge" } })
      const failing = monitor("failing", { sinks: ["refusing"] })
      yield* apply([network(), sink("out"), alert, failing])
      feed.append([transfer(1)])
      yield* waitForLetters(runtime, 1)
      yield* waitUntil("the alert fires", () => host.values.length === 1)
      const prune = { prune: true }
      yield* waitFor("the checkpoint", networkNow(runtime, "test"), (one) => one.checkpoint?.cursor.primary === 1)
      assert.include(yield* refusal([network(), sink("out"), alert], prune), 'monitor "failing" still keeps 1 dead')
      assert.include(yield* refusal([network(), failing], prune), 'sink "out" still has alerts to resolve')
    }),
  )
})

describe("the seeds that the server follows", () => {
  it.live("win again only when their files change, and bring back a pruned file that is restored", () =>
    Effect.gen(function* () {
      const { apply, seeds, resources } = yield* start()
      yield* seeds.apply([...base, monitor("removed"), monitor("kept")])
      yield* seeds.apply([...base, monitor("kept")])
      const { warnings } = yield* apply([network(), sink("out"), monitor("m", { title: "Edited" })], { prune: true })
      assert.include(warnings.at(-1), "when their files change: monitors/m.json, monitors/kept.json")
      assert.strictEqual(yield* seeds.apply([...base, monitor("removed"), monitor("kept")]), 1)
      assert.deepStrictEqual(
        (yield* resources.monitors).map(({ id, title }) => [id, title]),
        [
          ["m", "Edited"],
          ["removed", undefined],
        ],
      )
    }),
  )
})

describe("the seed file of a resource", () => {
  it.live("follows renames and deletions, in other processes and after a restart", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const options = { plugins: [scriptedSource(new ScriptedFeed())], resources: { sinks: [recorder("host").sink] } }
      const [one, other] = [yield* startProcess(path, options), yield* startProcess(path, options)]
      const both = (name: string): SeedFile => ({
        kind: "monitor",
        path: `monitors/${name}.json`,
        text: `[${monitor("a").text}, ${monitor("b").text}]`,
      })
      const seeds = Context.get(one.runtime, Seeds)
      yield* one.resources.applySeeds([network(), sink("out")])
      yield* seeds.apply([both("old")])
      yield* seeds.apply([both("new")])
      yield* one.resources.deleteMonitor("b")
      yield* one.resources.putMonitor(JSON.parse(monitor("b").text))
      yield* other.resources.exportSeeds
      for (const { resources } of [one, other, yield* startProcess(path, options)]) {
        const { seedFileOf } = resources
        assert.deepStrictEqual(
          [
            seedFileOf("sink", "out"),
            seedFileOf("monitor", "a"),
            seedFileOf("monitor", "b"),
            seedFileOf("sink", "host"),
          ],
          ["sinks/out.json", "monitors/new.json", null, null],
        )
      }
    }),
  )
})
