import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { PeerWaits } from "../../../../../../plugins/sources/evm-rpc/following/slow-reads/peer-waits.ts"
import { Peers, PeerWait, type Unconfirmed } from "../../../../../../plugins/sources/evm-rpc/reading/state/peers.ts"

it.effect(
  "a wait for another network becomes an error after a minute without a block, or an hour without finality",
  () =>
    Effect.gen(function* () {
      let state: Unconfirmed | null = { _tag: "Unconfirmed", isMined: false, pollMs: 500 }
      const confirms = () => (state === null ? Effect.void : Effect.fail(state))
      const peers = new Peers((_, use) => use({ _tag: "EvmPeer", confirms }))
      const shown: Array<string | null> = []
      const waits = new PeerWaits(peers, ({ problem }) => Effect.sync(() => void shown.push(problem)))
      const read = Effect.mapError(Effect.suspend(confirms), (failure) => new PeerWait("base", 0, failure))
      const reads = yield* Effect.forkScoped(
        Effect.forEach([1, 2], () => waits.until({ id: "m" }, read), { concurrency: 2 }),
      )

      yield* TestClock.adjust("55 seconds")
      assert.isEmpty(shown)
      yield* TestClock.adjust("15 seconds")
      assert.match(shown.join(), /^its reads have waited .* "base" has no block after 1970.* check its urls$/)
      state = { ...state, isMined: true }
      yield* TestClock.adjust("55 minutes")
      assert.deepStrictEqual(shown.slice(1), [null])
      yield* TestClock.adjust("5 minutes")
      assert.include(shown.at(-1), "has not confirmed a block")
      state = null
      yield* TestClock.adjust("5 seconds")
      yield* Fiber.join(reads)
      assert.deepStrictEqual(shown.slice(3), [null])
    }),
)
