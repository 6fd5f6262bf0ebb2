import { Effect } from "effect"
import { counted } from "../../base/format.ts"
import { readWaitingEvents, type Waiting, type WaitingEvents } from "../../flow/ownership/waiting-events.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { Storage } from "../../storage/storage.ts"
import type { Catalog } from "../catalog/catalog.ts"
import type { CheckedSet } from "../check/definitions.ts"
import { unreadRanges } from "./unread-blocks.ts"

interface Parts {
  readonly catalog: Catalog
  readonly storage: Storage["Service"]
  readonly plugins: Plugins["Service"]
}

export const waitingText = ({ count }: Waiting): string =>
  counted(count, "event that waits for its reads", "events that wait for their reads")

/**
 * The events of these monitors that wait for a read, on whichever server. Samples are left out, because the next one tells more.
 *
 * @param live the count of a network that runs in this process
 */
export const waitingEventsOf = Effect.fnUntraced(function* (
  { catalog, storage, plugins }: Parts,
  monitors: Iterable<string>,
  live?: (network: string) => WaitingEvents | null | undefined,
) {
  const byNetwork = new Map<string, WaitingEvents>()
  const found = new Map<string, Waiting>()
  for (const id of monitors) {
    const { stored, active } = catalog.monitors.get(id) ?? {}
    if (!stored?.definition.enabled || (active?._tag === "Success" && active.success.compiled.samples)) continue
    const { network } = stored.definition
    if (!byNetwork.has(network)) {
      const plugin = plugins.source(catalog.networks.get(network)?.definition.module ?? "")
      byNetwork.set(network, live?.(network) ?? (yield* readWaitingEvents(storage, network, plugin)))
    }
    const waiting = byNetwork.get(network)!.of(id)
    if (waiting.count > 0) found.set(id, waiting)
  }
  return found
})

/** Says which monitors a change disables or moves while they lack events, and how to get their matches all the same. */
export const droppedEvents = Effect.fnUntraced(function* (parts: Parts, { monitors }: Pick<CheckedSet, "monitors">) {
  const { catalog } = parts
  const leaving = monitors.flatMap(({ stored: { definition } }) => {
    const { id, enabled, network } = definition
    return enabled && catalog.monitors.get(id)?.stored.definition.network === network ? [] : [id]
  })
  const waits = Array.from(yield* waitingEventsOf(parts, leaving), ([id, waiting]) => ({
    id,
    from: waiting.from,
    what: waitingText(waiting),
  }))
  const skips = leaving.flatMap((id) => {
    const entry = catalog.monitors.get(id)
    const starts = entry?.stored.definition.enabled ? unreadRanges(entry).map(({ from }) => from) : []
    return starts.length === 0 ? [] : [{ id, from: Math.min(...starts), what: "blocks that were skipped for it" }]
  })
  return [...waits, ...skips].map(({ id, from, what }) => {
    const { definition } = catalog.monitors.get(id)!.stored
    const sinks = catalog.effectiveSinks(definition).map((sink) => ` --sink ${sink}`)
    const command = `blockwatcher backfill ${id} --from ${from}${sinks.join("")}`
    return `monitor "${id}" gives up ${what}. To get their matches, run \`${command}\` while it is enabled on network "${definition.network}"`
  })
})
