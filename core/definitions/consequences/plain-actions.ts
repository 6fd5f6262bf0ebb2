/* Only `Action.whileStanding` counts a payment once. Any other action gets every match and retraction, in any order. */
import { Effect } from "effect"
import type { Catalog } from "../catalog/catalog.ts"
import type { MonitorSubscriber } from "../check/subscribers.ts"
import { reportsPayments } from "../warnings/counted-once.ts"

/** The subscriptions that were logged. A start stores some monitors and then looks at all, so it meets those twice. */
const logged = new WeakSet<MonitorSubscriber>()

/**
 * Logs each `Action.make` and `Action.async` that takes the payments of these monitors, once in a runtime's life. The
 * level is Info, because such an action is right if it only sends a mail, and no key can say so.
 */
export const logPlainActions = Effect.fnUntraced(function* (catalog: Catalog, monitors: Iterable<string>) {
  for (const id of monitors) {
    for (const subscriber of catalog.subscribers.get(id) ?? []) {
      const { action } = subscriber
      if (action === undefined || action.standing === true || logged.has(subscriber)) continue
      const monitor = catalog.monitors.get(id)
      if (!monitor?.stored.definition.enabled || !reportsPayments(monitor)) continue
      logged.add(subscriber)
      yield* Effect.logInfo(
        `action ${action.name}: it takes the payments of monitor ${id}, but Action.make and Action.async run for every ` +
          "match, so it can credit a payment twice if two monitors report it or a reorg moves it; if it credits " +
          "payments, define it with Action.whileStanding, which applies each payment once and reverts it after a reorg",
      )
    }
  }
})
