import { Effect } from "effect"
import type { SinkEvent } from "../../../../../core/index.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import type { StateSelector } from "../../../../../plugins/sources/evm-rpc/selectors/state.ts"
import { type ChainOptions, SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import type { SimulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { asksForState } from "../../../../../server/devnet/simulated/state.ts"
import { addressOf } from "../../../../../server/devnet/simulated/transfer.ts"
import { waitForBlock } from "../../../../support/network.ts"
import { openStorage, resourcesOf, runOver } from "../../../../support/runtime.ts"
import { quick } from "../driver.ts"

export const assetsOf = (address: string) => ({ address, function: "function totalAssets() view returns (uint256)" })

/** Samples `reads.x` at every block. */
export const stateOf = (more: Partial<StateSelector> = {}): StateSelector => ({
  kind: "state",
  every: 1,
  reads: { x: assetsOf(more.each === undefined ? addressOf(0) : "$key") },
  ...more,
})

/** A chain on which every read of the address A at block N gives 1000 A + N. */
export const countingChain = (options: ChainOptions = {}) =>
  new SimulatedChain({ state: ({ address }, { number }) => 1000n * BigInt(address) + BigInt(number), ...options })

/** Counts the HTTP requests that read state. */
export const countStateRequests = (node: SimulatedNode) => {
  const counter = { requests: 0 }
  node.misbehave({
    name: "counts",
    says: "counts requests",
    respond: (calls) => {
      if (calls.some(({ method, params }) => asksForState(method, params))) counter.requests++
      return undefined
    },
  })
  return counter
}

export const monitorOf = (id: string, selector: unknown, more: object = {}) => ({
  id,
  network: "net",
  selector,
  sinks: ["mine"],
  ...more,
})

/** Applies matches and retractions in order. */
export class Receiver {
  readonly held = new Map<string, { readonly monitor: string; readonly event: any }>()
  readonly retracted: Array<any> = []

  readonly deliver = (message: SinkEvent) =>
    Effect.sync(() => {
      if (message.type === "match") this.held.set(message.id, { monitor: message.monitor, event: message.event })
      if (message.type !== "retracted") return
      this.retracted.push(this.held.get(message.match_id)?.event)
      this.held.delete(message.match_id)
    })

  of(monitor: string): Array<any> {
    return [...this.held.values()].flatMap((one) => (one.monitor === monitor ? [one.event] : []))
  }
}

/** Starts a runtime with the network `net`. */
export const watch = Effect.fnUntraced(function* (
  receiver: Receiver,
  config: object,
  monitors: ReadonlyArray<ReturnType<typeof monitorOf>>,
  path = ":memory:",
) {
  const storage = yield* openStorage(path)
  const runtime = yield* runOver(storage, {
    plugins: [evmRpc],
    resources: {
      networks: [{ id: "net", module: "evm-rpc", config: { ...quick, ...config } }],
      sinks: [{ id: "mine", deliver: receiver.deliver }],
      monitors,
    },
  })
  const resources = resourcesOf(runtime)
  return {
    runtime,
    resources,
    reached: (block: number) => waitForBlock(runtime, storage, "net", block),
    monitor: (id: string) => Effect.map(resources.monitors, (all) => all.find((one) => one.id === id)!),
  }
})
