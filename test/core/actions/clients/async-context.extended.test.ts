/* Libraries that find their transaction through cls-hooked. Its hooks stay for good, so this file needs a process of its own. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Action } from "../../../../core/index.ts"
import { wait } from "../../../support/wait.ts"
import { AT_ONCE, Noted } from "../contract/fixtures.ts"
import { start } from "../program.ts"
import { crediting, storeAt } from "./contract.ts"
import { ledgers } from "./fixture.ts"
import { add } from "./libraries.ts"

const { open } = ledgers()

it.live.each(["Sequelize", "TypeORM"] as const)(
  "a service on %s finds the run's transaction, from a promise or an Effect",
  (library) =>
    Effect.gen(function* () {
      const { ledger, url, balances } = yield* open(library)
      const hasFailed = new Set<string>()
      const credit = async (account: string, event: string) => {
        await add(ledger, null, account, 1)
        if (hasFailed.has(account + event)) return
        hasFailed.add(account + event)
        throw new Error("each first run fails")
      }
      // A conflict must use up no attempt.
      const common = { on: Noted, client: ledger.client, retry: { ...AT_ONCE, maxAttempts: 2 } }
      const { actions, until } = yield* start(storeAt(url), [
        Action.make({ ...common, name: "a", run: ({ event }) => credit("a", event.id) }),
        Action.make({
          ...common,
          name: "b",
          run: ({ event }) =>
            Effect.andThen(
              Effect.yieldNow,
              Effect.tryPromise(() => credit("b", event.id)),
            ),
        }),
      ])
      yield* Effect.replicateEffect(actions.emit(Noted, { text: "" }), 6, { concurrency: "unbounded" })
      for (const name of "ab") yield* until("succeeded", name, 6)
      assert.deepStrictEqual(yield* balances, [6, 6])
    }),
)

it.live("a run does not join the transaction of the request that has woken the runner", () =>
  Effect.gen(function* () {
    const { ledger, url, balances } = yield* open("TypeORM", 10, "read committed")
    const secondRun = Promise.withResolvers<void>()
    const action = crediting(ledger, async (_, run) => {
      if (run === 1) throw new Error("the first run fails")
      secondRun.resolve()
    })
    const { actions, until } = yield* start(storeAt(url), [action])
    const request = Effect.andThen(
      actions.emit(Noted, { text: "a" }),
      wait(() => secondRun.promise),
    )
    yield* wait(() => ledger.transaction(() => request))
    yield* until("succeeded", "credit")
    assert.deepStrictEqual(yield* balances, [1, 0])
  }),
)
