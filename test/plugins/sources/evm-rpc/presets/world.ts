import { Effect } from "effect"
import { anvil } from "../../../../support/anvil.ts"
import { resourcesOf, startRuntime } from "../../../../support/runtime.ts"
import { StandardContracts } from "../../../../support/standard-contracts.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"

/** A node, and a runtime whose network `local` follows it with the ABI services off. */
export const startWorld = Effect.gen(function* () {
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
  return { node, chain: new StandardContracts(node), runtime, resources, configure, inspect, generate }
})

export const wait = Effect.promise
