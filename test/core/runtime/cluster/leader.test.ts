import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { FITNESS } from "../../../../core/runtime/cluster/advice.ts"
import { makeLeader } from "../../../../core/runtime/cluster/leader.ts"
import { Parts } from "../../../../core/runtime/cluster/local-server.ts"
import { Claim, type Move, type Refusal, refusalFor } from "../../../../core/runtime/cluster/messages.ts"
import { memberOf } from "../../../../core/runtime/cluster/remote-servers.ts"
import { makeHolder } from "../../../../core/storage/holder.ts"

/**
 * The first server leads, and owns all networks. A server's holder is its address.
 *
 * @param answer gets requests with their target, and returns their refusal
 */
const setUp = Effect.fnUntraced(function* (
  size: number,
  servers: ReadonlyArray<string>,
  answer: (topic: string, network: string, to: string) => Effect.Effect<Refusal | null>,
) {
  const networks = Array.from({ length: size }, (_, i) => ({
    id: `n${i}`,
    load: 1,
    fitness: FITNESS.full,
    pinned: false,
  }))
  const members = servers.map((holder, since) =>
    memberOf(holder, { holder, since, draining: false, present: true, reaches: servers, networks }),
  )
  const owners = new Map(networks.map(({ id }) => [id, servers[0]!]))
  const ask = (server: string, { topic }: typeof Move, { network, to = server }: { network: string; to?: string }) =>
    Effect.tap(answer(topic, network, to), (refusal) => Effect.sync(() => refusal === null && owners.set(network, to)))
  const round = yield* Effect.provideService(makeLeader, Parts, {
    self: { holder: servers[0], members: () => members, entries: new Map(networks.map((one) => [one.id, one])) },
    leases: {
      holderOf: (id: string) => owners.get(id) ?? null,
      refresh: Effect.void,
      untilNextRead: Effect.void,
      refreshSoon: () => {},
    },
    transport: { ask },
  } as unknown as Parts["Service"])
  return {
    owners,
    drain: () => Object.assign(members[0]!, { draining: true }),
    round: (ms: number) => Effect.andThen(round, TestClock.adjust(ms)),
    ownedBy: (server: string) => [...owners.values()].filter((owner) => owner === server).length,
  }
})

const onlyClaims = (topic: string) =>
  Effect.succeed(topic === Claim.topic ? null : refusalFor("its owner is stopping it"))

describe("the leader", () => {
  it.effect("gives a slow server its share of many networks, a few at a time", () =>
    Effect.gen(function* () {
      let [started, ended, mostAtOnce] = [0, 0, 0]
      const slowly = Effect.fnUntraced(function* () {
        mostAtOnce = Math.max(mostAtOnce, ++started - ended)
        yield* Effect.sleep("2 seconds")
        ended++
        return null
      })
      const { round, ownedBy } = yield* setUp(200, ["old", "new"], slowly)
      for (let i = 0; i < 20; i++) yield* round(3_000)
      assert.strictEqual(mostAtOnce, 8)
      assert.approximately(ownedBy("new"), 100, 3)
      assert.strictEqual(started, ownedBy("new"))
    }),
  )

  it.effect("has released networks claimed at once, even if their moves were refused or wait for their turn", () =>
    Effect.gen(function* () {
      const { round, drain, owners, ownedBy } = yield* setUp(8, ["old", "new"], onlyClaims)
      drain()
      yield* round(100)
      assert.strictEqual(ownedBy("new"), 0)
      owners.clear()
      yield* round(1)
      assert.strictEqual(ownedBy("new"), 8)
    }),
  )

  it.effect("turns to another server after a refused claim", () =>
    Effect.gen(function* () {
      const refuse = (_topic: string, _network: string, to: string) =>
        Effect.succeed(to === "old" ? refusalFor("no") : null)
      const { round, owners, ownedBy } = yield* setUp(2, ["old", "new"], refuse)
      owners.clear()
      yield* Effect.andThen(round(1), round(1))
      assert.strictEqual(ownedBy("new"), 2)
    }),
  )

  // Only Linux tells when another process started.
  if (process.platform !== "linux") return

  it.effect("gives nothing to an exited server that still seems connected", () =>
    Effect.gen(function* () {
      // This pid, but another start time.
      const exited = makeHolder().split(" ").with(4, "1").join(" ")
      const { round, owners, ownedBy } = yield* setUp(4, ["old", exited], onlyClaims)
      owners.clear()
      yield* round(1)
      assert.strictEqual(ownedBy("old"), 4)
    }),
  )
})
