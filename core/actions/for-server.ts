/* What `server` may import of this layer. */
export { Actions } from "./actions.ts"
export { spanOf } from "./emit/trace.ts"
export type {
  ActionNotFound,
  DeliveryNotFound,
  DeliveryRefused,
  InvalidCursor,
  RepairRefused,
  ResultInvalid,
  RetireRefused,
} from "./error.ts"
export { CANCELLABLE, RETRYABLE } from "./operate/allowed-commands.ts"
export type { AppliedMatch } from "./operate/applied-matches.ts"
export { cursorsOf } from "./operate/newest-first.ts"
export type { RetireReport } from "./operate/retire.ts"
export type {
  ActionView,
  CallView,
  DeliveriesFilter,
  DeliveryChange,
  DeliveryState,
  DeliveryView,
  KnownAction,
  ManyOutcome,
} from "./operate/views.ts"
export type { RepairedMatch, RepairReport } from "./repair/report.ts"
export { BY_HAND_FIELD } from "./repair/survey.ts"
export type { StoreFailed } from "./store/error.ts"
