import { assert, describe, it } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"
import { Effect } from "effect"
import { addressOf, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { commandsIn, runAdvice, runPrinted, serveRuntime } from "../../../support/advice.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { waitFor } from "../../../support/wait.ts"
import { evm, makeService } from "../../services/moves/service.ts"

/** A service whose monitor has matched the payments of the blocks 2 and 3. Each further block has one payment. */
const running = Effect.fnUntraced(function* (keys: object = {}) {
  const node = yield* evm(31337)
  const service = yield* makeService(node)
  const deploy = (changes: object = {}) =>
    Effect.map(
      service.release({ resources: service.on("net", 1, { ...service.withPayment, ...keys, ...changes }) }),
      (started) => void Object.assign(current, started),
    )
  const current = {} as Effect.Success<ReturnType<typeof service.release>>
  const payAndRead = (count: number) =>
    Effect.suspend(() => waitForCheckpoint(current.runtime, "net", service.pay(count)))
  const faults = service.faults("disabled_unread")
  const update = (changes: object) =>
    Effect.suspend(() => current.resources.updateMonitor({ id: "deposits", ...changes }))
  yield* deploy()
  yield* payAndRead(2)
  return {
    ...service,
    chain: node.chain,
    current,
    deploy,
    payAndRead,
    update,
    faults,
    /** The arguments of the backfill of each fault. */
    backfills: Effect.map(faults, (all) =>
      all.map(({ remedy }) => commandsIn(remedy)[0]!.replace("blockwatcher backfill deposits ", "")).toSorted(),
    ),
    /** Keeps the monitor disabled for some blocks, and lets it take effect with one more. */
    miss: Effect.fnUntraced(function* (count: number) {
      yield* update({ enabled: false })
      yield* payAndRead(count)
      yield* update({ enabled: true })
      yield* payAndRead(1)
    }),
    /** Runs the backfill of each fault as it is printed, and waits until none is left. */
    repair: Effect.gen(function* () {
      for (const { remedy } of yield* faults) assert.strictEqual((yield* runAdvice(current.runtime, remedy)).code, 0)
      yield* waitFor("the faults end", faults, ({ length }) => length === 0)
    }),
  }
})

describe("a ledger's monitor that is enabled again", () => {
  it.live("has a fault for each time that it was disabled, whose backfill credits what it missed", () =>
    Effect.gen(function* () {
      const { update, payAndRead, miss, faults, backfills, repair, credited } = yield* running({
        sinks: ["ledger", "chat"],
      })
      yield* update({ enabled: false })
      yield* payAndRead(3)
      assert.isEmpty(yield* faults)
      yield* update({ enabled: true })
      assert.match((yield* faults)[0]?.text ?? "", /3 blocks from 4 to 6 were skipped/)
      yield* payAndRead(2)
      yield* miss(2)
      yield* update({ predicate: "payment.amount > 0" })
      yield* payAndRead(1)
      assert.deepStrictEqual(yield* backfills, ["--from 4 --to 6 --sink ledger", "--from 9 --to 10 --sink ledger"])
      yield* repair
      yield* waitFor("all is credited", Effect.sync(credited), ({ length }) => length === 11)
    }),
  )

  it.live("keeps its blocks through deploys and edits, if the feed is its ledger", () =>
    Effect.gen(function* () {
      const { deploy, payAndRead, backfills, repair, current } = yield* running({ sinks: [] })
      yield* deploy({ enabled: false })
      yield* payAndRead(1)
      yield* deploy({ enabled: false, predicate: "payment.amount > 0" })
      yield* payAndRead(1)
      yield* deploy()
      yield* payAndRead(1)
      yield* deploy()
      assert.deepStrictEqual(yield* backfills, ["--from 4 --to 5"])
      yield* repair
      assert.strictEqual((yield* current.resources.backfills)[0]!.matches, 2)
    }),
  )

  it.live("has missed the blocks that a reorg replaced while it was disabled", () =>
    Effect.gen(function* () {
      const { chain, update, payAndRead, backfills, repair, credited, retractions } = yield* running()
      yield* update({ enabled: false })
      chain.reorg(1, { length: 0 })
      chain.mine(1, [transfer(1, 2, 3, 50)])
      yield* payAndRead(1)
      yield* update({ enabled: true })
      yield* payAndRead(1)
      assert.lengthOf(retractions, 1)
      assert.deepStrictEqual(yield* backfills, ["--from 3 --to 4 --sink ledger"])
      yield* repair
      yield* waitFor("the new payment is credited", Effect.sync(credited), (amounts) => amounts.includes(50))
    }),
  )

  it.live("has not missed the blocks that a reorg replaces afterwards", () =>
    Effect.gen(function* () {
      const { chain, miss, payAndRead, backfills } = yield* running()
      yield* miss(3)
      chain.reorg(2, { length: 2 })
      yield* payAndRead(1)
      assert.deepStrictEqual(yield* backfills, ["--from 4 --to 5 --sink ledger"])
    }),
  )

  it.live("has missed all blocks from its last match on, if an older release disabled it", () =>
    Effect.gen(function* () {
      const { path, update, deploy, payAndRead, backfills, repair, credited } = yield* running()
      yield* update({ enabled: false })
      yield* payAndRead(2)
      yield* Effect.sync(() => {
        using database = new DatabaseSync(path, { timeout: 10_000 })
        database.exec("UPDATE monitors SET skipped = NULL")
      })
      yield* deploy({ enabled: false })
      yield* update({ enabled: true })
      yield* payAndRead(1)
      assert.deepStrictEqual(yield* backfills, ["--from 3 --to 5 --sink ledger"])
      yield* repair
      yield* waitFor("all is credited", Effect.sync(credited), ({ length }) => length === 5)
    }),
  )

  it.live("loses only the fault that is dismissed, and for good", () =>
    Effect.gen(function* () {
      const { miss, deploy, payAndRead, faults, backfills, current } = yield* running()
      yield* miss(1)
      const [first] = yield* faults
      yield* miss(1)
      yield* Effect.scoped(
        Effect.flatMap(serveRuntime(current.runtime), (url) => runPrinted(url, commandsIn(first!.remedy)[1]!)),
      )
      yield* deploy()
      yield* payAndRead(1)
      assert.deepStrictEqual(yield* backfills, ["--from 6 --to 6 --sink ledger"])
    }),
  )

  it.live("has no fault if it missed no block, or is dismissed before it takes effect", () =>
    Effect.gen(function* () {
      const { update, payAndRead, faults, current } = yield* running()
      yield* update({ enabled: false })
      yield* update({ enabled: true })
      yield* payAndRead(1)
      assert.isEmpty(yield* faults)

      yield* update({ enabled: false })
      yield* payAndRead(1)
      yield* current.resources.pauseNetwork("net")
      yield* update({ enabled: true })
      assert.isTrue(yield* current.resources.dismissSkippedBlocks("deposits", { from: 5, to: 5 }))
      yield* current.resources.resumeNetwork("net")
      yield* payAndRead(1)
      assert.isEmpty(yield* faults)
    }),
  )

  it.live("keeps its first missed block when it moves to another network of its chain meanwhile", () =>
    Effect.gen(function* () {
      const { update, payAndRead, pay, network, backfills, repair, credited, current } = yield* running()
      yield* update({ enabled: false })
      yield* payAndRead(2)
      yield* current.resources.putNetwork(network("new", 6))
      yield* update({ network: "new" })
      yield* update({ enabled: true })
      yield* waitForCheckpoint(current.runtime, "new", pay())
      assert.deepStrictEqual(yield* backfills, ["--from 4 --to 5 --sink ledger"])
      yield* repair
      yield* waitFor("all is credited", Effect.sync(credited), ({ length }) => length === 5)
    }),
  )
})

it.live(
  "an alarm that is enabled again has no fault, nor has a ledger's monitor that is enabled for the first time",
  () =>
    Effect.gen(function* () {
      const { current, monitor, withPayment, payAndRead, faults } = yield* running()
      const { resources } = current
      const selector = { ...withPayment.selector, address: addressOf(9) }
      yield* resources.putMonitor(monitor("net", { id: "later", selector, enabled: false }))
      yield* resources.putMonitor(monitor("net", { id: "alarm", sinks: ["chat"] }))
      yield* payAndRead(1)
      yield* resources.updateMonitor({ id: "alarm", enabled: false })
      yield* payAndRead(1)
      for (const id of ["alarm", "later"]) yield* resources.updateMonitor({ id, enabled: true })
      yield* payAndRead(1)
      assert.isEmpty(yield* faults)
    }),
)
