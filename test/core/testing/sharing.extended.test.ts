import { join } from "node:path"
import { it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { beforeEach, describe, expect, vi } from "vitest"
import { Action, Blockwatcher, EventStore, EventType, layerSqlite } from "blockwatcher"
import { evmEvent } from "blockwatcher/plugins/evm-rpc"
import { type StartedTest, startTest } from "blockwatcher/testing"
import { launchNode, temporaryFolder } from "../../support/process.ts"
import { newDatabase } from "../../support/shared-postgres.ts"
import { openOrm, paying, Withdrawal } from "./payouts.ts"
import { ALICE, programWith, TRANSFERS } from "./support.ts"

const PATIENCE = { timeout: 60_000 }
const broken = paying(() => Promise.reject(new Error("it is broken")))

const Noticed = EventType.make({ name: "noticed", version: 1, schema: Schema.Null })

/** Emits through the runtime, instead of through its own `emit`. */
const emittingOutside = (app: () => StartedTest) =>
  paying(async () => void (await app().actions.emit(Noticed, null, { key: "once" })))

let warnings: string
beforeEach(() => {
  warnings = ""
  const spy = vi.spyOn(process, "emitWarning").mockImplementation((text) => void (warnings += `${text}\n`))
  return () => spy.mockRestore()
})

describe.each(["SQLite", "PostgreSQL"])("on %s,", (kind) => {
  const open = Effect.gen(function* () {
    const place = kind === "SQLite" ? join(yield* temporaryFolder, "own.db") : yield* newDatabase
    const orm = yield* Effect.acquireRelease(
      Effect.promise(() => openOrm(place)),
      (opened) => Effect.promise(() => opened.close()),
    )
    const eventStore = EventStore.layer(orm)
    const execute = (sql: string) => orm.em.getConnection().execute(sql)
    const storage = layerSqlite({ path: join(yield* temporaryFolder, "runtime.db") })
    return {
      place,
      execute,
      states: async () =>
        (await execute("select state from blockwatcher_action_deliveries order by pk")).map(({ state }) => state),
      test: (...actions: Array<Action>) => startTest({ ...programWith(), eventStore, actions }, { database: orm }),
      program: (action = paying(), actionConcurrency = 0) =>
        Blockwatcher.start({ storage, eventStore, actions: [action], settings: { actionConcurrency } }),
    }
  })
  const check = (title: string, run: (database: Effect.Success<typeof open>) => Promise<void>) =>
    it.live(title, () => Effect.flatMap(open, (database) => Effect.promise(() => run(database))))

  check("a program's withdrawals stay, and the refusal's statement clears them", async (database) => {
    await (await database.test(paying())).stop()
    {
      await using program = await database.program()
      await expect(database.test(paying())).rejects.toThrow("a program is running")
      for (const key of "abc") await program.emit(Withdrawal, null, { key })
    }
    const refusal = await database.test(paying()).then((app) => app.stop(), String)
    expect(refusal).toContain("3 unfinished deliveries")
    expect(await database.states()).toEqual(["waiting", "waiting", "waiting"])
    expect(refusal).toContain("delete from blockwatcher_known_actions")
    await database.execute(/update .*/.exec(refusal!)![0])
    await (await database.test(paying())).stop()
  })

  check("a test neither sees nor changes a program's records, and leaves nothing of its own", async (database) => {
    const { execute, test, states } = database
    {
      await using program = await database.program(paying(undefined, "of-program"), 1)
      await program.emit(Withdrawal, null)
      await expect.poll(states, PATIENCE).toEqual(["succeeded"])
    }
    await execute("update blockwatcher_events set created_at = 1")
    await execute("update blockwatcher_action_deliveries set created_at = 1, settled_at = 1")
    await execute("insert into blockwatcher_runs values ('lost:deposits', 0)")
    await execute(
      "insert into blockwatcher_applied_matches (action, match_id, delivery_pk, life) values ('deposits', 'a', 1, 1)",
    )
    const tables = ["known_actions", "applied_matches", "runs where subject like '%:%'"]
    const records = () => Promise.all(tables.map((table) => execute(`select * from blockwatcher_${table}`)))
    const before = await records()
    const on = evmEvent({ ...TRANSFERS, id: "deposits", args: { to: ALICE }, include: ["payment"] })
    for (const failing of [broken, paying(() => Promise.reject(new Error("it is broken")), "renamed")]) {
      const apply = vi.fn(async () => {})
      await using app = await test(
        failing,
        Action.whileStanding({ on, confirmations: 0, apply, revert: async () => {} }),
      )
      await app.chain.emit(on, { args: { value: 5n }, transaction: { hash: `0x${"12".repeat(32)}` } })
      expect(apply).toHaveBeenCalledOnce()
      expect((await app.faults()).filter(({ cause }) => cause.startsWith("action_"))).toEqual([])
      await app.emit(Withdrawal, null)
      await expect(app.settled()).rejects.toThrow("it is broken")
    }
    expect(await records()).toEqual(before)
    expect(await states()).toEqual(["succeeded", "cancelled", "cancelled"])
  })

  it.live("a test waits for that of another process, until that is killed", () =>
    Effect.gen(function* () {
      const { place, test, states } = yield* open
      const starting = yield* Effect.scoped(
        Effect.gen(function* () {
          const args = ["--conditions=blockwatcher-source", join(import.meta.dirname, "payouts.ts"), place]
          const { output } = yield* launchNode(args, { cwd: yield* temporaryFolder, env: {} })
          yield* Effect.promise(() => expect.poll(() => output.stdout + output.stderr, PATIENCE).toContain("paying"))
          const started = test(broken)
          const waiting = vi.waitUntil(() => warnings.includes("waits for another"), PATIENCE)
          yield* Effect.promise(() => Promise.race([started, waiting]))
          expect(yield* Effect.promise(states)).not.toContain("cancelled")
          return started
        }),
      )
      yield* Effect.promise(async () => {
        await using app = await starting
        await app.emit(Withdrawal, null)
        await expect(app.settled()).rejects.toThrow("it is broken")
        expect(await states()).toEqual(["cancelled", "failed"])
      })
    }),
  )

  check(
    "tests of one process take turns, and an app that is left open hears what it has lost",
    async ({ test, states }) => {
      const order: Array<string> = []
      const run = async () => {
        await using app = await test(paying())
        order.push("start")
        await app.chain.mine()
        order.push("end")
      }
      await Promise.all([run(), run()])
      expect(order).toEqual(["start", "end", "start", "end"])
      await using first = await test(broken)
      await first.emit(Withdrawal, null)
      await expect.poll(states, PATIENCE).toEqual(["failed"])
      await using second = await test(broken)
      expect(warnings).toContain("has not stopped")
      await expect(first.settled()).rejects.toThrow("has cancelled a delivery to action pay")

      // No app grows idle on this clock, so the third starts only if it does not wait again.
      using _ = vi.spyOn(performance, "now").mockReturnValue(performance.now())
      await second.emit(Withdrawal, null)
      await expect.poll(states, PATIENCE).toEqual(["cancelled", "failed"])
      await expect(second.settled()).rejects.toThrow("it is broken")
      await using third = await test(paying())
      for (const app of [first, second, third]) await app.settled()
    },
  )

  check("a warning says how to clear a killed test's records where a program has run", async (database) => {
    const { execute, program, test } = database
    await (await program()).stop()
    await execute(
      "insert into blockwatcher_applied_matches (action, match_id, delivery_pk, life) values ('pay', 'payment:a', 1, 1)",
    )
    await (await test(paying())).stop()
    expect(warnings).toContain("killed test")
    await execute(/delete from \w+/.exec(warnings)![0])
    await using _ = await test(paying())
    expect(await execute("select * from blockwatcher_applied_matches")).toEqual([])
  })

  check("a write outside the transaction fails one step", async ({ test }) => {
    await using app: StartedTest = await test(emittingOutside(() => app))
    await app.emit(Withdrawal, null)
    await expect(app.settled()).rejects.toThrow(
      /action pay has the fault action_writes_outside.*Use the action's `emit`/,
    )
    await app.chain.mine()
  })

  check("a write outside the transaction that no step follows fails the stop", async ({ test }) => {
    const app: StartedTest = await test(emittingOutside(() => app))
    await app.emit(Withdrawal, null)
    await expect.poll(() => app.actions.count({ state: "succeeded" }), PATIENCE).toBe(1)
    await expect(app.stop()).rejects.toThrow("action pay has the fault action_writes_outside")
  })
})
