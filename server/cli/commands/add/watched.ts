import { Effect, Predicate } from "effect"
import { type PlacedMonitor, previewMonitors, type Subject } from "../../../../core/alarms/for-server.ts"
import { pastedId } from "../../../../core/base/for-server.ts"
import type { WatchSeed } from "../watch/file.ts"

/** All strings within a selector, at any depth. Each source has its own keys for addresses. */
const stringsIn = (value: unknown): ReadonlyArray<string> => {
  if (Predicate.isString(value)) return [value]
  return Predicate.isObjectOrArray(value) ? Object.values(value).flatMap(stringsIn) : []
}

/** The watch that lists the inspected address, if any. */
export const watchOf = ({ network, address }: Subject["inspection"], watches: ReadonlyArray<WatchSeed>) =>
  watches.find(({ addresses }) =>
    addresses.some(
      (entry) => entry.network === network && pastedId(entry.address).toLowerCase() === address.toLowerCase(),
    ),
  )

/**
 * By id, the watch that derives each of these monitors. A file would take such a monitor from it. Only the address itself
 * and its controllers are looked for in the watches, since any other would cost an inspection.
 */
export const derivedBy = Effect.fnUntraced(function* (
  subject: Subject,
  watches: ReadonlyArray<WatchSeed>,
  monitors: ReadonlyArray<PlacedMonitor>,
) {
  const { resources, inspection } = subject
  const controllers = monitors.flatMap(({ upkeep, definition }) => (upkeep?.isOfController ? definition.selector : []))
  const named = new Set([inspection.address, ...stringsIn(controllers)].map((text) => text.toLowerCase()))
  const derived = new Map<string, string>()
  for (const watch of watches) {
    for (const entry of watch.addresses.filter(({ network }) => network === inspection.network)) {
      const address = pastedId(entry.address)
      if (!named.has(address.toLowerCase())) continue
      const isOwn = address.toLowerCase() === inspection.address.toLowerCase()
      const found = isOwn ? inspection : yield* resources.inspectAddress(entry.network, address)
      const preview = yield* previewMonitors({ ...subject, inspection: found }, watch, entry)
      for (const { definition } of preview.monitors) derived.set(definition.id, watch.id)
    }
  }
  return derived
})
