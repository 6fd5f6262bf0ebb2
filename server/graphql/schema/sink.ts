import { Effect, Struct } from "effect"
import { type Aggregate, type Retry, SinkDefinition, type Throttle } from "../../../core/model/for-server.ts"
import type { SinkCheck } from "../../../core/plugin/for-server.ts"
import { Resources, type SinkState, type SinkView } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { DISCARD, type InputFields } from "../input.ts"
import { arg, mutation } from "../mutation.ts"
import { pluginFields, resourceMutations } from "../resource-mutations.ts"
import { revisionField } from "../revision.ts"

const states = {
  RUNNING: { description: "Delivers." },
  PAUSED: {
    description:
      "Stopped until `resumeSink`; `error` says why. Its matches become dead letters, or wait in a durable buffer.",
  },
  FAILED: { description: "Cannot be built from its config; `error` says why. Networks wait for it." },
} as const satisfies Record<SinkState, { description: string }>

const SinkStateType = builder.enumType("SinkState", { description: "What a sink is doing.", values: states })

const BufferTypeType = builder.enumType("BufferType", {
  description: "Where deliveries wait until the receiver accepts them.",
  values: {
    MEMORY: { description: "A bounded queue: when it is full the network waits." },
    DURABLE: {
      description: "The database: the network continues, and transient failures are retried indefinitely.",
    },
  } as const,
})

const RetryType = builder.objectRef<Retry>("Retry").implement({
  description: "The retry policy. Each delay is random, up to a limit that doubles with every attempt.",
  fields: (t) => ({
    maxAttempts: t.exposeInt("maxAttempts", {
      description: "Total attempts before a delivery becomes a dead letter.",
    }),
    initialBackoffMs: t.exposeInt("initialBackoffMs", {
      description: "The limit of the first delay, in milliseconds.",
    }),
    maxBackoffMs: t.exposeInt("maxBackoffMs", { description: "The maximum delay, in milliseconds." }),
  }),
})

const RetryInput = builder.inputType("RetryInput", {
  description: "How a failed delivery is tried again.",
  fields: (t) =>
    ({
      maxAttempts: t.int({ required: false, description: "Total attempts. Default 8." }),
      initialBackoffMs: t.int({
        required: false,
        description: "The limit of the first delay, in milliseconds. Default 200.",
      }),
      maxBackoffMs: t.int({
        required: false,
        description: "The maximum delay, in milliseconds. Default 30000.",
      }),
    }) satisfies InputFields<Retry>,
})

const ThrottleType = builder.objectRef<Throttle>("Throttle").implement({
  description:
    "Limits a sink's deliveries per network and time window. Excess matches become dead letters immediately, or " +
    "wait in a durable buffer. Retractions are exempt.",
  fields: (t) => ({
    maxDeliveries: t.exposeInt("maxDeliveries", { description: "The maximum per window." }),
    windowMs: t.exposeInt("windowMs", {
      description: "The length of the window, in milliseconds; it opens with the first delivery.",
    }),
  }),
})

const ThrottleInput = builder.inputType("ThrottleInput", {
  description:
    "Limits a sink's deliveries per network and time window. Excess matches become dead letters immediately, or " +
    "wait in a durable buffer.",
  fields: (t) =>
    ({
      maxDeliveries: t.int({ required: false, description: "The maximum per window. Default 60." }),
      windowMs: t.int({ required: false, description: "The length of the window, in milliseconds. Default 60000." }),
    }) satisfies InputFields<Throttle>,
})

const AggregateType = builder.objectRef<Aggregate>("Aggregate").implement({
  description: "Collects matches and delivers them together as a digest.",
  fields: (t) => ({
    windowMs: t.exposeInt("windowMs", {
      description: "How long a match waits for others at most, in milliseconds. This also delays the checkpoint.",
    }),
    maxBatch: t.exposeInt("maxBatch", {
      description: "The maximum number of matches in a digest. A full digest is sent immediately.",
    }),
  }),
})

const AggregateInput = builder.inputType("AggregateInput", {
  description: "Collects matches and delivers them together as a digest.",
  fields: (t) =>
    ({
      windowMs: t.int({
        required: false,
        description: "How long a match waits for others at most, in milliseconds. Default 30000, at most a day.",
      }),
      maxBatch: t.int({
        required: false,
        description: "The maximum number of matches in a digest. Default 100, at most 10000.",
      }),
    }) satisfies InputFields<Aggregate>,
})

export const SinkType = builder.objectRef<SinkView>("Sink").implement({
  description: "Where matches are delivered: a sink plugin with its config and its delivery policies.",
  fields: (t) => ({
    id: t.exposeID("id", { description: "Its user-defined name." }),
    module: t.exposeString("module", { description: "The sink plugin, such as `webhook`." }),
    config: t.expose("config", {
      type: "JSON",
      description:
        "The plugin's config. Sensitive fields are masked; sending a masked value back keeps the stored one.",
    }),
    retry: t.field({ type: RetryType, description: "How deliveries are retried.", resolve: (sink) => sink.retry }),
    throttle: t.field({
      type: ThrottleType,
      nullable: true,
      description: "The rate limit; null if there is none.",
      resolve: (sink) => sink.throttle,
    }),
    aggregate: t.field({
      type: AggregateType,
      nullable: true,
      description: "How matches are collected into digests; null delivers them one by one.",
      resolve: (sink) => sink.aggregate,
    }),
    concurrency: t.exposeInt("concurrency", {
      description: "Concurrent deliveries per network. Above 1, matches may arrive out of order.",
    }),
    buffer: t.expose("buffer", { type: BufferTypeType, description: "Where deliveries wait." }),
    resets: t.boolean({
      description: "Whether it gets a `reset` after a restore.",
      resolve: (sink) => sink.resets === true,
    }),
    confirmations: t.field({
      type: "JSON",
      nullable: true,
      description: "How deep a match's block must be before it is sent; null if it is sent at once.",
      resolve: (sink) => sink.confirmations ?? null,
    }),
    input: t.field({
      type: "JSON",
      description: "Its definition as a `SinkInput`, to be changed and put again. It is masked as `config` is.",
      resolve: (sink) => Struct.pick(sink, Struct.keys(SinkDefinition.fields)),
    }),
    state: t.expose("state", { type: SinkStateType, description: "The current state." }),
    error: t.exposeString("error", {
      nullable: true,
      description: "Why it is FAILED or PAUSED, or why a RUNNING sink cannot deliver.",
    }),
    warning: t.string({
      nullable: true,
      description: "Why it may not do what was meant, such as a network that its `confirmations` lack.",
      resolve: (sink) => sink.warning ?? null,
    }),
    revision: t.string(revisionField(SinkDefinition)),
  }),
})

