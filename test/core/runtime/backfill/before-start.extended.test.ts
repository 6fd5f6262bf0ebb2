import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { monitorFaults } from "../../../../core/services/health/faults/monitor-faults.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { receiver } from "../../../support/host-sinks.ts"
import { backUp, newPath, onSqlite } from "../../storage/backup/databases.ts"
import { makeBackfiller, paying, plus, timeOf } from "./support.ts"

/** The network starts at block 31. `again` returns a backfill with `again`, and what the ledger got from it. */
const setUp = Effect.gen(function* () {
  const ledger = receiver("live")
  const database = onSqlite(yield* newPath)
  const backfiller = yield* makeBackfiller(database, { sinks: [ledger.sink, receiver("new").sink] })
  const again = Effect.fnUntraced(function* (options: Parameters<typeof backfiller.backfill>[0]) {
    yield* backfiller.delivered
    const before = ledger.told.length
    const job = yield* backfiller.backfill({ sinks: ["live"], again: true, ...options })
    return { job, words: ledger.told.slice(before).map(({ what }) => what) }
  })
  return { ...backfiller, database, again }
})

it.live("a period repeats all that the sink has had, and sends nothing new from before the network's start", () =>
  Effect.gen(function* () {
    const { again, backfill, chain } = yield* setUp
    yield* backfill({ from: 27, to: 28, sinks: ["live"] })
    yield* backfill({ from: 29, to: 29 })
    for (const range of [{ last: "3m" }, { last: 15 }, { since: timeOf(chain, 26), sendUnknown: true }]) {
      const { job, words } = yield* again(range)
      assert.deepStrictEqual(words, [...plus(27, 28), ...plus(31, 40)])
      assert.deepInclude(job, { state: "DONE", problems: [], fromTime: timeOf(chain, 26), toTime: timeOf(chain, 40) })
      assert.match(job.notes.join("\n"), /^matches from before the network's start .* first in block 26;.*$/)
    }
  }),
)

it.live("a block as its start sends those too, and each first delivery is reported", () =>
  Effect.gen(function* () {
    const { again } = yield* setUp
    const { job, words } = yield* again({ from: 30 })
    assert.deepStrictEqual(words, [...plus(31, 40), "+30"])
    assert.match(job.notes.join("\n"), /^sent to live for the first time: match [0-9a-f]{64} of block 30$/)
    assert.strictEqual((yield* again({ last: "2d", sinks: ["new"] })).job.matches, 10)
    const { notes } = (yield* again({ from: 1 })).job
    assert.deepStrictEqual(notes.slice(20), ["sent for the first time: 9 more, up to block 29"])
  }),
)

it.live("sendUnknown sends nothing from before the start just because a restore has left a doubt", () =>
  Effect.gen(function* () {
    const { again, database, stop, start, isCurrent } = yield* setUp
    yield* stop
    yield* restore(database, yield* backUp(database), "new-generation")
    yield* start()
    yield* isCurrent
    assert.deepStrictEqual((yield* again({ last: "2d", sendUnknown: true })).words, plus(31, 40))
  }),
)

it.live("a fork before the start names the backfill that replaces what it retracts", () =>
  Effect.gen(function* () {
    const { again, backfill, chain, isCurrent, ended } = yield* setUp
    yield* backfill({ from: 25, sinks: ["live"] })
    yield* again({ last: "2d" })
    chain.reorg(12, { length: 13, logs: (block) => paying(100 + block) })
    yield* isCurrent
    assert.match((yield* ended).problems.join(), /may not reach live.*--from 29/)
  }),
)

it.live("so does a fork after the start while the monitor is disabled", () =>
  Effect.gen(function* () {
    const { again, chain, edit, isCurrent, ended } = yield* setUp
    yield* again({ from: 38 })
    yield* edit({ enabled: false })
    chain.reorg(2, { length: 3, logs: (block) => paying(100 + block) })
    yield* isCurrent
    assert.match((yield* ended).problems.join(), /may not reach live.*--from 39/)
  }),
)

it.live("the remedy for a period that has failed names no block to start from", () =>
  Effect.gen(function* () {
    const { again } = yield* setUp
    const remedyOf = ({ job }: Effect.Success<ReturnType<typeof again>>) =>
      monitorFaults({ monitorProblems: [] } as never, [{ ...job, state: "FAILED", error: "no node" }])[0]!.remedy
    assert.notInclude(remedyOf(yield* again({ last: "2d" })), "--from")
    assert.include(remedyOf(yield* again({ from: 30 })), "--from 30")
  }),
)
