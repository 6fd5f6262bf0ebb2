import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Layer } from "effect"
import { Storage } from "../../../../core/index.ts"
import { endOf } from "../../../../core/model/cursor.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { omit, three } from "../../../plugins/sources/evm-rpc/following/audit/omitting.ts"
import { receiver, waitForWords } from "../../../support/host-sinks.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { newPath, onNewPostgres, onSqlite } from "../../storage/backup/databases.ts"
import { transfers } from "../../history/backtest/support.ts"
import { holdReceipts, makeBackfiller, paying, plus } from "./support.ts"

const RANGE = { from: 31 }

describeEachDatabase("a recheck on %s", (name) => {
  /** The network has missed a log in blocks 41 and 75. A recheck has found the first, and stands still before the second. */
  const interrupted = Effect.gen(function* () {
    const live = receiver("live")
    const chain = new SimulatedChain().mine(40)
    const database = name === "SQLite" ? onSqlite(yield* newPath) : yield* onNewPostgres
    const backfiller = yield* makeBackfiller(database, { chain, sinks: [live.sink] })
    omit(backfiller.node, 41, 75)
    chain.mine(40, (block) => (block === 41 || block === 70 || block === 75 ? three(block) : []))
    yield* backfiller.isCurrent
    const before = live.words().length
    const held = holdReceipts(backfiller.node, 33)
    const request = yield* Effect.forkChild(backfiller.resources().recheckNetwork("net", RANGE))
    const job = Effect.suspend(() => Effect.map(backfiller.resources().rechecks, ([first]) => first))
    yield* waitFor("it has found one", job, (one) => one?.matches === 1)
    yield* held.isHeld
    return { backfiller, job, held, request, late: { words: () => live.words().slice(before) } }
  })

  it.live("keeps its rows through pruning, and ends after a restart without its request", () =>
    Effect.gen(function* () {
      const { backfiller, job, held, request, late } = yield* interrupted
      yield* backfiller.prune(0)
      yield* backfiller.stop
      assert.isTrue((yield* Fiber.await(request))._tag === "Failure")
      yield* held.open
      yield* backfiller.start()
      const ended = yield* waitFor("it has ended", job, (one) => one?.state !== "RUNNING")
      assert.deepInclude(ended, { id: "net", state: "DONE", from: 31, to: 80, next: 81, matches: 2, error: null })
      yield* waitFor("the last has arrived", Effect.sync(late.words), (words) => words.includes("+751"))
      assert.deepStrictEqual([...new Set(late.words())], ["+411", "+751"])
      yield* backfiller.prune(0)
      assert.isEmpty(yield* backfiller.storage().payloads("net", 31, 75))
    }),
  )

  it.live("reports its rest while the network is paused, and goes on afterwards", () =>
    Effect.gen(function* () {
      const { backfiller, job, held, request, late } = yield* interrupted
      yield* backfiller.resources().pauseNetwork("net")
      const { unchecked } = yield* Fiber.join(request)
      assert.match(unchecked.map(({ to, reason }) => `${to} ${reason}`).join(), /^80 .*paused.*goes on/)
      yield* held.open
      yield* backfiller.resources().resumeNetwork("net")
      const ended = yield* waitFor("it has ended", job, (one) => one?.state !== "RUNNING")
      assert.deepInclude(ended, { state: "DONE", matches: 2, waitingFor: null })
      yield* waitForWords(late, ["+411", "+751"])
    }),
  )

  it.live("is cancelled by another process, and then holds nothing", () =>
    Effect.gen(function* () {
      const { backfiller, request } = yield* interrupted
      const { state, next } = yield* (yield* backfiller.standby).cancelRecheck("net")
      assert.strictEqual(state, "CANCELLED")
      assert.deepInclude(yield* Fiber.join(request), {
        found: 1,
        unchecked: [{ from: next, to: 80, monitor: null, reason: "the recheck was cancelled" }],
      })
      yield* backfiller.prune(0)
      assert.isEmpty(yield* backfiller.storage().payloads("net", 31, 75))
    }),
  )

  it.live("does not count blocks as checked for a monitor that was edited meanwhile", () =>
    Effect.gen(function* () {
      const { backfiller, job, held, request } = yield* interrupted
      yield* backfiller.edit({ predicate: "args.value > 0" })
      yield* backfiller.resources().putMonitor({ ...transfers, id: "other", sinks: ["live"] })
      yield* Fiber.interrupt(request)
      yield* backfiller.stop
      yield* held.open
      yield* backfiller.start()
      const ended = yield* waitFor("it has ended", job, (one) => one?.state !== "RUNNING")
      assert.strictEqual(ended?.skipped.length, 1)
      assert.deepInclude(ended?.skipped[0], { monitor: "m", to: 80 })
      assert.isAtMost(ended!.skipped[0]!.from, 75)
    }),
  )

  it.live("does not count blocks as checked that a rewind has retracted since", () =>
    Effect.gen(function* () {
      const { backfiller, job, held, request } = yield* interrupted
      yield* held.open
      yield* backfiller.resources().rewindNetwork("net", endOf(35))
      // The node omits the log of block 41 again.
      const { unchecked } = yield* Fiber.join(request)
      assert.deepInclude(unchecked[0], { from: 36, monitor: null })
      assert.isAtLeast(unchecked[0]!.to, 41)
      assert.strictEqual((yield* job)?.state, "DONE")
    }),
  )
})

it.live("a cancelled recheck keeps the rows of a block that is still being matched", () =>
  Effect.gen(function* () {
    const gate = Latch.makeUnsafe(true)
    let isWaiting = false
    let isCancelled = false
    let hasPruned = false
    const slow = Effect.map(Effect.service(Storage), (storage): Storage["Service"] => ({
      ...storage,
      commitLate: (owner, input) =>
        Effect.suspend(() => {
          isWaiting ||= input.matches.length > 0
          return Effect.andThen(input.matches.length > 0 ? gate.await : Effect.void, storage.commitLate(owner, input))
        }),
      prune: (owner, input) =>
        !isCancelled
          ? Effect.succeed(false)
          : Effect.tap(storage.prune(owner, { ...input, journalDepth: 0, feedRetention: 0 }), (more) =>
              Effect.sync(() => (hasPruned ||= !more)),
            ),
    }))
    const storage = Layer.provide(Layer.effect(Storage, slow), onSqlite(yield* newPath).storage)
    const live = receiver("live")
    const backfiller = yield* makeBackfiller({ storage }, { sinks: [live.sink] })
    yield* waitForWords(live, plus(31, 40))
    yield* gate.close
    yield* Effect.forkChild(backfiller.resources().recheckNetwork("net", RANGE))
    yield* waitUntil("it stores a block", () => isWaiting)
    yield* backfiller.resources().cancelRecheck("net")
    isCancelled = true
    yield* waitUntil("the network has pruned", () => hasPruned, 60_000)
    yield* gate.open
    backfiller.chain.mine(1, paying)
    yield* waitUntil("the next match arrives", () => live.words().includes("+41"))
    assert.deepStrictEqual(live.words(), plus(31, 41))
  }),
)
