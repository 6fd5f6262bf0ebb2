/*
 * Decides what an action may do while one of its provider calls is *open*: in flight, interrupted, or failed without a
 * record of how it ended. calls.ts explains how calls are recorded.
 *
 * An action can catch the failure of a call and go on, for example to pay through another bank. That is only safe if the
 * call had no effect. After a 402 it had none, but after a timeout the first bank may have paid, so the run must end.
 */
import { Cause } from "effect"
import { describeError } from "../model/describe-error.ts"
import type { Operation } from "../provider/operation.ts"
import { encodeFailure, INTERRUPTED } from "../provider/outcome.ts"
import type { RecordedCall } from "../store/calls.ts"
import { isSameCall, type Request } from "./call-rules.ts"
import { type RunVerdict, unknownOutcome } from "./verdict.ts"

/** Only the latest call of a run can be open. */
export interface OpenCall {
  readonly operation: Operation
  /** Whether an earlier request with the same key may have taken effect. */
  readonly isRepeat: boolean
  /** Whether the operation's own code has begun to run. */
  isSent: boolean
  /** The call's latest record. Its state is `intent` while its outcome is unknown. */
  call: RecordedCall
  /** The provider's failure that the action received. Null if it got no answer, as after an interrupt. */
  cause: Cause.Cause<unknown> | null
}

/** Whether the action may continue as if the call had no effect. */
export const mayContinueAfter = ({ operation, call, cause }: OpenCall): boolean =>
  operation.repeat === "safe" || (cause !== null && call.state !== "intent")

/** Whether a request is the action's own retry of a failed `keyed` call that may have taken effect. */
export const isRetriedBy = ({ operation, call, cause }: OpenCall, request: Request): boolean =>
  operation.repeat === "keyed" && call.state === "intent" && cause !== null && isSameCall(call, request)

/** The record of a call after whose failure the action has continued. A rerun gets the same failure from it. */
export const asFailed = ({ operation, call, cause }: OpenCall): RecordedCall => ({
  ...call,
  state: "failed",
  result: cause === null ? INTERRUPTED : encodeFailure(operation, cause),
})

/** Whether the call may have taken effect and must not be repeated, so that only an operator can find its outcome. */
export const needsOperator = ({ operation, call }: OpenCall): boolean =>
  operation.repeat === "never" && call.state === "intent"

/** Ends a run that cannot continue after an open call. Unless that needs an operator, the next attempt repeats or replays it. */
export const blockedBy = (open: OpenCall): RunVerdict => {
  const { operation, call, cause } = open
  const detail = cause === null ? "it returned no result" : describeError(Cause.squash(cause))
  if (needsOperator(open)) return unknownOutcome(call, detail)

  const reason = `call ${operation.name} may have taken effect, so the action cannot continue without its outcome (${detail})`
  return { kind: "retry", reason }
}
