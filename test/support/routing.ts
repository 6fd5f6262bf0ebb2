import { Effect, Schema } from "effect"
import { SinkPlugin } from "../../core/plugin/index.ts"

/** A sink plugin that accepts everything. */
export const acceptingPlugin = (name: string, destination: boolean) =>
  SinkPlugin.make({
    name,
    destination,
    config: Schema.Struct({}),
    make: () => Effect.succeed({ timeoutMs: 1_000, deliver: () => Effect.void }),
  })

export const FAR_FUTURE = "2999-01-01T00:00:00.000Z"
