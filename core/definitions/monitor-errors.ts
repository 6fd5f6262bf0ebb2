import { Result } from "effect"
import { problemText } from "../model/problem.ts"
import type { MonitorEntry } from "./catalog.ts"

/** Joins distinct texts; null if there are none. */
export const joined = (texts: ReadonlyArray<string | null | undefined>): string | null =>
  [...new Set(texts)].filter((text) => text != null).join("; ") || null

/** Why a monitor misses events that it should see. A normal wait is not among them. */
export const errorsWithoutWaits = ({ active, suspended, error }: MonitorEntry): ReadonlyArray<string> => {
  if (Result.isFailure(active)) return active.failure.map(problemText).concat(suspended?.skipped.error ?? [])
  const { findings, skipped, lists } = active.success.compiled
  // The source may have reported the cause of a dead letter or a skip while it still retried.
  const found = findings.problems("error").filter((text) => ![error, skipped.error].some((one) => one?.endsWith(text)))
  return [error, ...found, skipped.error, ...(lists?.errors.values() ?? [])].filter((text) => text !== null)
}

/** A monitor's `error`: why it misses events, and what it waits for. */
export const errorOf = (entry: MonitorEntry): string | null =>
  joined([entry.waitsFor, ...errorsWithoutWaits(entry), Result.getOrUndefined(entry.active)?.compiled.lists?.searching])

export interface MonitorError {
  readonly monitor: string
  readonly error: string
}

/** The enabled monitors that miss events. */
export const errorsByNetwork = (monitors: Iterable<MonitorEntry>): ReadonlyMap<string, ReadonlyArray<MonitorError>> => {
  const byNetwork = new Map<string, Array<MonitorError>>()
  for (const entry of monitors) {
    const { id: monitor, network, enabled } = entry.stored.definition
    const error = enabled ? joined(errorsWithoutWaits(entry)) : null
    if (error === null) continue
    if (!byNetwork.has(network)) byNetwork.set(network, [])
    byNetwork.get(network)!.push({ monitor, error })
  }
  return byNetwork
}
