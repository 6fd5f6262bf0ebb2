import { assert, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { Feed } from "../../../../../../core/index.ts"
import evmRpc from "../../../../../../plugins/sources/evm-rpc/index.ts"
import { TRANSFER } from "../../../../../../server/devnet/simulated/transfer.ts"
import { assertWithin, recordCalls } from "../../../../../core/history/backtest/support.ts"
import { makeHarness } from "../../../../../core/runtime/cluster/harness.ts"
import { postgresServer } from "../../../../../support/postgres-server.ts"
import { waitFor, waitUntil } from "../../../../../support/wait.ts"
import { monitorOf } from "../../sampling/watch.ts"
import { SAMPLES, twoChains } from "./support.ts"

const postgres = postgresServer()

it.live("a read on a network of another server shares the requests_per_second of its owner", () =>
  Effect.gen(function* () {
    const { net, base, baseNode, networkOf } = yield* twoChains()
    const times = recordCalls(baseNode)
    const { start } = yield* makeHarness(postgres.server, 0)
    const servers = [yield* start({ plugins: [evmRpc] }), yield* start({ plugins: [evmRpc] })]
    const { resources, runtime } = servers[0]!
    base.mine(200)
    yield* resources.putNetwork(networkOf("net"))
    yield* resources.putNetwork(networkOf("base", { requests_per_second: 40, poll_interval_ms: 100, start: "latest" }))
    yield* resources.putMonitor(monitorOf("own", { kind: "event", event: TRANSFER }, { network: "base", sinks: [] }))
    yield* resources.putMonitor(monitorOf("m", SAMPLES, { sinks: [] }))
    yield* waitUntil("each server has one", () => servers.every(({ owned }) => owned().length === 1))
    yield* waitFor("both run", resources.networks, (all) => all.every(({ state }) => state === "RUNNING"))
    net.mine(20)
    const found = Context.get(runtime, Feed).matches({ first: 100, after: "0" })
    const { items } = yield* waitFor("all match", found, (page) => page.items.length === 21)
    assert.deepStrictEqual(
      items.map(({ match }: any) => Number(match.event.reads.there)),
      Array.from({ length: 21 }, (_, i) => 6 * i),
    )
    assertWithin(40, times)
  }),
)
