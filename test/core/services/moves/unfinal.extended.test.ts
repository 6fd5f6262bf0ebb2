import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { runAdvice } from "../../../support/advice.ts"
import { waitUntil } from "../../../support/wait.ts"
import { evm, filesOf, makeService, startIn } from "./service.ts"

/** A service whose network `old` has read the payments of blocks 2 to 4 without confirmations. */
const running = Effect.gen(function* () {
  const node = yield* evm()
  const service = yield* makeService(node)
  const files = (id: string, start: number | string) => filesOf(service.on(id, start, service.withPayment))
  service.pay(3)
  const started = yield* service.release({ seeds: files("old", 2) })
  yield* service.hasRead("old")
  return { ...service, ...started, files, chain: node.chain }
})

describe("payments that leave a network without confirmations", () => {
  it.live.each([4, 5, 7])("cause a warning with an earlier start, if the new one starts at %s", (start) =>
    Effect.gen(function* () {
      const { resources, files } = yield* running
      const warningAt = (first: number) =>
        Effect.map(
          resources.applySeeds(files("new", first), { dryRun: true }),
          ({ warnings }) => warnings.find((text) => text.includes("may not be final")) ?? "",
        )
      assert.strictEqual(startIn(yield* warningAt(start)), 2)
      assert.isEmpty(yield* warningAt(2))
    }),
  )

  it.live("keep their network from a program's pruning, so that it retracts an orphan", () =>
    Effect.gen(function* () {
      const node = yield* evm()
      const { release, on, withPayment, pay, hasRead, faults, retractions } = yield* makeService(node)
      const head = pay(3)
      yield* release({ resources: on("old", 2, withPayment) })
      yield* hasRead("old")
      yield* release({ resources: on("new", head + 1, withPayment), prune: true })
      assert.match((yield* faults("resource_left_over"))[0]?.text ?? "", /not be final.*backfill from block 2/)
      node.chain.reorg(1, {})
      pay(2)
      yield* waitUntil("the orphan is retracted", () => retractions.length === 1)
    }),
  )

  it.live("are a lasting fault if the old network is pruned, although no block is passed over", () =>
    Effect.gen(function* () {
      const { resources, release, files, pay, hasRead, faults } = yield* running
      yield* resources.applySeeds(files("new", 5), { prune: true })
      pay()
      yield* hasRead("new")
      yield* release({})
      assert.match((yield* faults("move_unread"))[0]?.text ?? "", /are final.*--from 2 /)
    }),
  )

  it.live("are found by the backfill of the gap, if they are mined again", () =>
    Effect.gen(function* () {
      const { runtime, resources, files, chain, pay, hasRead, faults, credited } = yield* running
      yield* resources.pauseNetwork("old")
      chain.reorg(1, { logs: [transfer(1, 2, 3, 99)] })
      yield* resources.applySeeds(files("new", pay(3)))
      yield* hasRead("new")
      const { text } = (yield* faults("move_unread"))[0]!
      assert.include(text, "--from 2 ")
      assert.include(text, "`blockwatcher reconcile --network new --sink ledger --rows FILE --from 2`")
      yield* runAdvice(runtime, text)
      yield* waitUntil("the payment of the new fork arrives", () => credited().includes(99))
    }),
  )
})
