import { Context, Effect } from "effect"
import { faults, type SinkEvent, Seeds } from "../../../core/index.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import { anvil } from "../../support/anvil.ts"
import { rpcProxy } from "../../support/rpc-proxy.ts"
import { resourcesOf, type Runtime, startRuntime } from "../../support/runtime.ts"
import { StandardContracts } from "../../support/standard-contracts.ts"
import { waitFor } from "../../support/wait.ts"
import { networkOf } from "../../support/watch-harness.ts"

const helpersOf = (runtime: Runtime) => {
  const resources = resourcesOf(runtime)
  const addresses = Effect.map(resources.watches, (all) => all.flatMap((watch) => watch.addresses))
  const monitors = Effect.map(resources.monitors, (all) => new Map(all.map((one) => [one.id, one])))
  return {
    resources,
    seeds: Context.get(runtime, Seeds),
    addresses,
    monitors,
    faults: Effect.provideContext(faults, runtime),
    /** Waits for a monitor whose id has this text, and returns it. */
    monitor: (part: string, isRight: (json: string) => boolean = () => true) =>
      waitFor(
        `there is a right monitor ${part}`,
        Effect.map(resources.monitors, (all) => all.find(({ id }) => id.includes(part))),
        (one) => one !== undefined && isRight(JSON.stringify(one)),
      ).pipe(Effect.map((one) => one!)),
  }
}

/** A chain, and runtimes whose matches all go to `told`. */
export const startMiningChain = Effect.gen(function* () {
  const chain = yield* anvil()
  // Monitors take effect, and read values, at new blocks. One failed request must not end the mining unnoticed.
  yield* Effect.forkScoped(
    Effect.forever(
      Effect.delay(
        Effect.ignore(
          Effect.tryPromise(() => chain.mine(1)),
          { log: true },
        ),
        250,
      ),
    ),
  )
  const node = yield* rpcProxy(chain.url)
  const told: Array<Extract<SinkEvent, { type: "match" }>> = []
  const deliver = (event: SinkEvent) => Effect.sync(() => void (event.type === "match" && told.push(event)))
  const resources = {
    networks: [networkOf(node.url)],
    sinks: [{ id: "out", deliver }],
    routes: [{ id: "all", match: {}, sinks: ["out"] }],
  }
  const start = (options: Pick<Parameters<typeof startRuntime>[0], "path" | "seeds" | "startAfter"> = {}) =>
    Effect.map(startRuntime({ plugins: [evmRpc], resources, ...options }), helpersOf)
  return { chain, node, contracts: new StandardContracts(chain), told, start }
})
