/* Each way to harm a ledger is found and mended, and no sound ledger is accused. */
import { assert, it } from "@effect/vitest"
import { Effect, Struct } from "effect"
import type { NodeFault } from "../../../../server/devnet/simulated/fault.ts"
import { onLogs } from "../../../../server/devnet/simulated/faults/answers.ts"
import { addressOf } from "../../../../server/devnet/simulated/transfer.ts"
import { waitFor } from "../../../support/wait.ts"
import { BOB, brief, makeEvmService, monitorsOf, runCommand, recordUndeclaredRename } from "./service.ts"

const BOTH = ["action", "sink"] as const

const OMITS_20: NodeFault = {
  name: "omits-20",
  says: "leaves out the transfers of 20",
  answer: onLogs((logs) => logs.filter(({ data }) => Number(data) !== 20)),
}

export const testHarms = (payments: boolean): void => {
  const on = monitorsOf(payments)

  it.live("finds what a restore of the program's database has lost and brought back", () =>
    Effect.gen(function* () {
      const { deploy, copy, chain, pay } = yield* makeEvmService
      pay([20])
      yield* (yield* deploy({ on })).close
      copy("program", "backup")
      chain.reorg(1)
      pay([300])
      yield* (yield* deploy({ on })).close
      copy("backup", "program")
      const { check, assertMends } = yield* deploy({ on })
      const findings = ["orphaned not_reverted 20", "missing not_applied 300"]
      assert.deepStrictEqual(brief(yield* check("table")), findings)
      yield* assertMends("action", findings, [1, 300])
    }),
  )

  it.live.each([
    { what: "a restored runtime has forgotten", change: { on, database: "backup" } },
    { what: "only a renamed network knew", change: { on: monitorsOf(payments, "renamed"), config: { start: 3 } } },
    { what: "the action's former name applied", change: { on, name: "renamed" } },
  ])("finds an orphan that $what", ({ change }) =>
    Effect.gen(function* () {
      const { deploy, copy, chain, pay, folder } = yield* makeEvmService
      yield* (yield* deploy({ on })).close
      copy("runtime", "backup")
      pay([20])
      const { resources, close } = yield* deploy({ on })
      // A start would keep the old network while it has matches that are not final.
      if (change.on !== on) yield* Effect.andThen(resources.deleteMonitor(on[0]!.id), resources.deleteNetwork("net"))
      yield* close
      if ("name" in change) recordUndeclaredRename(folder, "renamed", on[0]!.id)
      chain.reorg(1, { length: 3 })
      const { check, assertMends } = yield* deploy(change)
      assert.deepStrictEqual(brief(yield* check("sink")), "name" in change ? [] : ["orphaned orphaned_row 20"])
      yield* assertMends("action", ["orphaned not_reverted 20"], [1])
    }),
  )

  it.live("finds an orphan after a reorg beyond the journal", () =>
    Effect.gen(function* () {
      const { deploy, chain, pay } = yield* makeEvmService
      pay([20]).mine(200)
      const deployment = { on, journalDepth: 16, config: { max_block_range: 50 } }
      const { storage, close } = yield* deploy(deployment)
      yield* waitFor("the journal is pruned", storage.anchors("net", 60, 1), ({ length }) => length === 0)
      yield* close
      chain.reorg(201, { length: 203 })
      yield* (yield* deploy(deployment)).assertMends("action", ["orphaned not_reverted 20"], [1])
    }),
  )

  it.live("finds what was lost with the runtime's database, and runs no other action for it", () =>
    Effect.gen(function* () {
      const { deploy, chain, pay, notified } = yield* makeEvmService
      pay([20])
      yield* (yield* deploy({ on })).close
      chain.reorg(1)
      pay([300]).mine(2)
      const runs = notified.length
      const service = yield* deploy({ on, database: "new", config: { start: 5 } })
      yield* service.assertMends("action", ["orphaned not_reverted 20", "missing not_sent 300"], [1, 300])
      assert.lengthOf(notified, runs)
      chain.reorg(3, { length: 5 })
      yield* service.settle
      yield* service.assertSound("action", [1])
    }),
  )

  it.live("finds payments that were lost to a cut list", () =>
    Effect.gen(function* () {
      const { deploy, chain, pay } = yield* makeEvmService
      const { resources, settle, check, assertMends } = yield* deploy({ on })
      // Otherwise a payment monitor would lose nothing, and set the payment aside.
      yield* resources.changeList("customers", { remove: [addressOf(BOB)], ...(payments && { afterHead: false }) })
      chain.mine(2)
      pay([20], BOB).mine(3)
      yield* settle
      assert.deepStrictEqual(brief(yield* check("action")), ["missing unlisted 20"])
      yield* resources.changeList("customers", { add: [addressOf(BOB)] })
      yield* assertMends("sink", ["missing unlisted 20"], [1, 20])
      yield* assertMends("action", ["missing not_applied 20"], [1, 20])
    }),
  )

  it.live("finds dead, discarded, failed and cancelled deliveries", () =>
    Effect.gen(function* () {
      const { deploy, pay, refused } = yield* makeEvmService
      refused.add("20").add("300")
      pay([20, 4000])
      const { url, actions, settle, assertMends } = yield* deploy({ on })
      yield* actions.cancelAll({ action: "credit", states: ["failed"] })
      assert.isNull(
        (yield* runCommand(`blockwatcher dead-letters discard --network net --sink ledger --url ${url}`)).failure,
      )
      pay([300])
      yield* settle
      refused.clear()
      yield* assertMends("sink", ["missing not_sent 20", "missing dead_letter 300"], [1, 20, 300, 4000])
      yield* assertMends("action", ["missing not_applied 20", "missing failed 300"], [1, 20, 300, 4000])
    }),
  )

  it.live("finds a log that the node omits, and then accepts the deposit that only receipts show", () =>
    Effect.gen(function* () {
      const { deploy, node, pay } = yield* makeEvmService
      pay([20, 300])
      node.misbehave(OMITS_20)
      const { assertMends, assertSound } = yield* deploy({ on, config: { trust_logs: true } })
      yield* assertMends("action", ["missing omitted 20"], [1, 20, 300], { receipts: true })
      for (const what of BOTH) yield* assertSound(what, [1, 20, 300])
    }),
  )

  it.live("accepts a deposit that only the audit found, also once its match is forgotten", () =>
    Effect.gen(function* () {
      const { deploy, node, chain, pay } = yield* makeEvmService
      const first = yield* deploy({ on, config: { trust_logs: true, audit: "receipts" } })
      node.misbehave(OMITS_20)
      pay([20, 300]).mine(4)
      yield* waitFor("the audit has found it", first.table, ({ length }) => length === 3)
      yield* Effect.andThen(first.settle, first.close)
      chain.mine(1)
      const { assertSound } = yield* deploy({ on, database: "new", config: { trust_logs: true, start: 3 } })
      for (const what of BOTH) yield* assertSound(what, [1, 20, 300])
    }),
  )

  it.live("only names a doubled, a dropped and a wrong row", () =>
    Effect.gen(function* () {
      const { deploy, pay } = yield* makeEvmService
      for (const amount of [20, 300]) pay([amount])
      const { check } = yield* deploy({ on })
      for (const what of ["table", "sink"] as const) {
        const report = yield* check(what, {}, (rows) => {
          const [first, , third] = rows.toSorted((a, b) => a.block - b.block)
          return [first!, first!, { ...third, amount: "301" }]
        })
        assert.deepStrictEqual(brief(report), ["doubled doubled 1", "missing dropped 20", "wrong wrong 301"])
        assert.isEmpty(report.remedies.flatMap(({ commands }) => commands))
        assert.deepStrictEqual(report.totals.map(Struct.pick(["chain", "ledger"])), [{ chain: "321", ledger: "303" }])
      }
    }),
  )

  it.live("accepts a retired address, a tighter predicate and a renamed monitor", () =>
    Effect.gen(function* () {
      const { deploy, pay } = yield* makeEvmService
      pay([20], BOB)
      const first = yield* deploy({ on })
      yield* first.resources.changeList("customers", { remove: [addressOf(BOB)], afterHead: true })
      pay([300], BOB)
      yield* Effect.andThen(first.settle, first.close)
      const { assertSound, settle } = yield* deploy({
        on: [{ ...on[0]!, id: "renamed", predicate: "args.value > 10" }],
      })
      pay([2, 4000])
      yield* settle
      for (const what of BOTH) yield* assertSound(what, [1, 20, 4000])
    }),
  )

  it.live("accepts payments that wait for confirmations, or for their network", () =>
    Effect.gen(function* () {
      const { deploy, pay } = yield* makeEvmService
      for (const amount of [20, 300]) pay([amount])
      const { resources, table, check, settle } = yield* deploy({ on, confirmations: 2 })
      yield* waitFor("the first is confirmed", table, ({ length }) => length === 1)
      yield* Effect.andThen(settle, resources.pauseNetwork("net"))
      pay([4000])
      const { totals } = yield* check("action")
      assert.deepInclude(totals[0], { chain: "4321", ledger: "1", inFlight: "4320" })
      for (const what of BOTH) assert.deepInclude(yield* check(what), { clean: true, payments: 4 })
    }),
  )

  it.live("accepts a payment that was mined again unseen, also outside the range", () =>
    Effect.gen(function* () {
      const { deploy, chain, pay } = yield* makeEvmService
      pay([20])
      yield* (yield* deploy({ on })).close
      chain.reorg(1, { length: 3 })
      pay([20]).mine(1)
      const { assertSound, check } = yield* deploy({ on, database: "new", config: { start: 6 } })
      for (const range of [{ from: 1 }, { from: 1, to: 3 }, { from: 4 }])
        yield* assertSound("action", [1, 20], { range })
      if (payments) yield* assertSound("sink", [1, 20], { range: { from: 1, to: 3 } })
      else assert.deepStrictEqual(brief(yield* check("sink")), ["undecided undecided 20", "undecided undecided 20"])
    }),
  )
}
