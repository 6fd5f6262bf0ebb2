import { Clock, Effect, Latch } from "effect"
import type { LocalNetwork } from "../../cluster/placement.ts"
import { readinessOf } from "../readiness.ts"
import { SupervisedNetwork } from "../supervised-network.ts"

/** How long a server avoids a network whose source was FAILED on it, unless the network's definition changes. */
const AVOID_FAILED_MS = 3_600_000

/** Presents a supervised network to the cluster. */
export const makeLocalNetwork = Effect.fnUntraced(function* (isOwned: () => boolean) {
  const { network, catalog, sinks, condition, mailbox, metrics } = yield* SupervisedNetwork
  const clock = yield* Clock.Clock
  const revision = () => catalog.networks.get(network)?.revision
  let failed: { readonly revision: unknown; readonly at: number } | null = null
  let checked: { readonly refreshes: number; readonly obstacle: string | null } | null = null

  const findObstacle = (): string | null => {
    const readiness = readinessOf(catalog, sinks, network)
    if (readiness._tag === "Ready") return readiness.without[0] ?? null
    return readiness._tag === "Waiting" && readiness.idle ? null : readiness.reason
  }

  const obstacle = () => {
    const { refreshes } = condition
    if (checked?.refreshes !== refreshes) checked = { refreshes, obstacle: findObstacle() }
    return checked.obstacle
  }

  return {
    isOwned,
    isEnding: () => condition.ending !== null,
    isBusy: () => catalog.rechecking.has(network),
    obstacle,
    hasFailed: () => {
      const now = clock.currentTimeMillisUnsafe()
      if (condition.pipeline !== null) {
        failed = condition.failure === null || obstacle() !== null ? null : { revision: revision(), at: now }
      }
      return failed !== null && failed.revision === revision() && now - failed.at < AVOID_FAILED_MS
    },
    work: () => ({
      events: metrics.total("events"),
      matches: metrics.total("matches") + metrics.total("gateHits"),
      waiting: condition.backlogs.reduce((sum, { deliveries }) => sum + deliveries, 0),
    }),
    handOver: Effect.fnUntraced(function* (to: string) {
      if (!isOwned() || condition.ending !== null) return
      const { done } = (condition.move ??= { to, done: Latch.makeUnsafe() })
      yield* Effect.uninterruptible(mailbox.send({ _tag: "Move" }))
      yield* done.await
    }),
  } satisfies LocalNetwork
})
