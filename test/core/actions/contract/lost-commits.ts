import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { Action } from "../../../../core/actions/define/action.ts"
import { waitUntil } from "../../../support/wait.ts"
import { watch } from "../../../support/watched-orm.ts"
import { Credit, start } from "../program.ts"
import { Noted, type Test, Transfers, writeMatch } from "./fixtures.ts"

const HANDLED = "blockwatcher_handled_deliveries"

const connectionLost = () => Object.assign(new Error("read ECONNRESET"), { code: "ECONNRESET" })

/** What follows a commit that loses its connection, if the program has a database of its own. */
export const lostCommits = (test: Test): void => {
  for (const isLate of [false, true]) {
    test(`a commit without an answer that shows ${isLate ? "only during the rerun" : "at once"} credits once`, (databases) =>
      Effect.gen(function* () {
        let runs = 0
        const credit = Action.make({
          name: "credit",
          on: Transfers,
          run: ({ em }): Effect.Effect<unknown> => {
            em.create(Credit, { id: `${++runs}`, amount: "1" })
            return sql(`update ${HANDLED} set delivery = replace(delivery, 'hidden ', '')`)
          },
        })
        const started = yield* start(databases, [credit])
        const { orm, sql, until } = started
        let firstCommit: object | null = null
        watch(orm, {
          statement: (text, on) => void (text.includes(`insert into ${HANDLED}`) && (firstCommit ??= on)),
          committed: async (on) => {
            if (on !== firstCommit) return
            // A server may finish a commit after its client has given up and looked for the record.
            if (isLate) await Effect.runPromise(sql(`update ${HANDLED} set delivery = 'hidden ' || delivery`))
            throw connectionLost()
          },
        })
        yield* writeMatch(started, ["credit"], { id: "m" })
        const { attempts } = yield* until("succeeded", "credit")
        assert.deepStrictEqual(yield* sql("select id from credits"), [{ id: "1" }])
        assert.deepStrictEqual({ runs, attempts }, { runs: isLate ? 2 : 1, attempts: 0 })
      }))
  }

  test("a commit that loses its connection has no rerun if its delivery was cancelled meanwhile", (databases) =>
    Effect.gen(function* () {
      const counts = { runs: 0, extensions: 0 }
      // The stop waits for any rerun.
      yield* Effect.scoped(
        Effect.gen(function* () {
          const run = (): Effect.Effect<unknown> => {
            counts.runs++
            return sql(
              "update blockwatcher_action_deliveries set state = 'cancelled', holder = null, lease_until = null",
            )
          }
          const { actions, orm, sql } = yield* start(databases, [Action.make({ name: "pays", on: Noted, run })])
          watch(orm, {
            statement: (text) => {
              if (text.includes("set lease_until")) counts.extensions++
              if (text.includes("number from blockwatcher_runs") && counts.extensions === 0) throw connectionLost()
            },
          })
          yield* actions.emit(Noted, { text: "" })
          yield* waitUntil("it tries to extend its lease", () => counts.extensions > 0)
        }),
      )
      assert.deepStrictEqual(counts, { runs: 1, extensions: 1 })
    }))
}
