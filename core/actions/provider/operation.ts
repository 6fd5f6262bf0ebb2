import { type Effect, Schema } from "effect"
import type { Problem } from "../../model/problem.ts"
import { type OptionKeys, unknownOptions } from "../../plugin/config/unknown-options.ts"
import { effectOf } from "../../plugin/guard/call.ts"
import { nameProblems, refuseInvalid } from "../error.ts"

/**
 * The effect of repeating a call.
 * - `keyed`: the provider ignores a repeat with the same idempotency key.
 * - `safe`: a repeat changes nothing, as with a lookup.
 * - `never`: a repeat takes effect again, so the call is sent at most once.
 */
export type Repeat = "keyed" | "safe" | "never"

/** The options that a call receives. */
export interface CallOptions {
  /**
   * The idempotency key. It is unique to this call, and stays the same while the call may have taken effect.
   *
   * It derives from the event, its payload, the action's oldest name and the call's place in the run. So a payout that
   * is emitted again after a restore gets its old key, unless a batch or the program emitted it without a key.
   *
   * A second call by your own code, as in a retry loop, gets a new key. It reuses the first call's key only if it has
   * the same arguments and the first outcome is unknown.
   */
  readonly key: string
  /** The event's `traceparent` header, for providers that continue the trace. */
  readonly headers: Readonly<Record<string, string>>
}

/** A call to a provider that actions may declare. */
export interface Operation<In = any, Out = any, E = any, R = any> {
  /** The operation's name. It is stored with each call, so renaming creates a different operation. */
  readonly name: string
  readonly repeat: Repeat
  /** The schema of the arguments. Calls are compared by their JSON. */
  readonly input: Schema.Codec<In, any>
  /** The schema of the result, which is recorded as JSON. A rerun gets it instead of calling again. */
  readonly output: Schema.Codec<Out, any>
  /**
   * The errors with which the provider finally declines a call, or `Schema.Never` if there are none. They are recorded
   * and replayed like results. No other error is a refusal, so list only those that prove that nothing was paid. It is
   * required unless `repeat` is `safe`.
   */
  readonly refusal?: Schema.Codec<any, any> | undefined
  /**
   * How long the provider remembers a key. After that, an unanswered call is parked as `outcome_unknown`. Default: 24
   * hours.
   */
  readonly keyLastsMs?: number | undefined
  /**
   * The format of new keys: 64 hex digits, which is the default, or a UUID of version 4. A call that is already recorded
   * keeps its key.
   */
  readonly keyFormat?: "hex" | "uuid" | undefined
  /**
   * Whether the provider answers a repeated key with an error, instead of its first answer. Say that a payout's answer
   * is lost, and its repeat gets a 400:
   *
   * - With `true`, which is the default, the delivery is parked as `outcome_unknown`, because the first request may have paid.
   * - With `false`, the action gets the refusal.
   *
   * A restore loses the record of the latest calls. So with `true`, any refusal within `keyLastsMs` after a restore
   * counts as a rejected repeat.
   */
  readonly rejectsRepeats?: boolean | undefined
  readonly call: (input: In, options: CallOptions) => Effect.Effect<Out, E, R>
  /**
   * Whether the provider did nothing and stored this error under the key, so that the next attempt needs another. If it
   * throws or outlasts the action's timeout, the key stays.
   */
  needsNewKey?(error: NoInfer<E>): boolean | PromiseLike<boolean>
}

/** The keys that both `Provider.operation` and `Provider.post` take. */
export const SHARED_OPERATION_KEYS: OptionKeys<Omit<Operation, "call" | "refusal">> = {
  name: true,
  repeat: true,
  input: true,
  output: true,
  keyLastsMs: true,
  keyFormat: true,
  rejectsRepeats: true,
  needsNewKey: true,
}

export const OPERATION_KEYS: OptionKeys<Operation> = { ...SHARED_OPERATION_KEYS, refusal: true, call: true }

const REPEAT_REQUIRED =
  'is required; set it to "keyed" if the provider ignores a repeat with the same idempotency key, ' +
  'to "safe" if the call changes nothing, and otherwise to "never"'

const REFUSAL_REQUIRED =
  'is required unless repeat is "safe"; set it to the schema of the errors with which the provider declines a call, ' +
  "or to Schema.Never if there are none"

export const operationProblems = (definition: Omit<Operation, "call">): ReadonlyArray<Problem> => {
  const { name, repeat, refusal, keyLastsMs, keyFormat, rejectsRepeats } = definition
  const problems = [...nameProblems(name)]
  if (repeat === undefined) {
    problems.push({ path: "repeat", message: REPEAT_REQUIRED })
  } else if (!["keyed", "safe", "never"].includes(repeat)) {
    problems.push({ path: "repeat", message: `must be "keyed", "safe" or "never", not ${JSON.stringify(repeat)}` })
  }
  if (refusal === undefined && repeat !== "safe") {
    problems.push({ path: "refusal", message: REFUSAL_REQUIRED })
  }
  if (refusal !== undefined && !Schema.isSchema(refusal)) {
    problems.push({ path: "refusal", message: "must be a schema, such as a Schema.TaggedError class" })
  }
  if (keyLastsMs !== undefined && !(Number.isSafeInteger(keyLastsMs) && keyLastsMs > 0)) {
    problems.push({ path: "keyLastsMs", message: "must be a positive integer" })
  }
  if (![undefined, "hex", "uuid"].includes(keyFormat)) {
    problems.push({ path: "keyFormat", message: 'must be "hex" or "uuid"' })
  }
  if (![undefined, true, false].includes(rejectsRepeats)) {
    problems.push({ path: "rejectsRepeats", message: "must be true or false" })
  }
  for (const path of ["keyLastsMs", "needsNewKey", "rejectsRepeats"] as const) {
    if (repeat !== undefined && repeat !== "keyed" && definition[path] !== undefined) {
      problems.push({ path, message: `applies only if repeat is "keyed"; remove it` })
    }
  }
  return problems
}

/** An operation that changes something must declare its refusals. */
type DeclaresRefusal = { readonly repeat: "safe" } | { readonly refusal: Schema.Codec<any, any> }

export const operation = <In, InI, Out, OutI, E = unknown, R = never>(
  definition: Omit<Operation<In, Out, E, R>, "call"> & {
    /**
     * Makes the call. A promise fails by rejecting with the error.
     *
     * It must send `key` as the idempotency key, and must not retry by itself, so turn off an SDK's own retries. In an
     * async function, pass `hookSignal()` to the SDK, so that a timeout cancels the request.
     */
    readonly call: (input: In, options: CallOptions) => Effect.Effect<Out, E, R> | PromiseLike<NoInfer<Out>>
    readonly input: Schema.Codec<In, InI>
    readonly output: Schema.Codec<Out, OutI>
  } & DeclaresRefusal,
): Operation<In, Out, E, NoInfer<R>> => {
  refuseInvalid(`provider operation "${definition.name}"`, [
    ...operationProblems(definition),
    ...unknownOptions(definition, OPERATION_KEYS),
  ])
  const call: Operation["call"] = (input, options) =>
    effectOf(`the call of ${definition.name}`, () => definition.call(input, options))
  // A class instance has members that a spread leaves out.
  return Object.setPrototypeOf({ ...definition, call }, definition)
}
