import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { anvil } from "../../../support/anvil.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"
import { newPath, onNewPostgres, onSqlite, sql } from "../../storage/backup/databases.ts"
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

describe("an event on which the predicate fails, for an action", () => {
  const WAIT = 3

  /** Leaves a dead letter for a payment in the newest block, from a run in which only the action waited. */
  const setUp = Effect.gen(function* () {
    const [node, path] = [yield* anvil(), yield* newPath]
    const credit = new Recipient(node)
    const startWith = (network: number, own: number, predicate = "100 / (value - 1) > 0") =>
      start(node, onSqlite(path), {
        sinks: [],
        actions: [credit.action("credit", own)],
        network: { confirmations: network },
        predicate,
      })
    const { letters, stop } = yield* startWith(0, WAIT)
    yield* Effect.andThen(mine(node, WAIT), pay(node, 1))
    const page = letters.list({ network: "net", first: 1, after: null })
    yield* Effect.andThen(
      waitFor("there is a dead letter", page, ({ items }) => items.length > 0),
      stop,
    )
    /** Starts a run in which only the network waits. */
    const restart = (network: number, predicate?: string) =>
      Effect.tap(startWith(network, 0, predicate), ({ resources }) =>
        waitFor("the network runs", resources.networks, ([net]) => net?.state === "RUNNING"),
      )
    const expectWait = Effect.fnUntraced(function* ({ unconfirmed }: Effect.Success<ReturnType<typeof restart>>) {
      yield* waitFor("the match waits", unconfirmed, ([first]) => first?.count === 1)
      yield* Effect.andThen(mine(node, WAIT), credit.has("+1"))
      assert.deepStrictEqual(credit.depths, [WAIT])
    })
    return { path, credit, restart, expectWait }
  })

  it.live.each(["unjudged", "judged"])("keeps a wait that has moved to the network, if it is replayed %s", (how) =>
    Effect.gen(function* () {
      const { restart, expectWait } = yield* setUp
      const run = yield* restart(WAIT, how === "judged" ? "value > 0" : undefined)
      yield* run.letters.replayAll({ network: "net" }, 10, null, { sendUnjudged: how === "unjudged" })
      yield* expectWait(run)
    }),
  )

  it.live("keeps that wait also in a backlog, as a process without actions leaves it", () =>
    Effect.gen(function* () {
      const { path, restart, expectWait } = yield* setUp
      sql(
        path,
        `UPDATE deliveries SET state = 'pending', reason = NULL, settled_at = NULL, died = NULL, dead_monitor = NULL,
          dead_kind = NULL, cause = NULL`,
      )
      yield* Effect.flatMap(restart(WAIT), expectWait)
    }),
  )

  it.live("is replayed at once if nothing has a wait, even while the network is paused", () =>
    Effect.gen(function* () {
      const { credit, restart } = yield* setUp
      const { resources, letters, unconfirmed } = yield* restart(0)
      yield* resources.pauseNetwork("net")
      yield* waitFor("the network is paused", resources.networks, ([net]) => net?.state === "PAUSED")
      yield* letters.replayAll({ network: "net" }, 10, null, { sendUnjudged: true })
      assert.isEmpty(yield* unconfirmed)
      yield* credit.has("+1")
    }),
  )
})
