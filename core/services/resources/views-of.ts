import { because, type Condition, errorFrom } from "../../model/condition.ts"
import type { JsonObject } from "../../model/fields.ts"
import { UNSAMPLED } from "../../model/network-gap.ts"
import type { NetworkDefinition, SinkDefinition } from "../../model/resource.ts"
import { unshared } from "../../model/shared-json.ts"
import { shownConfig } from "../../plugin/secrets/mask.ts"
import type { Stored } from "../../storage/stored.ts"
import { confirmationsWarnings } from "../../definitions/warnings/confirmations.ts"
import type { Catalog, MonitorEntry } from "../../definitions/catalog/catalog.ts"
import { errorOf, joined, onlyWaits } from "../../definitions/catalog/monitor-errors.ts"
import type { Rule } from "../../definitions/catalog/routing.ts"
import { ruleWarnings } from "../../definitions/warnings/rules.ts"
import { type Surroundings, warningsOf } from "../../definitions/warnings/warnings.ts"
import type { SinkHandle } from "../../flow/sinks/sink-handle.ts"
import type { NetworkActivity } from "../../runtime/network/network-condition.ts"
import { lagInBlocks } from "../../runtime/network/lag/view.ts"
import type { MonitorView, NetworkView, RuleStatus, SinkView } from "../../definitions/views.ts"
import { isChain } from "../../definitions/catalog/is-chain.ts"

export const notStarted: NetworkActivity = {
  state: "STARTING",
  conditions: [],
  waitingFor: null,
  warning: null,
  checkpoint: null,
  head: null,
  isHeadStale: false,
  lagSeconds: null,
  isLate: false,
  inFlightEvents: 0,
  backlogs: [],
  orphans: [],
}

export const errorView = (conditions: ReadonlyArray<Condition>) => ({
  error: errorFrom(conditions),
  errorCode: conditions[0]?.code ?? null,
})

export const activityView = (activity: NetworkActivity) => {
  const { conditions, backlogs: _, orphans: __, gaps = [], isHeadStale, ...shownActivity } = activity
  const { head, checkpoint } = activity
  const lag = lagInBlocks(head, checkpoint?.cursor, isHeadStale)
  const warning = joined([activity.warning, ...gaps.flatMap(({ id, text }) => (id === UNSAMPLED ? [] : text))])
  return { ...shownActivity, ...errorView(conditions), warning, lag }
}

export const networkView = (
  { plugins, catalog }: Pick<Surroundings, "plugins" | "catalog">,
  { definition, revision }: Stored<NetworkDefinition>,
  activity: NetworkActivity = notStarted,
  deadLetterCount: number,
): NetworkView => ({
  ...definition,
  config: shownConfig(definition.config, plugins.source(definition.module)),
  revision,
  ...activityView(activity),
  ...(!isChain(catalog, definition.id) && { isChain: false }),
  deadLetterCount,
})

export const monitorView = (around: Surroundings, entry: MonitorEntry, now: number): MonitorView => ({
  ...entry.stored.definition,
  selector: unshared(entry.stored.definition.selector) as JsonObject,
  sinks: entry.stored.definition.sinks ?? [],
  ...(entry.stored.definition.sinks?.length === 0 && { needsNoSink: true }),
  effectiveSinks: around.catalog.effectiveSinks(entry.stored.definition),
  revision: entry.stored.revision,
  effectiveFrom: entry.effectiveFrom,
  error: errorOf(entry),
  ...(onlyWaits(entry) && { isWaiting: true }),
  ...warningsOf(around, entry, now),
  ...watchOf(around.catalog, entry.stored.definition.id),
})

const watchOf = ({ watches }: Catalog, monitor: string) =>
  watches.isDerived(monitor) && { watch: watches.ownersOf(monitor)[0]!.watch }

export const ruleViews = <D extends Rule>(
  catalog: Catalog,
  rules: ReadonlyArray<Stored<D>>,
): ReadonlyArray<D & RuleStatus> => {
  const warnings = ruleWarnings(
    catalog,
    rules.map(({ definition }) => definition),
  )
  return rules.map(({ definition, revision }, i) => ({ ...definition, revision, warning: joined(warnings[i]!) }))
}

export const sinkView = (
  { catalog, plugins, sinks }: Surroundings,
  { definition, revision }: Stored<SinkDefinition>,
): SinkView => {
  const warning = joined(confirmationsWarnings(catalog, definition))
  return {
    ...definition,
    config: shownConfig(definition.config, plugins.sink(definition.module)),
    revision,
    ...sinkState(sinkConditions(sinks.handle(definition.id))),
    ...(warning !== null && { warning }),
  }
}

/**
 * The condition of a sink, if it has one. A failure takes precedence over a pause, because resuming alone would not fix
 * it.
 */
export const sinkConditions = ({ error, paused, blocked }: SinkHandle): ReadonlyArray<Condition> => {
  if (error !== null) return [{ code: "sink_failed", detail: error, ...(paused !== null && { paused }) }]
  return paused === null ? because("sink_blocked", blocked) : because("sink_paused", paused)
}

export const sinkState = (conditions: ReadonlyArray<Condition>): Pick<SinkView, "state" | "error"> => {
  const code = conditions[0]?.code
  const state = code === "sink_failed" ? "FAILED" : code === "sink_paused" ? "PAUSED" : "RUNNING"
  return { state, error: errorFrom(conditions) }
}
