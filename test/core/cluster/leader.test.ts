import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { makeLeader } from "../../../core/cluster/leader.ts"
import type { Move } from "../../../core/cluster/messages.ts"
import { Parts } from "../../../core/cluster/parts.ts"
import { memberOf } from "../../../core/cluster/peers.ts"
import { FITNESS } from "../../../core/cluster/placement.ts"

it.effect("the leader gives a slow server its share of many networks, a few at a time", () =>
  Effect.gen(function* () {
    const networks = Array.from({ length: 200 }, (_, i) => ({
      id: `n${i}`,
      load: 1,
      fitness: FITNESS.full,
      pinned: false,
    }))
    const reaches = ["old", "new"]
    const members = reaches.map((holder, since) =>
      memberOf(holder, { holder, since, draining: false, present: true, reaches, networks }),
    )
    const moved = new Map<string, string>()
    let started = 0
    let mostAtOnce = 0
    const ask = Effect.fnUntraced(function* (_from: string, _: typeof Move, { network, to }: typeof Move.request.Type) {
      mostAtOnce = Math.max(mostAtOnce, ++started - moved.size)
      yield* Effect.sleep("2 seconds")
      moved.set(network, to)
      return null
    })
    const turn = yield* Effect.provideService(makeLeader, Parts, {
      self: { holder: "old", members: () => members, entries: new Map(networks.map((one) => [one.id, one])) },
      leases: { holderOf: (id: string) => moved.get(id) ?? "old", refresh: Effect.void, refreshSoon: () => {} },
      transport: { ask },
    } as unknown as Parts["Service"])

    for (let i = 0; i < 20; i++) yield* Effect.andThen(turn, TestClock.adjust("3 seconds"))
    assert.strictEqual(mostAtOnce, 8)
    assert.approximately(moved.size, 100, 3)
    assert.strictEqual(started, moved.size)
  }),
)
