import { Effect, Schema, Struct } from "effect"
import type { Json } from "../../model/fields.ts"
import { FUNCTION_SINK_PREFIX, type SinkDefinition } from "../../model/resource.ts"
import type { ResetEvent, SinkEvent } from "../../model/sink-event.ts"
import type { DeliveryError } from "../../plugin/contract/error.ts"
import { memberOf } from "../../plugin/guard/call.ts"
import {
  type Delivery,
  type SendingHooks,
  SinkPlugin,
  type Waiting,
  type WrittenSink,
} from "../../plugin/contract/sink.ts"

/** A sink's delivery policies as input. Omitted fields use their defaults. */
type Policies = Pick<
  typeof SinkDefinition.Encoded,
  "retry" | "throttle" | "aggregate" | "concurrency" | "buffer" | "resets" | "confirmations"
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

/** A `HostSink` whose functions may also return promises. */
export interface AsyncHostSink<R = never>
  extends SendingHooks<DeliveryError | Error, R>, Omit<HostSink, keyof SendingHooks> {}

/** Distinguishes a host sink from the definition of a plugin's sink. */
export const isHostSink = (sink: object): sink is HostSink => "deliver" in sink && typeof sink.deliver === "function"

const moduleOf = ({ id }: Pick<HostSink, "id">): string => FUNCTION_SINK_PREFIX + id

export const isHostDefinition = (definition: SinkDefinition): boolean => definition.module === moduleOf(definition)

/** Wraps a host sink as a plugin. A runtime that lacks the function shows the stored sink as FAILED. */
export const hostPlugin = (sink: HostSink): SinkPlugin =>
  SinkPlugin.make({
    name: moduleOf(sink),
    config: Schema.Struct({}),
    make: () =>
      Effect.succeed({
        deliver: (event, delivery) => sink.deliver(event, delivery),
        ...(sink.reset && { reset: (event, delivery) => sink.reset!(event, delivery) }),
        ...(sink.deliverMany && { deliverMany: (backlog) => sink.deliverMany!(backlog) }),
        ...(sink.ready && { ready: memberOf(sink, "ready") }),
        ...(sink.refresh && { refresh: (receipts) => sink.refresh!(receipts) }),
        timeoutMs: sink.timeoutMs ?? 30_000,
      } as WrittenSink),
  })

export const hostDefinition = (sink: HostSink): unknown => {
  const definition = Struct.omit(sink, ["deliver", "reset", "deliverMany", "ready", "refresh", "timeoutMs"])
  // A `config` is ignored, but a wait that is written there must be refused.
  const { confirmations } = (sink as { readonly config?: Policies | null }).config ?? {}
  return { ...definition, module: moduleOf(sink), config: confirmations === undefined ? {} : { confirmations } }
}
