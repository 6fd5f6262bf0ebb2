import { Cause, Context, Effect, Predicate, Schema, Struct } from "effect"
import type { Json } from "../model/fields.ts"
import type { SinkDefinition } from "../model/resource.ts"
import type { ResetEvent, SinkEvent } from "../model/sink-event.ts"
import { type DeliveryError, Transient } from "../plugin/error.ts"
import { type Delivery, SinkPlugin, type Waiting } from "../plugin/sink.ts"

/** A sink's delivery policies as input. Omitted fields use their defaults. */
type Policies = Pick<
  typeof SinkDefinition.Encoded,
  "retry" | "throttle" | "aggregate" | "concurrency" | "buffer" | "resets"
>

/**
 * A sink that is a function of the host program, with the usual delivery policies. It is identified by its id and lives
 * as long as the runtime. `R` is the services of the program that it uses.
 */
export interface HostSink<R = never> extends Policies {
  readonly id: string
  /** Makes one attempt. An error that is not a `DeliveryError` counts as `Transient`. */
  readonly deliver: (event: SinkEvent, delivery: Delivery) => Effect.Effect<unknown, DeliveryError | Error, R>
  /** Gets the reset after a restore, if `resets` is true. */
  readonly reset?: (event: ResetEvent, delivery: Delivery) => Effect.Effect<unknown, DeliveryError | Error, R>
  /** As in a plugin's `Sink`: takes the start of a backlog, and returns how many of the first were delivered. */
  readonly deliverMany?: (backlog: ReadonlyArray<Waiting>) => Effect.Effect<number, DeliveryError | Error, R>
  /** As in a plugin's `Sink`: completes when the receiver's rate allows an attempt. */
  readonly ready?: Effect.Effect<unknown, never, R>
  /** As in a plugin's `Sink`: gets the receipts of the firing alerts about once a minute. */
  readonly refresh?: (receipts: ReadonlyArray<Json>) => Effect.Effect<unknown, DeliveryError | Error, R>
  /** The timeout of one call. Default 30,000. */
  readonly timeoutMs?: number
}

/** Distinguishes a host sink from the definition of a plugin's sink. */
export const isHostSink = (sink: object): sink is HostSink => "deliver" in sink && typeof sink.deliver === "function"

const moduleOf = ({ id }: Pick<HostSink, "id">): string => `host:${id}`

export const isHostDefinition = (definition: SinkDefinition): boolean => definition.module === moduleOf(definition)

const DELIVERY_ERRORS: ReadonlyArray<DeliveryError["_tag"]> = ["Transient", "RateLimited", "Permanent", "TooLarge"]

const isDeliveryError = (error: unknown): error is DeliveryError =>
  DELIVERY_ERRORS.some((tag) => Predicate.isTagged(error, tag)) && Predicate.hasProperty(error, "reason")

const toDeliveryError = (error: unknown): DeliveryError => {
  if (isDeliveryError(error)) return error
  // `Effect.tryPromise` wraps what was thrown in an error with a general message.
  if (Cause.isUnknownError(error) && error.cause !== undefined) return toDeliveryError(error.cause)
  return new Transient({ reason: error instanceof Error ? error.message || error.name : String(error) })
}

const failAsDelivery = (error: unknown) => Effect.fail(toDeliveryError(error))

/** Runs calls with the program's services. A replay runs in its caller's fiber, which may lack them. */
const makeAttempt = Effect.map(Effect.context(), (services) => {
  // Merging copies every service, which is too slow to repeat for each delivery.
  const merged = new WeakMap<Context.Context<never>, Context.Context<never>>()
  const withServices = (current: Context.Context<never>): Context.Context<never> => {
    let context = merged.get(current)
    if (context === undefined) {
      const both = Context.merge(services, current)
      // A worker's context already has every service. Returning that same object lets Effect skip the update.
      context = both.mapUnsafe.size === current.mapUnsafe.size ? current : both
      merged.set(current, context)
    }
    return context
  }
  return <A>(call: Effect.Effect<A, Error>): Effect.Effect<A, DeliveryError> =>
    Effect.updateContext(call, withServices).pipe(Effect.catch(failAsDelivery))
})

/** Wraps a host sink as a plugin. A runtime that lacks the function shows the stored sink as FAILED. */
export const hostPlugin = (sink: HostSink): SinkPlugin =>
  SinkPlugin.make({
    name: moduleOf(sink),
    config: Schema.Struct({}),
    make: () =>
      Effect.map(makeAttempt, (attempt) => ({
        deliver: (event, delivery) => attempt(sink.deliver(event, delivery)),
        ...(sink.reset === undefined ? {} : { reset: (event, delivery) => attempt(sink.reset!(event, delivery)) }),
        ...(sink.deliverMany && { deliverMany: (backlog) => attempt(sink.deliverMany!(backlog)) }),
        ...(sink.ready && { ready: Effect.orDie(attempt(sink.ready)) }),
        ...(sink.refresh && { refresh: (receipts) => attempt(sink.refresh!(receipts)) }),
        timeoutMs: sink.timeoutMs ?? 30_000,
      })),
  })

export const hostDefinition = (sink: HostSink): unknown => {
  const definition = Struct.omit(sink, ["deliver", "reset", "deliverMany", "ready", "refresh", "timeoutMs"])
  return { ...definition, module: moduleOf(sink), config: {} }
}