builder.queryFields((t) => ({
  sinks: t.field({
    type: [SinkType],
    description: "All sinks.",
    resolve: (_, __, { views }) => views.use("sinks", (sinks) => [...sinks.values()]),
  }),
  sink: t.field({
    type: SinkType,
    nullable: true,
    description: "One sink, or null if it does not exist.",
    args: { id: t.arg.id({ description: "The sink's id." }) },
    resolve: (_, { id }, { views }) => views.use("sinks", (sinks) => sinks.get(id)),
  }),
}))

resourceMutations<SinkDefinition>({
  kind: "sink",
  scope: "admin",
  type: SinkType,
  note: "A delivery that is being retried gets all its attempts anew, and a change of the buffer repeats those in flight.",
  fields: {
    ...pluginFields("webhook"),
    retry: { type: RetryInput, description: "How deliveries are retried." },
    throttle: { type: ThrottleInput, description: "Limits the deliveries per time window." },
    aggregate: { type: AggregateInput, description: "Collects matches into digests." },
    concurrency: { type: "Int", defaultValue: 1, description: "Concurrent deliveries per network, at most 100." },
    buffer: {
      type: BufferTypeType,
      description:
        "Where deliveries wait. Default DURABLE for destinations such as `slack` and brokers such as `nats`, and MEMORY for other sinks.",
    },
    resets: { type: "Boolean", description: "Sends a `reset` after a restore. The receiver must understand it." },
    confirmations: {
      type: "JSON",
      description:
        'Sends a match only once its block is this deep: a number of blocks, "safe" or "finalized", or an object with one of those for the id of each network.',
    },
  },
})

mutation("pauseSink", {
  scope: "operate",
  type: SinkType,
  description:
    "Pauses a sink on all networks until `resumeSink`. Its matches become replayable dead letters, or wait in " +
    "a durable buffer. `putSink` does not resume it. A request that is already in flight may still arrive.",
  args: { id: arg.id({ description: "The sink's id." }) },
  resolve: ({ id }) => Resources.use((resources) => resources.pauseSink(id)),
})

mutation("resumeSink", {
  scope: "operate",
  type: SinkType,
  description:
    "Resumes a sink that was paused manually or because its receiver reported that it is gone. Also restarts a " +
    "FAILED sink.",
  args: { id: arg.id({ description: "The sink's id." }) },
  resolve: ({ id }) => Resources.use((resources) => resources.resumeSink(id)),
})

const SinkCheckResultType = builder.enumType("SinkCheckResult", {
  description: "Whether a sink works.",
  values: {
    GOOD: { description: "The service accepted it." },
    REFUSED: { description: "It cannot work until something is changed." },
    UNKNOWN: { description: "The service was not asked, or gave no clear answer." },
  } as const,
})

const SinkCheckType = builder.objectRef<SinkCheck>("SinkCheck").implement({
  description: "The result of checking or testing a sink.",
  fields: (t) => ({
    result: t.expose("result", { type: SinkCheckResultType, description: "Whether the sink works." }),
    reason: t.exposeString("reason", { nullable: true, description: "What happened, and what to do." }),
  }),
})

mutation("checkSink", {
  scope: "operate",
  type: SinkCheckType,
  description:
    "Asks a sink's service whether it accepts the credentials, without posting. A broker is also asked whether the " +
    "target exists. That does not always prove that posting works, so for a destination, also use `testSink`.",
  args: { id: arg.id({ description: "The sink's id." }) },
  resolve: ({ id }) => Resources.use((resources) => resources.checkSink(id)),
})

mutation("testSink", {
  scope: "operate",
  type: SinkCheckType,
  description:
    "Posts one message that is marked as a test to a destination. A webhook without a `body_template` gets a digest without matches, and `reason` has its answer. Other sinks are sent nothing.",
  args: {
    id: arg.id({ description: "The sink's id." }),
    monitor: arg.id({ required: false, description: "Gives the message this monitor's title, severity and labels." }),
  },
  resolve: ({ id, monitor }) => Resources.use((resources) => resources.testSink(id, monitor ?? undefined)),
})

mutation("deleteSink", {
  scope: "admin",
  type: "Boolean",
  description:
    "Deletes a sink. CONFLICT while monitors use it. Also CONFLICT while it has a backlog, unless `discard` is " +
    "set.",
  args: {
    id: arg.id({ description: "The sink's id." }),
    discard: arg.boolean(DISCARD),
  },
  resolve: ({ id, discard }) =>
    Resources.use((resources) => resources.deleteSink(id, { discard: discard ?? false })).pipe(Effect.as(true)),
})
