import type { Effect, Schema, Scope } from "effect"
import type { Problem } from "../model/problem.ts"
import type { Match, ResetEvent, SinkEvent } from "../model/sink-event.ts"
import { type Builder, makeOf } from "./builder.ts"
import type { Egress } from "./egress.ts"
import type { DeliveryError, PluginRefused } from "./error.ts"
import type { Secrets } from "./secrets.ts"

/** The metadata and wire body of the event being delivered. */
export interface Delivery {
  /** The stable id of this delivery, the same on every attempt; receivers deduplicate on it. */
  readonly id: string
  /** The event as canonical JSON: the same bytes on every attempt. */
  readonly body: string
  /** 1 for the first attempt. */
  readonly attempt: number
  /** Set for a manual replay, so that the receiver can distinguish it from a duplicate. */
  readonly nonce: string | null
  /** For the retraction of a resolving match: the firing match of its alert, if that alert is now firing again. */
  readonly reopens?: Match | undefined
}

export interface Sink {
  /** Makes one attempt, and classifies a failure by its error type. Core handles retries, dead letters and metrics. */
  readonly deliver: (event: SinkEvent, delivery: Delivery) => Effect.Effect<void, DeliveryError>
  /** Like `deliver`, for the reset after a restore. Without it, a definition with `resets` is rejected. */
  readonly reset?: (event: ResetEvent, delivery: Delivery) => Effect.Effect<void, DeliveryError>
  /** The timeout of one attempt. Core then interrupts it and counts it as `Transient`. */
  readonly timeoutMs: number
  /** Set this if digests would not be sent correctly: why, and what to do. Core warns if the sink can get digests. */
  readonly noDigests?: string
  /** Mistakes in the config for which a new or changed one is refused. A stored one still runs, with a warning. */
  readonly problems?: ReadonlyArray<Problem>
  /** Logged when the sink is saved, and at startup. */
  readonly warnings?: ReadonlyArray<string>
}

export interface SinkPlugin<Config = any> {
  readonly kind: "sink"
  readonly name: string
  readonly config: Schema.Codec<Config, any>
  /** Paths in the config that are masked when shown: `url`, `headers.*`. */
  readonly sensitive: ReadonlyArray<string>
  /** Set this if the plugin masks all external text itself, with `excerpt`. The runtime then shows its errors as they are. */
  readonly masksSecrets?: boolean
  /** Builds the sink. Validate as much as possible here, but send nothing. */
  readonly make: (config: Config) => Effect.Effect<Sink, PluginRefused, Scope.Scope | Egress | Secrets>
}

/** Defines a sink plugin. Make the result the file's default export. */
export const SinkPlugin = {
  make: <Config>(
    definition: Pick<SinkPlugin<Config>, "name" | "config"> &
      Builder<Config, Sink> &
      Partial<Pick<SinkPlugin<Config>, "sensitive" | "masksSecrets">>,
  ): SinkPlugin<Config> => ({ kind: "sink", sensitive: [], ...definition, make: makeOf(definition, (sink) => sink) }),
}

export type Plugin = SinkPlugin | import("./source.ts").SourcePlugin
