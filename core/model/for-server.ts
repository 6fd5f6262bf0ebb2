/* What `server` may import of this layer. */
export type { Acknowledgement } from "./acknowledgement.ts"
export { canonicalJson, revisionOf } from "./canonical.ts"
export { waitText } from "./confirmations.ts"
export { type Cursor, endOf, formatCursor, MAX_SECONDARY, nextOf } from "./cursor.ts"
export { durationMs, periodMs } from "./duration.ts"
export { placeOf } from "./event-place.ts"
export { addressFault, type AddressFormat, type FieldType, type Json } from "./fields.ts"
export type { Hold, Released, ReleaseOptions } from "./hold/hold.ts"
export { isPlainObject, type PlainObject } from "./input.ts"
export { jsonSize } from "./json-size.ts"
export { remedyOfGroup } from "./letter-remedies.ts"
export { areTwins, factsOf, isToSelf, type MatchFacts, plainTransferOf, type Transfer } from "./match-facts.ts"
export { MatchIndex } from "./match-index.ts"
export type { Message, MessageAmount, MessageField, MessageLink, Severity } from "./message.ts"
export { type MonitorTest, TESTS_FOLDER } from "./monitor-test.ts"
export { isTextTooDeep, isTooDeep, MAX_NESTING, tooDeep } from "./nesting.ts"
export type { Aggregate, GateDefinition, Retry, Throttle } from "./policy.ts"
export { type PositionNoun, positionNoun } from "./position-noun.ts"
export { firstProblems, MAX_PROBLEMS, Problem, problemsText, problemText } from "./problem.ts"
export {
  asksForPayment,
  levelsOf,
  ListDefinition,
  MAX_DEFINITION_BYTES,
  MonitorDefinition,
  NetworkDefinition,
  pluralOf,
  RESOURCE_KINDS,
  ResourceId,
  type ResourceKind,
  severityOf,
  SinkDefinition,
  tooLarge,
} from "./resource.ts"
export { RouteDefinition, SilenceDefinition, silenceEnd, SilenceMatch, silenceStart } from "./routing.ts"
export { SET_ASIDE_REASONS } from "./set-aside.ts"
export { type Alert, type Match, matchBody, type ResetEvent, retractedBody, type SinkEvent } from "./sink-event.ts"
export { normaliseTime, parseTime } from "./time.ts"
export {
  addressKey,
  DEPOSITS,
  MAX_WATCHED_ADDRESSES,
  type PresetChoices,
  WatchDefinition,
  WatchedAddress,
} from "./watch.ts"
export { MAX_NAME_LENGTH } from "./wording.ts"
