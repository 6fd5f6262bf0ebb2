import type { JsonSchema } from "../../ui/schema-form/schema.ts"

const integer = (title: string, more: JsonSchema = {}): JsonSchema => ({
  type: "integer",
  maximum: 2 ** 31 - 1,
  title,
  ...more,
})

const group = (title: string, description: string, properties: JsonSchema["properties"]): JsonSchema => ({
  type: "object",
  title,
  description,
  properties,
})

const CONFIRMATIONS: ReadonlyArray<JsonSchema> = [{ type: "integer" }, { type: "string", enum: ["safe", "finalized"] }]

/** The keys of `SinkInput` that say how matches are delivered. */
export const policiesSchema = {
  type: "object",
  properties: {
    buffer: {
      enum: ["DURABLE", "MEMORY"],
      default: "DURABLE",
      description: "A durable buffer outlasts any outage of the receiver. With one in memory, the network waits.",
    },
    retry: group("Retry", "The delay doubles with each attempt.", {
      maxAttempts: integer("Attempts", {
        default: 8,
        description: "A durable buffer ignores this, and never gives up.",
      }),
      initialBackoffMs: integer("First delay (ms)", { default: 200 }),
      maxBackoffMs: integer("Longest delay (ms)", { default: 30_000 }),
    }),
    throttle: group("Throttle", "Off while empty. Further matches wait in a durable buffer, or become dead letters.", {
      maxDeliveries: integer("Deliveries per window", { description: "60 if only the window is given." }),
      windowMs: integer("Window (ms)", { description: "A minute by default." }),
    }),
    aggregate: group("Digest", "Off while empty. It collects matches and delivers them together.", {
      maxBatch: integer("Matches per digest", { description: "100 if only the wait is given." }),
      windowMs: integer("Longest wait (ms)", { description: "30 seconds by default." }),
    }),
    concurrency: integer("Concurrency", {
      default: 1,
      description: "Deliveries at a time for each network. Above 1, matches may arrive out of order.",
    }),
    resets: {
      type: "boolean",
      default: false,
      description: "Whether it gets a reset after a restore. The receiver must understand it.",
    },
    confirmations: {
      anyOf: [
        ...CONFIRMATIONS,
        { type: "object", propertyNames: { title: "Network" }, additionalProperties: { anyOf: CONFIRMATIONS } },
      ],
      description:
        "It gets a match only when the block is this deep: a number of blocks, safe or finalized. Empty for no wait.",
    },
  },
}

export const POLICIES = Object.keys(policiesSchema.properties)
