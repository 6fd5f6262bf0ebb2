import { existsSync, renameSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { assert } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { Actions, Blockwatcher, layerPostgres } from "../../../../core/index.ts"
import { launchNode, temporaryFolder } from "../../../support/process.ts"
import { allTransfers, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { CUT_WRITERS, type Ledgers } from "./fixture.ts"
import { actionsOf, type Point, storeOf, type Task, WAIT } from "./runner.ts"

/** Checks that balances and events equal the chain after kills, a freeze, a timeout, a lost connection, contention and a fork. */
export const surviveFaults = Effect.fnUntraced(function* (
  { open, postgres }: Ledgers,
  variant: Pick<Task, "library" | "isStore" | "batch"> & Partial<Pick<Task, "isolation">>,
) {
  const { ledger, sql, balances, ...opening } = yield* open(variant.library, 10, variant.isolation)
  const task: Task = { ...opening, ...variant, storageUrl: yield* postgres.database, points: yield* temporaryFolder }
  const feed = new ScriptedFeed()
  // This process reads the chain, and leaves the runs to the others.
  const runtime = Blockwatcher.layer({
    storage: layerPostgres({ url: task.storageUrl }),
    eventStore: storeOf(task, ledger),
    plugins: [scriptedSource(feed)],
    actions: actionsOf(ledger, task),
    settings: { actionConcurrency: 0 },
    resources: {
      networks: [{ id: "test", module: "scripted", config: {} }],
      monitors: [allTransfers(["actions"])],
    },
  })
  const actions = Context.get(yield* Layer.build(runtime), Actions)
  const launch = Effect.tap(
    launchNode([join(import.meta.dirname, "runner.ts"), JSON.stringify(task)], { cwd: task.points, env: {} }),
    (runner) => runner.waitUntil("it has started", () => runner.output.stdout.includes("started")),
  )
  const signalAt = (point: Point, signal: NodeJS.Signals | typeof WAIT) => {
    writeFileSync(join(task.points, "next"), signal)
    renameSync(join(task.points, "next"), join(task.points, point))
  }
  // With `batch`, the first block has further transfers of nothing, so that the kills cut off several in one run.
  const extra = variant.batch === undefined ? 0 : 3
  /** Waits until so many matches and retractions are handled, each with its event. */
  const expectAfter = Effect.fnUntraced(function* (least: number, sum: number) {
    const changes = least + extra
    yield* waitFor("all are handled", actions.count({ state: "succeeded" }), (count) => count >= 2 * changes)
    assert.deepStrictEqual(yield* balances, [sum, sum])
    assert.lengthOf(
      yield* sql(`select id from ${task.isStore ? "public" : "blockwatcher"}.blockwatcher_events`),
      changes,
    )
  })

  feed.append([transfer(1), ...Array.from({ length: extra }, () => transfer(0))])
  for (const [point, balance] of [
    ["after-write", 0],
    ["before-commit", 0],
    ["after-commit", 1],
  ] as const) {
    signalAt(point, "SIGKILL")
    assert.strictEqual(yield* (yield* launch).ended, "SIGKILL")
    assert.strictEqual((yield* balances)[0], balance)
  }
  const runners = [yield* launch, yield* launch]
  yield* expectAfter(1, 1)

  // The frozen process has locked the account that the other one needs.
  signalAt("before-commit", "SIGSTOP")
  feed.append([transfer(10)])
  yield* waitUntil("one is frozen", () => !existsSync(join(task.points, "before-commit")))
  feed.append([transfer(100)])
  yield* waitFor("the other has credited", balances, ([a]) => Number(a) >= 101)
  for (const runner of runners) yield* runner.thaw
  yield* expectAfter(3, 111)

  const depositThatWaits = Effect.fnUntraced(function* (waits: number) {
    signalAt("between-writes", WAIT)
    feed.append([transfer(1_000)])
    const printed = () => runners.flatMap(({ output }) => output.stdout.match(/^waits$/gm) ?? []).length
    yield* waitUntil("a run waits", () => printed() === waits)
  })
  // A run outlasts its timeout, and tries its second write after the next run has committed.
  yield* depositThatWaits(1)
  yield* expectAfter(4, 1_111)
  for (const runner of runners) yield* runner.thaw

  yield* depositThatWaits(2)
  yield* sql(CUT_WRITERS)
  for (const runner of runners) yield* runner.thaw
  yield* expectAfter(5, 2_111)

  feed.append(Array.from({ length: 22 }, () => transfer(1_000)))
  yield* expectAfter(27, 24_111)
  feed.fork(2, "other", [transfer(500)], [], [], [])
  yield* expectAfter(27 + 25 + 1, 511)
  assert.isFalse(runners.some((runner) => runner.hasEnded()))
})
