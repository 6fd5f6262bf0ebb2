import { Effect, Layer, Scope } from "effect"
import { type Action, Blockwatcher } from "../../../../core/index.ts"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { addressOf, transfer, TRANSFER } from "../../../../server/devnet/simulated/transfer.ts"
import { heldFaults } from "../../../support/consumer.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { startReceiver } from "../../../support/receiver.ts"
import { heldAt, messagesAt } from "../../../support/resetting-receiver.ts"
import type { Runtime } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"
import type { TestDatabase } from "./databases.ts"

export const logs = (block: number) => [transfer(1, 2, 3, block)]

type SinkId = "resets" | "plain"

/** A chain of five blocks that is watched for two webhooks, one with resets and one without. */
export const makeInstallation = Effect.gen(function* () {
  const chain = new SimulatedChain().mine(5, logs)
  const node = yield* simulatedNode(chain)
  const receiver = yield* startReceiver()
  const sink = (id: SinkId) => ({ id, module: "webhook", config: { url: `${receiver.origin}/${id}` } })
  const config = { chain_id: 1, urls: [node.url], confirmations: 0, start: 1, poll_interval_ms: 50 }
  const network = { id: "net", module: "evm-rpc", config }
  const selector = { kind: "event", address: [addressOf(1)], event: TRANSFER }
  const monitor = { id: "all", network: "net", selector, sinks: ["resets", "plain"] }
  const sinks = [{ ...sink("resets"), resets: true }, sink("plain")] as const

  const faults = (id: SinkId) =>
    heldFaults(
      heldAt(receiver.requests, `/${id}`),
      chain.canonicalLogs(1).map(({ block, hash, index }) => ({ monitor: "all", block, hash, index })),
    )

  const holdsCanonical = waitFor(
    "the sink with resets holds the canonical chain",
    Effect.sync(() => faults("resets")),
    (found) => found.length === 0,
  )

  const start = ({ storage }: TestDatabase, actions: ReadonlyArray<Action<any, never>> = []) => {
    const monitors = [actions.length === 0 ? monitor : { ...monitor, sinks: [...monitor.sinks, "actions"] }]
    const resources = { networks: [network], monitors, sinks }
    return Layer.build(Blockwatcher.layer({ storage, plugins: [evmRpc, webhook], actions, resources }))
  }

  /** The newest block must be higher than any that was read before. */
  const catchUp = (runtime: Runtime) =>
    Effect.andThen(waitForCheckpoint(runtime, "net", chain.head.number), holdsCanonical)

  return {
    chain,
    node,
    receiver,
    network,
    monitor,
    sinks,
    faults,
    holdsCanonical,
    messages: (id: SinkId, type: string) =>
      messagesAt(receiver.requests, `/${id}`).filter((message) => message.type === type),
    start,
    catchUp,
    /** Starts a runtime, lets it catch up, uses it and stops it. */
    run: <A, E, R>(
      database: TestDatabase,
      use: (runtime: Runtime) => Effect.Effect<A, E, R>,
      actions: ReadonlyArray<Action<any, never>> = [],
    ) =>
      Effect.scopedWith((scope) =>
        start(database, actions).pipe(Scope.provide(scope), Effect.tap(catchUp), Effect.flatMap(use)),
      ),
  }
})
