/* Names that `blockwatcher` keeps for the programs that import them. An editor sees the tag only on each single name. */
export type {
  /** @deprecated Use `functionSink`, or the type `AsyncHostSink`, whose functions may also return promises. */
  HostSink,
} from "./definitions/sinks/host-sink.ts"
export {
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type AddressFormat,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  addressListFormat,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Anchor,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Answers,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Asset,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type AwaitableRun,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  backgroundJob,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  backoff,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  backoffSchedule,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type BlockTime,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  callExtension,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Clue,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  compareCursors,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  compileTemplate,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type ConfiguredStart,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type ConformanceCheck,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type ConformanceEnvironment,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  ConformanceFailure,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  counted,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  decodeConfig,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type DecodedCall,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Decoding,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type DeferredEvents,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type DeliveryItem,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  DEPARTED,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  digestBody,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  durationMs,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  effectOf,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  Egress,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  encodePayload,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  errorText,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type EventShape,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Exactly,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  excerpt,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  ExtensionFailed,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type ExtensionLimits,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  ExtensionPlugin,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type ExtensionResult,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  extensionsOf,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type ExtensionTools,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type ExtensionUse,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type FieldHints,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  fieldProblems,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Fields,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type FieldType,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type FieldValue,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type FindExtension,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Finding,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  firstBlockAfter,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  firstFew,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  firstProblems,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Forecast,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  FORM,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  formatAmount,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  formatCount,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  formatCursor,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  formatDuration,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  formatTime,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Growth,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  harmless,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  headersSchema,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type HookResult,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type HookValue,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  HttpFailure,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type HttpRequest,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type HttpResponse,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  immediate,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Input,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  inSpan,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type InspectedProxy,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Inspection,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Interest,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type InterestSet,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  inWords,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  isBrokenReference,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  isHeaderValue,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  isListReference,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  isSecretReference,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  isTextTooDeep,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  isTooDeep,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  type JobWaits,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  jsonSize,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Labels,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type LateBatch,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  ListReference,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type ListUse,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type ListView,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type ListViews,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Located,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  makeTrouble,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Malformed,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  MAX_PROBLEMS,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  MAX_RECEIPT_BYTES,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  MAX_SECONDARY,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type MessageField,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type MessageLink,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  messageVariable,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  minCursor,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type MonitorDraft,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type MonitorOf,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type MonitorOptions,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type MonitorTyping,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Movement,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type NetworkPurpose,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  nextOf,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  noAnswers,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  oncePerObject,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  oneLine,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type OpenSocket,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  parseHttpUrl,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type PeerUse,
  /** @deprecated Use `AnyPlugin`. */
  type Plugin,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  PluginRefused,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type PluginTools,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  pluginTools,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Preset,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type PresetAdvice,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type PresetParameter,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type PresetValues,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Receipts,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type RecheckedPiece,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type RecheckRequest,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type RecognisedNode,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type RecordId,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type RecordType,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Refresh,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type ResolvedField,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  resolveField,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Resume,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  retryAfterMs,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type ScalarKind,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  SecretReference,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type SecretReferences,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  Secrets,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  secretsOf,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  SecretUnavailable,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type SelectorDescription,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Sent,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  ServerCount,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  type SetTrouble,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  sharedJson,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  SharedValues,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  shortened,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  shortHex,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  SHOWN,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Sink,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type SinkCheck,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type SinkConformance,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  sinkConformance,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  SinkPlugin,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Skipped,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type SocketRequest,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Source,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type SourceBatch,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type SourceConformance,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  sourceConformance,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type SourceEvent,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type SourceHead,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type SourceOutcome,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  SourcePlugin,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type SourcePoll,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type SourceRecord,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type SourceRun,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  SpareRequests,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  startOf,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type StoredAnswer,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Subject,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type TcpRequest,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Template,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type TestDefaults,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type TestEvent,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type TestEvents,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  tooDeep,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  tooLarge,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type TransactionContext,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type TransactionFacts,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  type TroubleCause,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  typedMonitor,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  under,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  UNREAD,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  unreadOf,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Upkeep,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  UsePeer,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Variant,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Variants,
  /** @deprecated It is internal. If you need it, import it from `blockwatcher/plugin`. */
  within,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type WordedAmount,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type WordedEvent,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type WordedField,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type WordedSelector,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type Wording,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type WordingContext,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type WrittenSink,
  /** @deprecated Import it from `blockwatcher/plugin`. */
  type WrittenSource,
} from "./plugin/index.ts"
