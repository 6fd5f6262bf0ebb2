/** All that a program which embeds the runtime imports. */
export { Action, type ActionContext, type Calls, type EventOf, type Subscription } from "./actions/action.ts"
export type { AsyncActionContext, StandingContext } from "./actions/context.ts"
export type { StartedServices } from "./services/promises/started.ts"
export { Stopped } from "./services/promises/stopped.ts"
// For the payloads and secrets of programs that do not import Effect.
export { Redacted, Schema } from "effect"
export { Actions } from "./actions/actions.ts"
export {
  ActionNotFound,
  DefinitionInvalid,
  DeliveryNotFound,
  DeliveryRefused,
  EmitRefused,
  InvalidCursor,
  InvalidPayload,
  ResultInvalid,
  StagingRefused,
  TenantViolation,
} from "./actions/error.ts"
export type { EmitOptions } from "./actions/emit.ts"
export { EventStore, type EventStoreOptions, PrepareFailed } from "./actions/event-store.ts"
export { type EmittedEvent, EventType } from "./actions/event-type.ts"
export { MatchStateUnavailable } from "./actions/context.ts"
export { Match, type MatchEvent, type MatchOf } from "./actions/match.ts"
export {
  type CallOptions,
  NothingDone,
  type Operation,
  Provider,
  ProviderFailed,
  ProviderRefused,
  type Repeat,
} from "./actions/provider.ts"
export { EventStoreUnusable, StoreFailed } from "./actions/store/error.ts"
export * from "./actions/views.ts"
export type { AuditEntry, AuditPage, AuditPageRequest } from "./definitions/audit/entries.ts"
export { Actor } from "./definitions/audit/request.ts"
export { AuditLog } from "./services/audit-log.ts"
export type * from "./history/backtest/items.ts"
export type { BacktestRange } from "./history/backtest/range.ts"
export type { MemberValues, ValuePoint, ValueSeries, ValuesFilter } from "./history/values/describe.ts"
export type { TestOutcome } from "./history/tests/play.ts"
export type { MonitorTest, TestEntry } from "./model/monitor-test.ts"
export { assertMonitor, type MonitorAssertion, TestFailed } from "./services/trials/assert-monitor.ts"
export { Cluster, type Server } from "./runtime/cluster/cluster.ts"
export type { ClusterOptions } from "./runtime/cluster/options.ts"
export {
  Activity,
  type CountRange,
  type MatchCount,
  type MatchCountsRequest,
  type MonitorActivity,
  type SinkActivity,
} from "./services/activity.ts"
export { Blockwatcher, type Health, type RuntimeOptions, type Started } from "./services/blockwatcher.ts"
export {
  type DeadLetter,
  type DeadLetterGroup,
  type DeadLetterPage,
  type DeadLetterReplay,
  DeadLetters,
  type DeadLettersRequest,
  type LetterSelection,
  type ReplayCounts,
} from "./services/dead-letters.ts"
export { defaultSettings, type EngineSettings } from "./runtime/engine/settings.ts"
export { Conflict, InvalidPosition, NotFound, NotReplayable, Refused, StalePosition } from "./definitions/error.ts"
export type { Explanation, Verdict } from "./history/explain/explanation.ts"
export type { TransactionReport } from "./history/explain/transaction.ts"
export type { MonitorVerdicts } from "./services/trials/transactions.ts"
export type { ExplainRequest } from "./services/trials/explain.ts"
export type { Fault } from "./services/health/faults/fault.ts"
export { faults } from "./services/health/faults/faults.ts"
export {
  type AlertPage,
  type AlertsRequest,
  Feed,
  type FeedItem,
  type FeedListener,
  type FeedRequest,
  type FeedWarning,
  type FoundMatch,
  type MatchesRequest,
  type MatchPage,
} from "./services/feed.ts"
export type { AsyncHostSink, HostSink } from "./definitions/host-sink.ts"
export type {
  GateInput as GateDefinition,
  ListInput as ListDefinition,
  MonitorInput as MonitorDefinition,
  NetworkInput as NetworkDefinition,
  ResourceInputs,
  RouteInput as RouteDefinition,
  WatchInput as WatchDefinition,
  SilenceInput as SilenceDefinition,
  SinkInput as SinkDefinition,
} from "./definitions/inputs.ts"
export { functionSink, type FunctionSinkOptions } from "./definitions/typed-sink.ts"
export { UnreadableMatch } from "./history/feed/typed.ts"
export type { BackfillOptions } from "./services/resources/backfills.ts"
export type { RereadView } from "./services/resources/reread-view.ts"
export type { RecheckRange } from "./services/resources/rechecks.ts"
export type { RecheckedMonitor, RecheckReport, UncheckedRange } from "./runtime/network/rereads/recheck/report.ts"
export type { ListEdit, ListSummary } from "./services/resources/lists.ts"
export type { GeneratedMonitor, InspectionView, PresetView, Suggestion } from "./services/setup/presets.ts"
export type { ChangeType, ResourceChange } from "./services/resources/changes.ts"
export type { PluginDescription, SelectorVocabulary } from "./services/resources/descriptions.ts"
export type { MonitorPage, MonitorSearch } from "./services/resources/monitor-queries.ts"
export type { RewindPreview, RewindWarning } from "./services/resources/rewind-warnings.ts"
export type { RewindOptions } from "./services/resources/rewind.ts"
export { type PutOptions, Resources } from "./services/resources.ts"
export type { ApplyOptions, ExportedSeed, SeedPlan } from "./services/resources/seed-folders.ts"
export { type SeedFile, Seeds } from "./services/seeds.ts"
export type * from "./definitions/views.ts"
export * from "./plugin/index.ts"
export { NotOwner, StorageError } from "./storage/error.ts"
export { layerPostgres } from "./storage/postgres/layer.ts"
export type { MatchState } from "./storage/events.ts"
export { type DeliveryState, type MatchDelivery, Storage } from "./storage/storage.ts"
export { layerSqlite } from "./storage/sqlite/layer.ts"
