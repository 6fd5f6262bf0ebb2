import { join } from "node:path"
import { assert } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { Actions, faults } from "../../../../core/index.ts"
import type { postgresServer } from "../../../support/postgres-server.ts"
import { launchNode, temporaryFolder } from "../../../support/process.ts"
import { waitFor } from "../../../support/wait.ts"
import { Ordered, programOf, type Task } from "./program.ts"

interface Variant extends Required<Omit<Task, "database">> {
  readonly on: "SQLite" | "PostgreSQL"
  readonly processes: number
}

const ORDERS = ["a", "b", "bad", "c", "d"]

/** Restarts a program that one order crashes, and checks that only its delivery is parked, until the bug is mended. */
export const surviveBadOrder = Effect.fnUntraced(function* (
  postgres: ReturnType<typeof postgresServer>,
  { on, processes, writes, end }: Variant,
) {
  const cwd = yield* temporaryFolder
  const mended: Task = { database: on === "SQLite" ? join(cwd, "orders.db") : yield* postgres.database, writes }
  // This process emits and watches, and leaves the runs to the others.
  const runtime = yield* Layer.build(programOf(mended, 0))
  const actions = Context.get(runtime, Actions)
  for (const order of ORDERS) yield* actions.emit(Ordered, order)
  const bad = (yield* actions.list({ action: "book" })).deliveries[ORDERS.indexOf("bad")]!.id

  const launch = (task: Task) =>
    launchNode([join(import.meta.dirname, "program.ts"), JSON.stringify(task)], { cwd, env: {} })
  /** The runs that each crash has cut off, besides that of the bad order. */
  const crashes: Array<ReadonlyArray<string>> = []
  const supervise = Effect.gen(function* () {
    const { ended, output } = yield* launch({ ...mended, end })
    yield* ended
    assert.include(output.stdout, "begins book bad", output.stderr)
    const begun = output.stdout.match(/(?<=^begins ).*/gm)!
    crashes.push(begun.filter((id) => id !== "book bad" && !output.stdout.includes(`ends ${id}\n`)))
    assert.isBelow(crashes.length, 8, "the program keeps crashing")
  }).pipe(Effect.scoped, Effect.forever)
  const { deliveries } = yield* Effect.raceFirst(
    Effect.andThen(Effect.replicateEffect(supervise, processes, { concurrency: "unbounded" }), Effect.never),
    waitFor("all are settled", actions.list(), (page) =>
      page.deliveries.every(({ state }) => state === "succeeded" || state === "parked"),
    ),
  )
  const parked = deliveries.filter(({ state }) => state === "parked")
  // Such a run may commit before the crash.
  if (end === "a rejection after the run" && parked.length === 0) return
  assert.deepStrictEqual(
    parked.map(({ id, code, attempts }) => [id, code, attempts]),
    [[bad, "crashed", 0]],
  )
  // On a busy machine, the time for running alone may be up before the bad order's turn, which costs one more crash.
  assert.isAtLeast(crashes.slice(1).filter((others) => others.length === 0).length, 3)
  yield* waitFor("the fault is raised", Effect.provide(faults, runtime), (all) =>
    all.some(({ cause }) => cause === "action_parked"),
  )

  yield* actions.retry(bad)
  yield* Layer.build(programOf(mended, 16))
  yield* waitFor("all have succeeded", actions.count({ state: "succeeded" }), (count) => count === 2 * ORDERS.length)
})
