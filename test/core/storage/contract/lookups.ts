import { assert } from "@effect/vitest"
import { Effect } from "effect"
import type { Gate } from "../../../../core/model/policy.ts"
import { at, batch, hit, match, monitor, network } from "../builders.ts"
import { rollBack, settleAll, started, type Test } from "./steps.ts"

/** The part of the contract about what became of one event. */
export const lookups = (test: Test): void => {
  test("the deliveries of a match show their outcomes, and then how far its retraction is", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      const one = match(at(5), { sinks: ["done", "dead", "slow"], silenced: ["quiet"] })
      const { rows } = yield* storage.commitBatch(owner, batch([one, match(at(6))]))
      const to = (name: string) => rows.filter(({ sink }) => sink === name)
      yield* settleAll(owner, to("done"))
      yield* settleAll(owner, to("dead"), "permanent: HTTP 400")
      const states = (life?: number) =>
        Effect.map(storage.matchDeliveries([{ network: "net", ...one, life }]), ([all]) =>
          Object.fromEntries(all!.map(({ sink, state, reason }) => [sink, [state, reason]])),
        )
      assert.deepStrictEqual(yield* states(), {
        done: ["DELIVERED", null],
        dead: ["DEAD", "permanent: HTTP 400"],
        slow: ["WAITING", null],
        quiet: ["SILENCED", null],
      })

      yield* rollBack(owner, at(4))
      yield* storage.commitBatch(owner, batch([{ ...one, sinks: ["done"], silenced: undefined }]))
      const [first, second] = yield* storage.matchesAt("net", one.monitor, 5)
      assert.deepStrictEqual([first!.isRetracted, second!.isRetracted], [true, false])
      assert.isEmpty(yield* storage.matchesAt("net", "other", 5))
      assert.deepStrictEqual(yield* storage.matchesAt("net", null, 5), [first!, second!])
      assert.deepStrictEqual(yield* states(), { done: ["WAITING", null] })
      assert.deepStrictEqual(yield* states(first!.life), {
        done: ["RETRACTED", "the retraction is waiting"],
        dead: ["RETRACTED", "the retraction is waiting"],
        slow: ["RETRACTED", "it was never sent"],
        quiet: ["SILENCED", null],
      })
      const retracted = yield* storage.lastRetracted("net", one.monitor, 1)
      assert.deepStrictEqual(
        retracted.map(({ cursor }) => cursor.primary),
        [6],
      )
    }))

  test("the hits of a key say where they passed, and a member of an emission has its deliveries", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      yield* storage.change({ putNetworks: [network("net")], putMonitors: [monitor("transfers")] })
      const gate: Gate = { type: "threshold", count: 2, windowMs: 10, by: null }
      const hits = [1, 2, 3].map((n) => hit(at(n), gate, { time: n }))
      yield* storage.commitBatch(owner, batch(hits))
      const [first] = hits
      const found = yield* storage.gateHits({ ...first!, key: first!.gate!.key }, { from: 2, to: 9 }, 10)
      assert.sameDeepMembers(
        found.map(({ time, consumedAt }) => [time, consumedAt]),
        [
          [2, at(2)],
          [3, null],
        ],
      )
      assert.lengthOf((yield* storage.matchDeliveries([{ network: "net", ...first! }]))[0]!, 1)
    }))
}
