/*
 * What `server` may import of this layer. It also has the parts of lower layers that load much of the runtime, because
 * every command would pay for them in the entry files of those layers.
 */
export { monitorProblems } from "../definitions/compile/monitor.ts"
export { HeldRemovals } from "../definitions/seeds/held-removals.ts"
export { WaitsShortened } from "../definitions/seeds/shorter-waits.ts"
export { AlwaysLogsRisks } from "../definitions/warnings/payment-risks.ts"
export { MAX_STEPS } from "../history/feed/match-counts.ts"
export { Plugins } from "../plugin/registry.ts"
export {
  Activity,
  type CountRange,
  type MatchCount,
  type MonitorActivity,
  type SinkActivity,
  type StreamScan,
  type UnconfirmedMatches,
} from "./activity.ts"
export { AuditLog } from "./audit-log.ts"
export { Blockwatcher, type Started } from "./blockwatcher.ts"
export {
  type DeadLetter,
  type DeadLetterGroup,
  type DeadLetterPage,
  type DeadLetterReplay,
  DeadLetters,
  type LetterSelection,
  type ReplayCounts,
} from "./dead-letters.ts"
export { MAX_REPLAYS } from "./dead-letters/across-networks.ts"
export {
  type AlertPage,
  type CheckpointAdvanced,
  Feed,
  type FeedItem,
  type FiringMonitor,
  type FiringMonitors,
  type FoundMatch,
  type HoldingSilence,
  type MatchEmitted,
  type MatchFilter,
  type MatchHistory,
  type MatchPage,
  type MatchRetracted,
  type Unacknowledged,
  type UnacknowledgedGroup,
} from "./feed.ts"
export { type Fault, rowOf } from "./health/faults/fault.ts"
export { faults } from "./health/faults/faults.ts"
export { withoutCopies } from "./health/gauges/for-exporters.ts"
export { readStateGauges, type Registry } from "./health/gauges/state.ts"
export { type Health, isNetworkReady } from "./health/health.ts"
export {
  type CheckpointView,
  type MatchView,
  type MonitorView,
  type NetworkState,
  type NetworkView,
  type PutOptions,
  Resources,
  type RouteView,
  type SilenceView,
  type SinkState,
  type SinkView,
  type WatchedAddressView,
  type WatchView,
} from "./resources.ts"
export type { ChangeType, ResourceChange } from "./resources/changes.ts"
export { type MessagePreview, pluginDescriber, type PluginDescription } from "./resources/descriptions.ts"
export type { ListSummary } from "./resources/lists.ts"
export type { MonitorPage, MonitorSearch } from "./resources/monitor-queries.ts"
export type { CallerInput } from "./resources/plugin-arguments.ts"
export type { RereadView } from "./resources/reread-view.ts"
export type { RewindCause, RewindPreview, RewindWarning } from "./resources/rewind-warnings.ts"
export { readSuppliedValues } from "./resources/supplied-values.ts"
export { type SeedFile, Seeds, type SeedsOptions } from "./seeds.ts"
export type { BlockFate, CreditFate } from "./trials/evidence.ts"
export type { MonitorVerdict, MonitorVerdicts } from "./trials/transactions.ts"
