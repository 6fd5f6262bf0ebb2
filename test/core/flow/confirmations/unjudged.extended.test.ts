import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { anvil } from "../../../support/anvil.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"
import { newPath, onNewPostgres, onSqlite } from "../../storage/backup/databases.ts"
import { deposits, fork, mine, pay, Recipient, start } from "./recipients.ts"

describeEachDatabase("an event on which the predicate fails, for a sink with confirmations, on %s", (name) => {
  /** Starts a monitor whose predicate fails on payments of 1 wei, and makes such a payment. */
  const setUp = Effect.gen(function* () {
    const node = yield* anvil()
    const [seen, ledger] = [new Recipient(node), new Recipient(node)]
    const database = yield* name === "SQLite" ? Effect.map(newPath, onSqlite) : onNewPostgres
    const { resources, letters } = yield* start(node, database, {
      sinks: [seen.sink("seen"), ledger.sink("ledger", 3)],
    })
    const judgeBy = (predicate: string) => resources.putMonitor({ ...deposits, predicate, sinks: ["seen", "ledger"] })
    const sinksOfLetters = Effect.map(letters.list({ network: "net", first: 10, after: null }), ({ items }) =>
      items.map(({ node: letter }) => letter.sink),
    )
    const untilLetterOf = (sink: string) =>
      waitFor(`${sink} has a dead letter`, sinksOfLetters, (sinks) => sinks.includes(sink))
    yield* judgeBy("100 / (value - 1) > 0")
    // The edit is in effect once a later block has been read.
    yield* pay(node, 9)
    yield* seen.has("+9")
    yield* mine(node, 3)
    yield* ledger.has("+9")
    yield* pay(node, 1)
    assert.deepStrictEqual(yield* untilLetterOf("seen"), ["seen"])
    const replay = (sendUnjudged: boolean) => letters.replayAll({ network: "net" }, 10, null, { sendUnjudged })
    return { node, seen, ledger, judgeBy, untilLetterOf, replay, sinksOfLetters }
  })

  it.live("is no dead letter before its block is confirmed, so a shallow fork sends no retraction", () =>
    Effect.gen(function* () {
      const { node, ledger, untilLetterOf, replay } = yield* setUp
      yield* Effect.all([fork(node, 1), pay(node, 1), pay(node, 2), mine(node, 3)])
      yield* untilLetterOf("ledger")
      yield* ledger.has("+9", "+2")
      yield* replay(true)
      yield* ledger.has("+9", "+2", "+1")
    }),
  )

  it.live("waits as a match once a replay for another sink has judged it", () =>
    Effect.gen(function* () {
      const { node, seen, ledger, judgeBy, replay, sinksOfLetters } = yield* setUp
      yield* judgeBy("value > 0")
      yield* replay(false)
      yield* seen.has("+9", "+1")
      yield* mine(node, 3)
      yield* ledger.has("+9", "+1")
      assert.deepStrictEqual(ledger.depths, [3, 3])
      assert.isEmpty(yield* sinksOfLetters)
    }),
  )
})
