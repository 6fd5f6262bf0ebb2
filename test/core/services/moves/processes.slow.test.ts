import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { layerPostgres, Storage } from "../../../../core/index.ts"
import { releaseNewDatabase } from "../../../support/hold.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { networkNow, resourcesOf, runOver } from "../../../support/runtime.ts"
import { newDatabase } from "../../../support/shared-postgres.ts"
import { waitFor } from "../../../support/wait.ts"
import { evm, filesOf, makeService, startIn } from "./service.ts"

it.live("a move pauses a network in another process, also if the monitor's matches are pruned", () =>
  Effect.gen(function* () {
    const [chain, url] = [yield* evm(), yield* newDatabase]
    const { network, monitor, on, pay } = yield* makeService(chain)
    const connect = Effect.map(Layer.build(layerPostgres({ url })), Context.get(Storage))
    const options = { plugins: [chain.plugin], settings: { feedRetention: 1, journalDepth: 1 } }
    const onlyFirst = { sinks: [], predicate: "args.value == 1" }
    const head = pay(8)
    const storage = yield* connect
    const seeds = filesOf({
      networks: [network("old", 1), network("new", 1)],
      monitors: [monitor("old", onlyFirst), monitor("old", { id: "all", sinks: [] })],
    })
    const owner = yield* runOver(storage, { ...options, seeds })
    yield* releaseNewDatabase(owner)
    yield* waitForCheckpoint(owner, "old", head)
    assert.deepStrictEqual(yield* storage.lastMatches("old", "all", ""), { any: head, withoutPayment: head })
    yield* waitFor("the match is pruned", storage.lastMatches("old", "deposits", ""), ({ any }) => any === -1)

    const other = yield* runOver(yield* connect, { ...options, seeds: filesOf(on("new", 1, onlyFirst)) })
    const { error } = yield* waitFor("it is paused", networkNow(owner, "new"), ({ state }) => state === "PAUSED")
    assert.strictEqual(startIn(error!), head + 1)
    yield* resourcesOf(other).putNetwork(network("new", head + 1))
    yield* waitForCheckpoint(owner, "new", pay())
    assert.strictEqual((yield* storage.lastMatches("new", "deposits", "")).any, -1)
  }),
)
