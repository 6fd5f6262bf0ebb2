import { Effect } from "effect"
import { networkWaitOf, shortensNetworkWait } from "../../definitions/catalog/network-plugin.ts"
import type { CheckedSet } from "../../definitions/check/definitions.ts"
import { IN_PROGRAM } from "../../definitions/seeds/origins.ts"
import type { EngineParts } from "./apply.ts"

/**
 * Lets this program's actions keep the wait of a network in `resources` that another process has lowered. In a rolling
 * update, the new version may move 12 confirmations from the network to an action, which this version runs without them.
 */
export const keepWaits = Effect.fnUntraced(function* (
  { catalog, plugins, storage }: EngineParts,
  changed: CheckedSet["networks"],
) {
  if (!storage.outbox?.actions.size) return
  for (const { definition } of changed) {
    const { id } = definition
    const before = catalog.networks.get(id)?.definition ?? definition
    const isLowered = shortensNetworkWait(plugins, before, definition)
    if (!isLowered || catalog.keptWaits.has(id) || catalog.seeds.recordOf("network", id)?.path !== IN_PROGRAM) continue
    const wait = networkWaitOf(plugins, before)
    catalog.keptWaits.set(id, wait)
    yield* Effect.logWarning(
      `another process has lowered the confirmations of network ${id}; this program's actions keep ${wait} until it restarts`,
    )
  }
})
