import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import evmRpc, { evmFunction } from "../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { TRANSFER, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { makeHarness } from "./harness.ts"

const postgres = postgresServer()

it.live("a network moves to the server that has its function, which reads what the other could not", () =>
  Effect.gen(function* () {
    const chain = new SimulatedChain().mine(1)
    const node = yield* simulatedNode(chain)
    const asked = new Set<bigint>()
    const worth = evmFunction({
      signature: "function worth(uint256 n) returns (bool)",
      run: ([n]) => asked.add(n).has(n),
    })
    const { start } = yield* makeHarness(postgres.server, 0)
    const first = yield* start({ plugins: [evmRpc, worth] })
    const config = { chain_id: 1, url: node.url, confirmations: 0, poll_interval_ms: 50, start: 1 }
    const plain = { id: "plain", network: "n", selector: { kind: "event", event: TRANSFER }, sinks: [] }
    const reads = { x: { plugin: "worth", args: ["$args.value"] } }
    yield* first.resources.putNetwork({ id: "n", module: "evm-rpc", config })
    yield* first.resources.putMonitor(plain)
    yield* first.resources.putMonitor({ ...plain, id: "usd", selector: { ...plain.selector, reads } })
    yield* waitForCheckpoint(first.runtime, "n", 1)
    yield* first.stop

    const lacking = yield* start({ plugins: [evmRpc] })
    const errorAt = ({ resources }: typeof first) => Effect.map(resources.monitorsById(["usd"]), ([one]) => one!.error)
    chain.mine(1, [transfer(1, 2, 3, 7)])
    yield* waitForCheckpoint(lacking.runtime, "n", 2)
    assert.match((yield* errorAt(lacking))!, /no plugin is named "worth".*block 2 was skipped/)
    const fit = yield* start({ plugins: [evmRpc, worth] })
    yield* waitUntil("the missed event is read", () => asked.has(7n))
    yield* waitFor("the error has ended", errorAt(fit), (error) => error === null)
  }),
)
