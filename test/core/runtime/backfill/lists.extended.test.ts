import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { addressOf, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { receiver, waitForWords } from "../../../support/host-sinks.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { transfers } from "../../history/backtest/support.ts"
import { newPath, onNewPostgres, onSqlite } from "../../storage/backup/databases.ts"
import { makeBackfiller } from "./support.ts"

const [STRANGER, RETIRED, KEPT, OTHER] = [100, 101, 102, 103]

const REPAIR = { from: 41, sinks: ["live"] }

/** The monitor of the webhook ledger example. */
const deposits = (...tokens: ReadonlyArray<number>) => ({
  selector: { ...transfers.selector, address: tokens.map(addressOf), args: { to: { list: "deposits" } } },
  predicate: "!(args.from in list('deposits'))",
})

/** Block 42 has a deposit, a move between two listed addresses, a deposit of an unwatched token, and an unlisted receiver. */
const payOn = Effect.fnUntraced(function* (name: string) {
  const database = name === "SQLite" ? onSqlite(yield* newPath) : yield* onNewPostgres
  const live = receiver("live")
  const backfiller = yield* makeBackfiller(database, { monitor: { predicate: "false" }, sinks: [live.sink] })
  yield* backfiller.resources().putList({ id: "deposits", values: [RETIRED, KEPT].map(addressOf) })
  yield* backfiller.edit(deposits(1))
  backfiller.chain.mine(1)
  yield* backfiller.isCurrent
  backfiller.chain.mine(1, [
    transfer(1, STRANGER, RETIRED, 1),
    transfer(1, RETIRED, KEPT, 2),
    transfer(9, STRANGER, RETIRED, 3),
    transfer(1, STRANGER, OTHER, 4),
  ])
  yield* backfiller.isCurrent
  return { ...backfiller, ...backfiller.resources(), live }
})

describeEachDatabase("a repair after a change of a list, on %s", (name) => {
  const afterPayments = payOn(name)

  it.live.each([true, false])("finds what a retired address got, not what it passed on (afterHead: %s)", (afterHead) =>
    Effect.gen(function* () {
      const { changeList, edit, backfill, live, chain, isCurrent } = yield* afterPayments
      yield* changeList("deposits", { remove: [addressOf(RETIRED)], afterHead })
      yield* edit(deposits(1, 8))
      chain.mine(1, [transfer(9, STRANGER, RETIRED, 5)])
      yield* isCurrent
      yield* edit(deposits(1, 9))
      yield* backfill(REPAIR)
      yield* waitForWords(live, ["+1", "+3"])
    }),
  )

  it.live("counts a removed address where the running monitor did, and finds the past of an added one", () =>
    Effect.gen(function* () {
      const { changeList, backfill, live } = yield* afterPayments
      yield* changeList("deposits", { remove: [addressOf(RETIRED)], add: [addressOf(OTHER)] })
      assert.strictEqual((yield* backfill(REPAIR)).matches, 1)
      yield* waitForWords(live, ["+1", "+4"])
    }),
  )

  it.live("leaves the earlier payments of a moved address to its old list", () =>
    Effect.gen(function* () {
      const { putList, changeList, backfill } = yield* afterPayments
      yield* putList({ id: "others", values: [addressOf(OTHER)] })
      yield* changeList("others", { remove: [addressOf(OTHER)], afterHead: true, moveTo: "deposits" })
      assert.strictEqual((yield* backfill(REPAIR)).matches, 0)
    }),
  )
})
