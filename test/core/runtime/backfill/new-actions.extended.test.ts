import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Action, type BackfillOptions, Match } from "../../../../core/index.ts"
import { addressOf, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { receiver } from "../../../support/host-sinks.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"
import { transfers } from "../../history/backtest/support.ts"
import { newPath, onNewPostgres, onSqlite } from "../../storage/backup/databases.ts"
import { makeBackfiller, numbers, paying } from "./support.ts"

const recording = (
  name: string,
  options: { readonly formerly?: Array<string>; readonly confirmations?: number } = {},
) => {
  const got: Array<number> = []
  const action = Action.make({
    name,
    ...options,
    on: Match.of("m", Schema.Struct({ args: Schema.Struct({ value: Schema.String }) })),
    run: ({ event }) => Effect.sync(() => void got.push(Number(event.payload.args.value))),
  })
  return { action, got }
}

/** The action `credit` has got the matches of blocks 31 to 40. `index` is not deployed yet. */
const startOn = Effect.fnUntraced(function* (name: string) {
  const database = name === "SQLite" ? onSqlite(yield* newPath) : yield* onNewPostgres
  const [credit, index] = [recording("credit"), recording("index")]
  const options = { monitor: { sinks: ["actions"] }, sinks: [receiver("live").sink], actions: [credit.action] }
  const backfiller = yield* makeBackfiller(database, options)
  const countBacklog = Effect.suspend(() => backfiller.storage().countBacklog({ network: "net" }))
  const haveRun = waitFor("all have run", countBacklog, ({ actions }) => actions === 0)
  yield* haveRun
  const toActions = (range: BackfillOptions) =>
    Effect.tap(backfiller.backfill({ sinks: ["actions"], ...range }), haveRun)
  return {
    ...backfiller,
    credit,
    index,
    toActions,
    addIndex: backfiller.deploy([credit.action, index.action]),
    refusal: (range: BackfillOptions) => Effect.map(Effect.flip(toActions(range)), String),
    mine: (...blocks: Parameters<typeof backfiller.chain.mine>) =>
      Effect.suspend(() => {
        backfiller.chain.mine(...blocks)
        return Effect.andThen(backfiller.isCurrent, haveRun)
      }),
  }
})

describeEachDatabase("a backfill after an action was added, on %s", (name) => {
  const start = startOn(name)

  it.live("is refused for the blocks that other actions have got, and names those that it can deliver", () =>
    Effect.gen(function* () {
      const { addIndex, refusal, toActions, mine, resources, backfill, credit, index } = yield* start
      yield* addIndex
      yield* mine(2, paying)
      const text = yield* refusal({ from: 31 })
      assert.match(text, /Refused.*sinks\[0\].*action "index" .* blocks 31 to 40.*`Feed.batches`.*actions repair/)
      assert.notMatch(text, /"credit"|backfill only/)
      assert.isEmpty(yield* resources().backfills)

      assert.include(yield* refusal({ from: 21, to: 35 }), "backfill only blocks 21 to 30")
      assert.deepInclude(yield* toActions({ from: 21, to: 30 }), { matches: 10, problems: [], notes: [] })
      assert.sameMembers(index.got, [...numbers(21, 30), 41, 42])
      assert.sameMembers(credit.got, numbers(21, 42))
      for (const range of [{ from: 21, to: 30 }, { from: 41 }])
        assert.deepInclude(yield* toActions(range), { matches: 0, problems: [], notes: [] })
      assert.deepInclude(yield* backfill({ from: 31, sinks: ["live"] }), { matches: 12, problems: [], notes: [] })
    }),
  )

  it.live("is refused for a history that was backfilled before, also by a process that stands by", () =>
    Effect.gen(function* () {
      const { addIndex, toActions, standby } = yield* start
      yield* toActions({ from: 21 })
      yield* addIndex
      const refused = yield* Effect.flip((yield* standby).backfillMonitor("m", { from: 21, sinks: ["actions"] }))
      assert.match(refused.message, /action "index" .* blocks 21 to 40/)
      assert.notInclude(refused.message, "backfill only")
    }),
  )

  it.live("is refused after the deliveries of the other actions are pruned", () =>
    Effect.gen(function* () {
      const { addIndex, refusal, mine, prune, storage } = yield* start
      yield* addIndex
      yield* mine(2, paying)
      const [first] = yield* storage().matchesAt("net", "m", 31)
      const event = Effect.andThen(prune(1000), storage().matchState(first!.id))
      yield* waitFor("the event is pruned", event, (state) => state === null)
      assert.match(yield* refusal({ from: 31 }), /action "index" .* blocks 31 to 40/)
    }),
  )

  it.live("takes no renamed action for new, nor one that waits for confirmations", () =>
    Effect.gen(function* () {
      const { deploy, toActions, refusal, mine } = yield* start
      const book = recording("book", { formerly: ["credit"] }).action
      yield* deploy([book])
      assert.deepInclude(yield* toActions({ from: 31 }), { matches: 0, problems: [], notes: [] })
      yield* deploy([book, recording("slow", { confirmations: 5 }).action, recording("mail").action])
      yield* mine(2, paying)
      assert.match(yield* refusal({ from: 31 }), /: actions "mail", "slow" .* blocks 31 to 40/)
      yield* deploy([book, recording("late", { formerly: ["slow"], confirmations: 5 }).action])
      assert.deepInclude(yield* toActions({ from: 41 }), { matches: 0, problems: [], notes: [] })
    }),
  )

  it.live("names the blocks in which the monitor was disabled", () =>
    Effect.gen(function* () {
      const { addIndex, edit, mine, refusal, toActions, index } = yield* start
      yield* edit({ enabled: false })
      yield* mine(3, paying)
      yield* edit({})
      yield* mine(2, paying)
      yield* addIndex
      assert.include(yield* refusal({ from: 31 }), "backfill only blocks 41 to 43")
      yield* toActions({ from: 41, to: 43 })
      assert.sameMembers(index.got, numbers(41, 43))
    }),
  )

  it.live("runs for skipped blocks, and has a problem if it delivers nothing", () =>
    Effect.gen(function* () {
      const { addIndex, toActions, skip } = yield* start
      yield* skip({ from: 35, to: 35, count: 1, reason: "no node has it", code: "past_unsent" })
      yield* addIndex
      const { state, problems } = yield* toActions({ from: 35 })
      assert.strictEqual(state, "DONE")
      assert.match(problems.join(), /action "index" .* blocks 35 to 40.*`Feed.batches`/)
    }),
  )

  it.live("sends the stored matches that no action has got", () =>
    Effect.gen(function* () {
      const { addIndex, edit, mine, toActions, index } = yield* start
      yield* addIndex
      yield* edit({ sinks: ["live"] })
      yield* mine(2, paying)
      yield* edit({})
      const { problems, notes } = yield* toActions({ from: 31 })
      assert.deepStrictEqual([index.got.toSorted((a, b) => a - b), problems], [[41, 42], []])
      assert.match(notes.join(), /action "index" .* blocks 31 to 40/)
    }),
  )

  const TO_LISTED = { selector: { ...transfers.selector, args: { to: { list: "deposits" } } } }

  it.live.each(["an edit", "a change of a list"])("finds what %s adds to a block that actions have got", (change) =>
    Effect.gen(function* () {
      const { addIndex, edit, mine, toActions, refusal, resources, index } = yield* start
      yield* resources().putList({ id: "deposits", values: [addressOf(3)] })
      yield* edit(TO_LISTED)
      yield* mine(1, [])
      yield* mine(1, [transfer(1, 2, 3, 1), transfer(1, 2, 4, 2)])
      yield* addIndex
      assert.include(yield* refusal({ from: 42 }), "block 42")
      yield* change === "an edit" ? edit({}) : resources().changeList("deposits", { add: [addressOf(4)] })
      yield* mine(1, [])
      assert.match((yield* toActions({ from: 42 })).notes.join(), /action "index" .* block 42/)
      assert.deepStrictEqual(index.got, [2])
    }),
  )
})
