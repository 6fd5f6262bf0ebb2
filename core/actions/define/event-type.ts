import type { Schema } from "effect"
import { type OptionKeys, unknownOptions } from "../../plugin/config/unknown-options.ts"
import { nameProblems, refuseInvalid } from "../error.ts"

/** An event type: its name and payload schema. */
export interface EventType<Name extends string = string, A = any> {
  readonly kind: "event"
  readonly name: Name
  /**
   * The payload's version, starting at 1. A program does not read events of a later version than its own.
   *
   * A delivery whose payload does not fit the schema is parked. A release with another version that can read it retries
   * it automatically. If the version is unchanged, as it always is for a typed monitor, retry it yourself.
   */
  readonly version: number
  readonly schema: Schema.Codec<A, any>
}

/** An event that an action or the host program emitted, as an action gets it. */
export interface EmittedEvent<Name extends string, A> {
  readonly type: Name
  /** The event's unique id. */
  readonly id: string
  readonly payload: A
}

/** The options of `emit` that make it safe to repeat. */
export interface EventKey {
  /**
   * An idempotency key: the name of the request or payout that the event stands for. Only the first emit with a type,
   * tenant and key stores an event, however late a repeat comes. The other writes in a repeat's transaction still
   * commit, so debit an account in the event's action and not beside `emit`. Outside a run, an emit with a key fails
   * with `EmitRefused` if no action subscribes to its type.
   *
   * A key stays free if your transaction rolls back, or if no action subscribes to the event. It stays used if the
   * event's delivery fails or is cancelled, so a customer who tries again needs a new one.
   *
   * A repeat counts as a new event if you have renamed its type or restored a backup from before the first emit, or if
   * it goes into another event store.
   *
   * If two open transactions emit the same key, the second waits for the first. Above `read committed`, it then fails
   * with a serialization error, so retry that transaction.
   *
   * @example
   * ```ts
   * import type { EventType, Started } from "blockwatcher"
   *
   * declare const runtime: Started
   * declare const Withdrawal: EventType<"withdrawal", { customer: string; cents: number }>
   *
   * const withdraw = (customer: string, requestId: string, cents: number) =>
   *   runtime.emit(Withdrawal, { customer, cents }, { key: `${customer}:${requestId}` })
   * ```
   */
  readonly key?: string
  /**
   * Whether a repeat of `key` with another payload fails with `EmitRefused`. Otherwise it is dropped with a warning.
   * Default: true, except in the run of an action. A run's events are stored when it commits, so there the refusal fails
   * the delivery.
   */
  readonly samePayload?: boolean
}

const KEYS: OptionKeys<EventType> = { kind: false, name: true, version: true, schema: true }

/** Names that are reserved for the events of monitors. */
const OF_MATCHES = new Set(["match", "retracted"])

/** The constructor of event types. */
export const EventType = {
  /**
   * Defines a type of event that your program emits and its actions subscribe to. Throws `DefinitionInvalid` with all
   * problems.
   *
   * @example
   * ```ts
   * import { EventType, Schema } from "blockwatcher"
   *
   * const OrderPaid = EventType.make({
   *   name: "order-paid",
   *   version: 1,
   *   schema: Schema.Struct({ order: Schema.String, amount: Schema.BigInt }),
   * })
   * ```
   */
  make: <const Name extends string, A, I>(definition: {
    readonly name: Name
    readonly version: number
    /** The payload's schema. Payloads are stored in its JSON encoding, and big integers exactly, as text. */
    readonly schema: Schema.Codec<A, I>
  }): EventType<Name, A> => {
    const { name, version } = definition
    const problems = [...nameProblems(name), ...unknownOptions(definition, KEYS)]
    if (OF_MATCHES.has(name))
      problems.push({ path: "name", message: `"${name}" is reserved for the events of monitors` })
    if (!Number.isSafeInteger(version) || version < 1) {
      problems.push({ path: "version", message: `must be a positive integer, not ${version}` })
    }
    refuseInvalid(`event type "${name}"`, problems)
    return { kind: "event", ...definition }
  },
}
