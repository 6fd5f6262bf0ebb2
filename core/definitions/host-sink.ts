import { Effect, Schema } from "effect"
import type { SinkDefinition } from "../model/resource.ts"
import type { ResetEvent, SinkEvent } from "../model/sink-event.ts"
import type { DeliveryError } from "../plugin/error.ts"
import { type Delivery, SinkPlugin } from "../plugin/sink.ts"

/** A sink's delivery policies as input. Omitted fields use their defaults. */
type Policies = Pick<
  typeof SinkDefinition.Encoded,
  "retry" | "throttle" | "aggregate" | "concurrency" | "buffer" | "resets"
>

/**
 * A sink that is a function of the host program, with the usual delivery policies. It is identified by its id and lives
 * as long as the runtime.
 */
export interface HostSink extends Policies {
  readonly id: string
  readonly deliver: (event: SinkEvent, delivery: Delivery) => Effect.Effect<unknown, DeliveryError>
  /** Gets the reset after a restore, if `resets` is true. */
  readonly reset?: (event: ResetEvent, delivery: Delivery) => Effect.Effect<unknown, DeliveryError>
  /** The timeout of one call. Default 30,000. */
  readonly timeoutMs?: number
}

/** Distinguishes a host sink from the definition of a plugin's sink. */
export const isHostSink = (sink: object): sink is HostSink => "deliver" in sink && typeof sink.deliver === "function"

const moduleOf = ({ id }: HostSink): string => `host:${id}`

/** Wraps a host sink as a plugin. A runtime that lacks the function shows the stored sink as FAILED. */
export const hostPlugin = (sink: HostSink): SinkPlugin =>
  SinkPlugin.make({
    name: moduleOf(sink),
    config: Schema.Struct({}),
    make: () =>
      Effect.succeed({
        deliver: (event, delivery) => Effect.asVoid(sink.deliver(event, delivery)),
        ...(sink.reset === undefined
          ? {}
          : { reset: (event, delivery) => Effect.asVoid(sink.reset!(event, delivery)) }),
        timeoutMs: sink.timeoutMs ?? 30_000,
      }),
  })

export const hostDefinition = (sink: HostSink): unknown => {
  const { deliver: _, reset: __, timeoutMs: ___, ...definition } = sink
  return { ...definition, module: moduleOf(sink), config: {} }
}
