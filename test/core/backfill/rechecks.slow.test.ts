import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { omit, three } from "../../plugins/sources/evm-rpc/audit/omitting.ts"
import { receiver, waitForWords } from "../../support/host-sinks.ts"
import { waitFor } from "../../support/wait.ts"
import { DATABASES, newPath, onNewPostgres, onSqlite } from "../storage/backup/databases.ts"
import { holdReceipts, makeWorld } from "./support.ts"

const RANGE = { from: 31 }

describe.each(DATABASES)("a recheck on %s", (name) => {
  /** The network has missed a log in blocks 41 and 75. A recheck has found the first, and stands still before the second. */
  const interrupted = Effect.gen(function* () {
    const live = receiver("live")
    const chain = new SimulatedChain().mine(40)
    const database = name === "SQLite" ? onSqlite(yield* newPath) : yield* onNewPostgres
    const world = yield* makeWorld(database, { chain, sinks: [live.sink] })
    omit(world.node, 41, 75)
    chain.mine(40, (block) => (block === 41 || block === 70 || block === 75 ? three(block) : []))
    yield* world.isCurrent
    const before = live.words().length
    const held = holdReceipts(world.node, 33)
    const request = yield* Effect.forkChild(world.resources().recheckNetwork("net", RANGE))
    const job = Effect.suspend(() => Effect.map(world.resources().rechecks, ([first]) => first))
    yield* waitFor("it has found one", job, (one) => one?.matches === 1)
    yield* held.isHeld
    return { world, job, held, request, late: { words: () => live.words().slice(before) } }
  })

  it.live("keeps its rows through pruning, and ends after a restart without its request", () =>
    Effect.gen(function* () {
      const { world, job, held, request, late } = yield* interrupted
      yield* world.prune(0)
      yield* world.stop
      assert.isTrue((yield* Fiber.await(request))._tag === "Failure")
      yield* held.open
      yield* world.start()
      const ended = yield* waitFor("it has ended", job, (one) => one?.state !== "RUNNING")
      assert.deepInclude(ended, { id: "net", state: "DONE", from: 31, to: 80, next: 81, matches: 2, error: null })
      yield* waitFor("the last has arrived", Effect.sync(late.words), (words) => words.includes("+751"))
      assert.deepStrictEqual([...new Set(late.words())], ["+411", "+751"])
      yield* world.prune(0)
      assert.isEmpty(yield* world.storage().payloads("net", 31, 75))
    }),
  )

  it.live("reports its rest while the network is paused, and goes on afterwards", () =>
    Effect.gen(function* () {
      const { world, job, held, request, late } = yield* interrupted
      yield* world.resources().pauseNetwork("net")
      const { unchecked } = yield* Fiber.join(request)
      assert.match(unchecked.map(({ to, reason }) => `${to} ${reason}`).join(), /^80 .*paused.*goes on/)
      yield* held.open
      yield* world.resources().resumeNetwork("net")
      const ended = yield* waitFor("it has ended", job, (one) => one?.state !== "RUNNING")
      assert.deepInclude(ended, { state: "DONE", matches: 2, waitingFor: null })
      yield* waitForWords(late, ["+411", "+751"])
    }),
  )

  it.live("is cancelled by another process, and then holds nothing", () =>
    Effect.gen(function* () {
      const { world, request } = yield* interrupted
      const { state, next } = yield* (yield* world.standby).cancelRecheck("net")
      assert.strictEqual(state, "CANCELLED")
      assert.deepInclude(yield* Fiber.join(request), {
        found: 1,
        unchecked: [{ from: next, to: 80, monitor: null, reason: "the recheck was cancelled" }],
      })
      yield* world.prune(0)
      assert.isEmpty(yield* world.storage().payloads("net", 31, 75))
    }),
  )
})
