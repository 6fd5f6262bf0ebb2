import { Result } from "effect"
import { problemText } from "../model/problem.ts"
import type { Catalog, MonitorEntry } from "./catalog.ts"

/** Joins distinct texts; null if there are none. */
export const joined = (texts: ReadonlyArray<string | null | undefined>): string | null =>
  [...new Set(texts)].filter((text) => text != null).join("; ") || null

/** Why a monitor misses events that it should see. A normal wait is not among them. */
export const faultsOf = ({ active, error }: MonitorEntry): ReadonlyArray<string> => {
  if (Result.isFailure(active)) return active.failure.map(problemText)
  const { findings, skipped, lists } = active.success.compiled
  return [error, ...findings.problems("error"), skipped.error, ...(lists?.errors.values() ?? [])].filter(
    (text) => text !== null,
  )
}

/** A monitor's `error`: its faults, and what it waits for. */
export const errorOf = (entry: MonitorEntry): string | null =>
  joined([entry.waitsFor, ...faultsOf(entry), Result.getOrUndefined(entry.active)?.compiled.lists?.searching])

export interface MonitorFault {
  readonly monitor: string
  readonly error: string
}

/** The enabled monitors that have a fault, by network. */
export const monitorFaults = (catalog: Catalog): ReadonlyMap<string, ReadonlyArray<MonitorFault>> => {
  const faults = [...catalog.monitors.values()].flatMap((entry) => {
    const { id: monitor, network, enabled } = entry.stored.definition
    const error = enabled ? joined(faultsOf(entry)) : null
    return error === null ? [] : [{ network, fault: { monitor, error } }]
  })
  const byNetwork = Map.groupBy(faults, ({ network }) => network)
  return new Map([...byNetwork].map(([network, some]) => [network, some.map(({ fault }) => fault)]))
}
