import { levelsOf, type MonitorDefinition } from "../../model/resource.ts"
import type { Catalog } from "../catalog/catalog.ts"

/**
 * The silences of monitors, addresses or watches that select nothing once these monitors are gone. Each would be a fault
 * until it expires. A silence of a whole network or of a label stays, because it is also meant for later monitors.
 */
export const silencesEndedBy = ({ monitors, silences }: Catalog, gone: ReadonlySet<string>): ReadonlySet<string> => {
  const silencesOf = (monitor: MonitorDefinition) =>
    levelsOf(monitor).flatMap((level) => silences.of(level).map(({ id }) => id))
  const namesSome = (id: string) => {
    const { match } = silences.all.get(id)!.definition
    return (match.monitors ?? match.addresses ?? match.watches) !== undefined
  }
  const ended = new Set([...gone].flatMap((id) => silencesOf(monitors.get(id)!.stored.definition)).filter(namesSome))
  for (const { stored } of monitors.values()) {
    if (ended.size === 0) break
    if (!gone.has(stored.definition.id)) for (const id of silencesOf(stored.definition)) ended.delete(id)
  }
  return ended
}
