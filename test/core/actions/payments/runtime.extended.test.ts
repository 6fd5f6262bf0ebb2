import { assert, it } from "@effect/vitest"
import { MikroORM } from "@mikro-orm/sqlite"
import { Context, Effect, Layer, Schema } from "effect"
import { Action, Actions, EventStore, Match } from "../../../../core/index.ts"
import { databaseFile, type Runtime, startRuntime } from "../../../support/runtime.ts"
import { allTransfers, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed } from "../../../support/scripted-source.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { payingSource } from "./source.ts"

const networks = [{ id: "test", module: "scripted", config: {} }]

const handled = (runtime: Runtime, count: number) =>
  waitFor("all are handled", Context.get(runtime, Actions).count({ state: "succeeded" }), (all) => all === count)

it.live("one process calls apply and revert only once for the overlapping matches of a backlog", () =>
  Effect.gen(function* () {
    const [feed, ids, calls] = [new ScriptedFeed(), ["a", "b", "c"], { applied: 0, reverted: 0 }]
    feed.append([], ...Array.from({ length: 40 }, () => [transfer(1)]))
    const credit = Action.whileStanding({
      name: "credit",
      on: ids.map((id) => Match.of(id, Schema.Unknown)),
      apply: () => void calls.applied++,
      revert: () => void calls.reverted++,
    })
    const resources = { networks, monitors: ids.map((id) => allTransfers(["actions"], { id })) }
    const runtime = yield* startRuntime({ plugins: [payingSource(feed, "block.hash")], actions: [credit], resources })
    yield* handled(runtime, 120)
    feed.fork(31, "other", ...Array.from({ length: 11 }, () => []))
    yield* handled(runtime, 150)
    assert.deepStrictEqual(calls, { applied: 40, reverted: 10 })
  }),
)

it.live("an action that is renamed with its monitor keeps a payment that is mined again before its revert", () =>
  Effect.gen(function* () {
    const [feed, path, calls] = [new ScriptedFeed(), yield* databaseFile, [] as Array<string>]
    let canRevert = false
    const start = (id: string) => {
      const credit = Action.whileStanding({
        on: Match.of(id, Schema.Unknown),
        retry: { initialBackoffMs: 10, maxBackoffMs: 10 },
        apply: ({ event }) => void calls.push(`+${event.monitor}`),
        revert: ({ event }) => (canRevert ? void calls.push(`-${event.monitor}`) : Effect.fail("not yet")),
      })
      const resources = { networks, monitors: [allTransfers(["actions"], { id })] }
      return startRuntime({ path, plugins: [payingSource(feed, "name")], actions: [credit], resources, prune: true })
    }
    feed.append([], [transfer(1)])
    yield* Effect.scoped(Effect.flatMap(start("old"), (runtime) => handled(runtime, 1)))
    const actions = Context.get(yield* start("new"), Actions)
    const untilIdle = (least: number) =>
      waitFor(
        "all are handled",
        actions.list({}),
        ({ deliveries }) => deliveries.length >= least && deliveries.every(({ state }) => state === "succeeded"),
      )
    feed.fork(1, "again", [], [transfer(1)])
    yield* waitFor("it is mined again", actions.count({ action: "new", state: "succeeded" }), (count) => count > 0)
    const { deliveries } = yield* untilIdle(3)
    assert.deepStrictEqual(calls, ["+old"])
    canRevert = true
    feed.fork(1, "gone", [], [], [])
    yield* untilIdle(deliveries.length + 1)
    assert.deepStrictEqual(calls, ["+old", "-old"])
  }),
)

it.live("a lost database's match keeps no orphan applied, although its network runs again", () =>
  Effect.gen(function* () {
    const [feed, dbName, calls] = [new ScriptedFeed(), yield* databaseFile, [] as Array<string>]
    const orm = yield* wait(() => MikroORM.init({ dbName, entities: [], discovery: { warnWhenNoEntities: false } }))
    yield* Effect.addFinalizer(() => wait(() => orm.close()))
    const credit = Action.whileStanding({
      on: Match.of("all", Schema.Unknown),
      apply: () => void calls.push("+"),
      revert: () => void calls.push("-"),
    })
    const start = (network: string) =>
      startRuntime({
        eventStore: Layer.orDie(EventStore.layer(orm)),
        plugins: [payingSource(feed, "name")],
        actions: [credit],
        resources: {
          networks: [...networks, { ...networks[0]!, id: "second" }],
          monitors: [allTransfers(["actions"], { network })],
        },
      })
    feed.append([], [transfer(1)])
    yield* Effect.scoped(Effect.flatMap(start("second"), (runtime) => handled(runtime, 1)))
    const runtime = yield* start("test")
    yield* handled(runtime, 1)
    feed.fork(1, "gone", [], [])
    yield* handled(runtime, 2)
    assert.deepStrictEqual(calls, ["+", "-"])
  }),
)
