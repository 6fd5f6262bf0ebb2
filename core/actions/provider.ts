import { type Effect, Schema } from "effect"
import { nameProblems, refuseInvalid } from "./definition-invalid.ts"

/**
 * The effect of repeating a call.
 * - `keyed`: the provider ignores a repeat with the same idempotency key.
 * - `safe`: a repeat changes nothing, as with a lookup.
 * - `never`: a repeat takes effect again, so the call is sent at most once.
 */
export type Repeat = "keyed" | "safe" | "never"

/** The options that a call receives. */
export interface CallOptions {
  /** The idempotency key. It is unique to this call and the same on every retry. */
  readonly key: string
  /** The event's `traceparent` header, for providers that continue the trace. */
  readonly headers: Readonly<Record<string, string>>
}

/** A call to a provider that actions may declare. */
export interface Operation<In = any, Out = any, E = any, R = any> {
  readonly name: string
  readonly repeat: Repeat
  readonly input: Schema.Codec<In, any>
  readonly output: Schema.Codec<Out, any>
  readonly call: (input: In, options: CallOptions) => Effect.Effect<Out, E, R>
}

/**
 * The error for a call that certainly had no effect, for example because it was refused or never reached the provider.
 * A `never` call that fails with it may be sent again. After any other failure, an operator must resolve the outcome.
 */
export class NothingDone extends Schema.TaggedError<NothingDone>()("NothingDone", { reason: Schema.String }) {
  override get message() {
    return `the provider did nothing: ${this.reason}`
  }
}

export const Provider = {
  /** Defines an operation. Throws `DefinitionInvalid` with all problems. */
  operation: <In, InI, Out, OutI, E, R>(definition: {
    /** Stored with each call, so renaming creates a different operation. */
    readonly name: string
    readonly repeat: Repeat
    /** Calls are compared by the JSON of their arguments. */
    readonly input: Schema.Codec<In, InI>
    /** The result is recorded as JSON. A rerun gets it instead of calling again. */
    readonly output: Schema.Codec<Out, OutI>
    readonly call: (input: In, options: CallOptions) => Effect.Effect<Out, E, R>
  }): Operation<In, Out, E, R> => {
    const { name, repeat } = definition
    const problems = [...nameProblems(name)]
    if (!["keyed", "safe", "never"].includes(repeat)) {
      problems.push({ path: "repeat", message: `must be "keyed", "safe" or "never", not ${JSON.stringify(repeat)}` })
    }
    refuseInvalid(`provider operation "${name}"`, problems)
    return definition
  },
}
