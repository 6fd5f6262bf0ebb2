import { assert } from "@effect/vitest"
import { Effect, Latch } from "effect"
import { Action } from "../../../../core/actions/define/action.ts"
import { HOUR_MS } from "../../../support/constants.ts"
import { waitUntil } from "../../../support/wait.ts"
import { Account, start } from "../program.ts"
import { AT_ONCE, Deposited, Noted, type Test, Transfers, writeMatch } from "./fixtures.ts"

const together = { concurrency: "unbounded", discard: true } as const

/** The part of the contract about how runs share slots and keys. */
export const sharing = (test: Test): void => {
  test("an action that hangs leaves a slot for another action", (databases) =>
    Effect.gen(function* () {
      let hanging = 0
      const run = () =>
        Effect.andThen(
          Effect.sync(() => hanging++),
          Effect.never,
        )
      const hangs = Action.make({ name: "hangs", on: Noted, timeoutMs: HOUR_MS, run })
      const other = Action.make({ name: "other", on: Deposited, run: () => Effect.void })
      const { actions, until } = yield* start(databases, [hangs, other], { settings: { drainTimeoutMs: 0 } })
      yield* Effect.replicateEffect(actions.emit(Noted, { text: "a" }), 64, together)
      yield* waitUntil("it has all slots but one", () => hanging >= 15)
      yield* actions.emit(Deposited, { id: "a", amount: 1n })
      yield* until("succeeded", "other")
      assert.strictEqual(hanging, 15)
    }))

  test("deliveries with one key run one at a time in all actions and processes, and do not hold up other keys", (databases) =>
    Effect.gen(function* () {
      const goOn = yield* Latch.make()
      const runs: Array<string> = []
      const add = (name: string) =>
        Action.async({
          name,
          on: [Noted, Transfers],
          timeoutMs: HOUR_MS,
          oneAtATime: (event) => (event.type === "noted" ? event.payload.text : event.payload.value),
          run: async ({ event, em }) => {
            const id = event.type === "noted" ? event.payload.text : event.payload.value
            runs.push(id)
            const account = (await em.findOne(Account, id)) ?? em.create(Account, { id, balance: "0" })
            if (id === "busy") await Effect.runPromise(goOn.await)
            account.balance = `${Number(account.balance) + 1}`
          },
        })
      const options = { settings: { concurrency: 3 } }
      const started = yield* start(databases, [add("one"), add("two")], options)
      const { actions, until, sql } = yield* start(databases, [add("one"), add("two")], options)
      yield* writeMatch(started, ["one", "two"], { id: "m", value: "busy" })
      for (const process of [actions, started.actions]) {
        yield* Effect.replicateEffect(process.emit(Noted, { text: "busy" }), 3, together)
      }
      yield* actions.emit(Noted, { text: "free" })
      for (const name of ["one", "two"]) yield* until("succeeded", name)
      assert.sameMembers(runs, ["busy", "free", "free"])
      yield* goOn.open
      for (const name of ["one", "two"]) yield* until("succeeded", name, 8)
      assert.deepStrictEqual(yield* sql("select balance from accounts order by id"), [
        { balance: "14" },
        { balance: "2" },
      ])
      assert.lengthOf(runs, 16, "no run conflicted")
    }))

  test("runs that commit together keep their own values and defaults, and a duplicate fails alone", (databases) =>
    Effect.gen(function* () {
      const threeHaveRun = yield* Latch.make()
      let runs = 0
      const opens = Action.async({
        name: "opens",
        on: Noted,
        retry: { maxAttempts: 1 },
        run: async ({ event: { payload }, em }) => {
          if ((await em.count(Account, payload.text)) > 0) throw new Error("it exists")
          em.create(Account, { id: payload.text, balance: "0", ...(payload.text === "b" && { tenant: "t" }) })
          await Effect.runPromise(++runs % 3 === 0 ? Effect.asVoid(threeHaveRun.release) : threeHaveRun.await)
        },
      })
      const { actions, until, sql } = yield* start(databases, [opens])
      for (const text of ["a", "b", "c"]) yield* actions.emit(Noted, { text })
      yield* until("succeeded", "opens", 3)
      for (const text of ["d", "d", "e"]) yield* actions.emit(Noted, { text })
      yield* until("succeeded", "opens", 5)
      assert.strictEqual((yield* until("failed", "opens")).reason, "it exists")
      const accounts = yield* sql("select id || coalesce(tenant, '') as id, version from accounts order by id")
      assert.strictEqual(accounts.map(({ id, version }) => id + version).join(), "a1,bt1,c1,d1,e1")
      assert.lengthOf(yield* sql("select * from blockwatcher_handled_deliveries"), 5)
    }))

  test("a key function that throws fails the run, and a release without keys runs the deliveries that awaited one", (databases) =>
    Effect.gen(function* () {
      const definition = { name: "keyed", on: Noted, retry: AT_ONCE, timeoutMs: HOUR_MS }
      yield* Effect.scoped(
        Effect.gen(function* () {
          const keyed = Action.make({
            ...definition,
            oneAtATime: ({ payload }) => BigInt(payload.text),
            run: () => Effect.never,
          })
          const { actions, until } = yield* start(databases, [keyed], { settings: { drainTimeoutMs: 0 } })
          for (const text of ["1", "1", "x"]) yield* actions.emit(Noted, { text })
          assert.include((yield* until("failed", "keyed")).reason, "Cannot convert x to a BigInt")
        }),
      )
      const { until, sql } = yield* start(databases, [Action.make({ ...definition, run: () => Effect.void })])
      // A stop that runs out of time leaves its delivery running.
      yield* sql("update blockwatcher_action_deliveries set lease_until = 1 where state = 'running'")
      yield* until("succeeded", "keyed", 2)
    }))
}
