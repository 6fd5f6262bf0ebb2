import { Schema } from "effect"
import { revisionOf } from "./canonical.ts"
import type { Severity } from "./message.ts"
import { Aggregate, between, GateDefinition, MAX_CONCURRENCY, orElse, positiveInt, Retry, Throttle } from "./policy.ts"
import { monitorWording, networkWording } from "./wording.ts"

export const ResourceId = Schema.String.check(
  Schema.isPattern(/^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/, {
    expected: "1 to 128 letters, digits, '-', '_' or '.', starting with a letter or digit",
  }),
)

/** Every kind of resource. Its plural names its seed folder, and its key in a set of definitions. */
export const RESOURCE_KINDS = ["network", "monitor", "sink", "list", "route", "silence"] as const
export type ResourceKind = (typeof RESOURCE_KINDS)[number]

/** The most bytes of a definition as JSON, and of a seed file. */
export const MAX_DEFINITION_BYTES = 64 * 2 ** 20
/** The same for lists. A million addresses take 43 MB. */
export const MAX_LIST_BYTES = 256 * 2 ** 20

/** What to say about an input above such a limit, after its name. */
export const tooLarge = (limit: number): string => `is larger than ${limit / 2 ** 20} MiB, which is the limit`

/** JSON that core stores unchanged and the plugin's Schema decodes. */
const PluginJson = Schema.Record(Schema.String, Schema.Unknown)

export const NetworkDefinition = Schema.Struct({
  id: ResourceId,
  module: Schema.NonEmptyString,
  config: PluginJson,
  /** How many primaries (blocks) before the checkpoint the journal covers; null uses the runtime's setting. */
  journalDepth: Schema.NullOr(positiveInt).pipe(orElse<number | null>(null)),
  ...networkWording,
})
export type NetworkDefinition = typeof NetworkDefinition.Type

/** The revision of what a network's source is started with. */
export const sourceRevisionOf = ({ module, config, journalDepth }: NetworkDefinition): string =>
  revisionOf({ module, config, journalDepth })

export const MonitorDefinition = Schema.Struct({
  id: ResourceId,
  network: ResourceId,
  selector: PluginJson,
  predicate: Schema.NullOr(Schema.String).pipe(orElse<string | null>(null)),
  gate: Schema.NullOr(GateDefinition).pipe(orElse<typeof GateDefinition.Encoded | null>(null)),
  /** Routes add to them. An empty list also says that the monitor needs none. */
  sinks: Schema.optionalKey(Schema.Array(ResourceId)),
  enabled: Schema.Boolean.pipe(orElse(true)),
  ...monitorWording,
})
export type MonitorDefinition = typeof MonitorDefinition.Type

export const severityOf = (monitor: Pick<MonitorDefinition, "severity"> | undefined): Severity =>
  monitor?.severity ?? "warning"

export const SinkDefinition = Schema.Struct({
  id: ResourceId,
  module: Schema.NonEmptyString,
  config: PluginJson,
  retry: Retry.pipe(orElse({})),
  throttle: Schema.NullOr(Throttle).pipe(orElse<typeof Throttle.Encoded | null>(null)),
  aggregate: Schema.NullOr(Aggregate).pipe(orElse<typeof Aggregate.Encoded | null>(null)),
  concurrency: between(1, MAX_CONCURRENCY).pipe(orElse(1)),
  buffer: Schema.Literals(["MEMORY", "DURABLE"]).pipe(orElse<"MEMORY" | "DURABLE">("MEMORY")),
  /** Whether it gets a `reset` after a restore. It has no default, which would change the revision of every stored sink. */
  resets: Schema.optionalKey(Schema.Boolean),
})
export type SinkDefinition = typeof SinkDefinition.Type

/** The elements are checked later, in small steps, because there may be a million. */
export const ListValues = Schema.declare((input): input is ReadonlyArray<string> => Array.isArray(input), {
  message: "expected a list of strings",
})

export const ListDefinition = Schema.Struct({ id: ResourceId, values: ListValues })
export type ListDefinition = typeof ListDefinition.Type
