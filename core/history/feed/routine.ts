/* Tells a program's ordinary work, such as its deposits, from warnings that somebody should read. */
import { Effect, Result } from "effect"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { idOf, type MonitorEntry } from "../../definitions/catalog/monitor-table.ts"
import { isHostDefinition } from "../../definitions/sinks/host-sink.ts"
import type { SinkDefinition } from "../../model/resource.ts"
import { OUTBOX_SINK } from "../../storage/events.ts"
import type { Storage } from "../../storage/storage.ts"
import { type MatchCountsRequest, monitorsOf, stepsOf, sumCounts, withTimes } from "./match-counts.ts"

/** Looks up the definition of a sink. */
export type FindSink = (id: string) => SinkDefinition | undefined

const isOfProgram = (sink: SinkDefinition | undefined): boolean =>
  sink !== undefined && (sink.module === OUTBOX_SINK || isHostDefinition(sink))

/**
 * Whether a monitor only hands events to a program, so that its matches are warnings by default alone. Any sign of an
 * alarm counts against that: a severity, a gate, samples of state, or a sink that is neither an action nor a function.
 */
export const isRoutine = (catalog: Catalog, findSink: FindSink, monitor: MonitorEntry | undefined): boolean => {
  if (monitor === undefined || Result.isFailure(monitor.active)) return false
  const { definition } = monitor.stored
  if (definition.severity != null || definition.gate != null || monitor.active.success.compiled.samples) return false
  const sinks = catalog.effectiveSinks(definition)
  return sinks.length > 0 && sinks.every((sink) => isOfProgram(findSink(sink)))
}

/** Counts the matches of routine monitors in each step. They are a part of the step's warnings. */
export const countRoutine = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  catalog: Catalog,
  findSink: FindSink,
  request: MatchCountsRequest,
) {
  const steps = yield* stepsOf(request)
  const { revisions } = catalog.monitors
  yield* revisions.load(storage)
  // Matches of a former severity are not among the warnings, so they would cancel those of other monitors.
  const hasOnlyWarnings = ({ stored: { definition } }: MonitorEntry) =>
    revisions.severitiesOf(definition.network, definition.id).every((severity) => severity === "warning")
  const routine = monitorsOf(catalog.monitors, request).filter(
    (one) => isRoutine(catalog, findSink, one) && hasOnlyWarnings(one),
  )
  return withTimes(steps, yield* sumCounts(storage, routine.map(idOf), steps))
})
