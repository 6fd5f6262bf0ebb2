import { Effect } from "effect"
import { anvil } from "../../../../support/anvil.ts"
import { waitForCheckpoint } from "../../../../support/network.ts"
import { resourcesOf, startRuntime } from "../../../../support/runtime.ts"
import { StandardContracts } from "../../../../support/standard-contracts.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { wait } from "../../../../support/wait.ts"

export const IDLE = "idle"

/** A node, and a runtime whose network `local` follows it with the ABI services off. */
export const startInspector = Effect.gen(function* () {
  const node = yield* anvil()
  const runtime = yield* startRuntime({ plugins: [evmRpc] })
  const resources = resourcesOf(runtime)
  const configure = (changes: object = {}) =>
    resources.putNetwork({
      id: "local",
      module: "evm-rpc",
      config: {
        chain_id: 31337,
        url: node.url,
        confirmations: 0,
        poll_interval_ms: 50,
        abi_services: false,
        ...changes,
      },
    })
  yield* configure()
  const inspect = (address: string) => resources.inspectAddress("local", address)
  const generate = (address: string, preset: string, values: object = {}) =>
    Effect.flatMap(inspect(address), (inspection) => resources.generateMonitors(inspection, preset, values))
  /** Takes the network past all that has happened, so that a monitor which is put next sees none of it. */
  const catchUp = Effect.gen(function* () {
    // Without a monitor, the network does not move.
    const idle = { selector: { kind: "block" }, predicate: "block.number < 0" }
    yield* resources.putMonitor({ id: IDLE, network: "local", ...idle, sinks: [] })
    const head = yield* wait(() => node.mine(1).then(() => node.client.getBlockNumber()))
    yield* waitForCheckpoint(runtime, "local", Number(head))
  })
  return { node, chain: new StandardContracts(node), runtime, resources, configure, inspect, generate, catchUp }
})
