/* The start of a watch in virtual time: the command `watch`, and then the server until its monitors run. */
import { Context, Effect } from "effect"
import { Resources } from "../../../core/index.ts"
import { HOUR_MS } from "../constants.ts"
import { type Plan, PLANS } from "../plans.ts"
import type { ChainName, Deployment } from "./deployment.ts"
import { serve, setUp, startNode } from "./newcomer.ts"
import type { VirtualTime } from "./virtual-time.ts"

/** A node that refuses nothing but traces. */
export const UNLIMITED: Plan = { prices: { "*": 0 }, lacks: PLANS.alchemy.lacks }

/**
 * Watches all addresses of a deployment, and waits up to three hours until each is inspected and all monitors run.
 *
 * @param expected the ids of monitors to wait for, even if the first inspections do not bring them
 */
export const startWatch = Effect.fnUntraced(function* (
  time: VirtualTime,
  plan: Plan,
  name: ChainName,
  deployment: Deployment,
  expected: ReadonlyArray<string> = [],
) {
  const { chain, url, meter } = yield* startNode(time, plan, name, deployment)
  const startedAt = time.now()
  const costSoFar = () => ({ ms: time.now() - startedAt, units: meter.spent, calls: new Map(meter.counts) })
  const printed = yield* setUp(url, [
    ["watch", ...deployment.safes.map(({ address }) => address), ...deployment.vaults],
  ])
  const ofCommand = costSoFar()
  const server = yield* serve(time, url)
  const resources = Context.get(server.engine, Resources)
  for (;;) {
    yield* Effect.sleep("2 seconds")
    const isOverdue = costSoFar().ms > 3 * HOUR_MS
    if (!isOverdue && (yield* resources.watches)[0]!.addresses.some(({ inspectedAt }) => inspectedAt === null)) continue
    const monitors = yield* resources.monitors
    const running = monitors.flatMap(({ id, effectiveFrom }) => (effectiveFrom === null ? [] : id)).toSorted()
    if (isOverdue || (running.length === monitors.length && expected.every((id) => running.includes(id))))
      return { ...server, chain, printed, running, ofCommand, inAll: costSoFar() }
  }
})
