import { describe, expect, it } from "@effect/vitest"
import { defineEntity, p } from "@mikro-orm/core"
import { Context, Effect, Layer, Logger, Schema } from "effect"
import { Action, Actions, Blockwatcher, EventStore, faults, layerSqlite, Match } from "../../../core/index.ts"
import { allTransfers, transfer } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { waitUntil } from "../../support/wait.ts"
import { databaseFiles } from "../storage/sqlite/files.ts"
import { Credit, entities, prepare } from "./program.ts"

const file = databaseFiles()
const memory = () => layerSqlite({ path: ":memory:" })

const build = Effect.fnUntraced(function* <A, E>(layer: Layer.Layer<A, E>) {
  const lines: Array<string> = []
  const logger = Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])
  return { context: yield* Effect.provide(Layer.build(layer), logger), log: () => lines.join("\n") }
})

const start = Effect.fnUntraced(function* (
  path: string,
  feed: ScriptedFeed,
  ...actions: Array<Action<unknown, never>>
) {
  const { context, log } = yield* build(
    Blockwatcher.layer({
      storage: layerSqlite({ path }),
      plugins: [scriptedSource(feed)],
      resources: {
        networks: [{ id: "test", module: "scripted", config: {} }],
        monitors: [allTransfers(["actions"])],
      },
      actions,
      eventStore: EventStore.layerRuntime({ entities, prepare }),
      settings: { unknownActionTimeoutMs: 1 },
    }),
  )
  const { orm } = Context.get(context, EventStore)
  const fault = (cause: string) =>
    Effect.map(Effect.provide(faults, context), (all) => all.find((one) => one.cause === cause))
  return {
    log,
    fault,
    actions: Context.get(context, Actions),
    sql: (text: string) => Effect.promise(() => orm.em.getConnection().execute(text)),
    untilFault: (cause: string) => Effect.andThen(waitUntil(cause, Effect.map(fault(cause), Boolean)), fault(cause)),
    untilCredits: (count: number) =>
      waitUntil(
        `${count} credits`,
        Effect.promise(async () => (await orm.em.fork().count(Credit)) === count),
      ),
  }
})

const credit = (name: string, { isBroken = (): boolean => false, delayMs = 20 } = {}) =>
  Action.whileStanding({
    name,
    on: Match.of("all", Schema.Struct({})),
    retry: { initialBackoffMs: delayMs, maxBackoffMs: delayMs },
    apply: async ({ em, event }) => {
      if (isBroken()) throw new Error("no ledger")
      em.create(Credit, { id: event.matchId, amount: "1" })
    },
    revert: async ({ em, event }) => {
      if (isBroken()) throw new Error("no ledger")
      em.remove(await em.findOneOrFail(Credit, event.matchId))
    },
  })

describe("a mistake in a program is reported:", () => {
  it.live("an action that has gone back to an earlier name, until it lists the other one", () =>
    Effect.gen(function* () {
      const [path, feed] = [file("renamed.db"), new ScriptedFeed()]
      // The start of a name that has never run would be refused.
      yield* Effect.scoped(start(path, feed, credit("new")))
      yield* Effect.gen(function* () {
        const first = yield* start(path, feed, credit("old"))
        feed.append([], [transfer(1)])
        yield* first.untilCredits(1)
      }).pipe(Effect.scoped)
      yield* Effect.gen(function* () {
        const renamed = yield* start(path, feed, credit("new"))
        expect(renamed.log()).toMatch(/action old: .*nothing would revert.*formerly/)
        expect(yield* renamed.untilFault("action_missing")).toMatchObject({ resource: "old" })
        feed.append([transfer(2)])
        yield* renamed.untilCredits(2)
        feed.fork(1, "x", [], [], [])
        const failed = renamed.actions.count({ action: "old", state: "failed" })
        yield* waitUntil("its retraction has failed", Effect.orDie(Effect.map(failed, (count) => count > 0)))
        expect(yield* renamed.fault("action_failed")).toBeUndefined()
      }).pipe(Effect.scoped)
      const repaired = yield* start(path, feed, { ...credit("new"), formerly: ["old"] })
      expect(repaired.log()).not.toContain("nothing would revert")
      expect(yield* repaired.fault("action_missing")).toBeUndefined()
      yield* repaired.actions.retryAll({ states: ["failed"] })
      yield* repaired.untilCredits(0)
    }),
  )

  it.live("a revert that keeps failing, until it succeeds", () =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      let isBroken = false
      const program = yield* start(":memory:", feed, credit("credit", { isBroken: () => isBroken }))
      feed.append([], [transfer(1)])
      yield* program.untilCredits(1)
      isBroken = true
      feed.fork(1, "x", [], [])
      const [, id] = /delivery (\S+)/.exec((yield* program.untilFault("action_failing"))!.text)!
      expect((yield* program.actions.get(id!)).reason).toContain("no ledger")
      isBroken = false
      yield* program.untilCredits(0)
      expect(yield* program.fault("action_failing")).toBeUndefined()
    }),
  )

  it.live("an apply that has failed once, and waits long for its retry", () =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      const program = yield* start(":memory:", feed, credit("credit", { isBroken: () => true, delayMs: 600_000 }))
      feed.append([transfer(1)])
      const failed = program.sql("select 1 from blockwatcher_action_deliveries where attempts = 1")
      yield* waitUntil(
        "it has failed",
        Effect.map(failed, (rows) => rows.length > 0),
      )
      expect(program.log()).toMatch(/action credit has failed once.*no ledger/)
      expect(yield* program.fault("action_failing")).toBeUndefined()
      yield* program.sql("update blockwatcher_action_deliveries set created_at = created_at - 120000")
      yield* program.untilFault("action_failing")
    }),
  )

  it("an entity without an event store", async () => {
    const Note = defineEntity({ name: "Note", properties: { id: p.text().primary() } })
    await using service = await Blockwatcher.start({ storage: memory(), plugins: [] })
    await expect(service.orm.em.fork().find(Note, {})).rejects.toThrow(/entity Note .*eventStore/)
    service.orm.discoverEntity(Note)
    await service.orm.schema.update()
    expect(await service.orm.em.fork().find(Note, {})).toEqual([])
  })
})
