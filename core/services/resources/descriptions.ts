import { Effect, Result, Schema } from "effect"
import { readSelector } from "../../definitions/compile/monitor.ts"
import { pluginOfNetwork } from "../../definitions/catalog/network-plugin.ts"
import { decodeDefinition } from "../../definitions/input/decode-definition.ts"
import { NotFound, Refused } from "../../definitions/error.ts"
import { messageProblemOf } from "../../flow/message/messages.ts"
import type { FieldHints, JsonObject } from "../../model/fields.ts"
import type { Message } from "../../model/message.ts"
import { MonitorDefinition } from "../../model/resource.ts"
import type { Match } from "../../model/sink-event.ts"
import { jsonSchemaOf } from "../../plugin/config/json-schema.ts"
import type { AnyPlugin, PluginReport, Plugins } from "../../plugin/registry.ts"
import { isDurableByDefault } from "../../plugin/contract/sink.ts"
import {
  describeFields,
  describeFunctions,
  type FieldDescription,
  type FunctionDescription,
} from "../../rules/predicate/vocabulary.ts"
import type { Engine } from "../../runtime/engine/engine.ts"

/** What a form for a plugin needs. A schema is JSON Schema, or null if the plugin's own cannot be converted. */
export interface PluginDescription {
  /** Whether it is a sink for people. */
  readonly destination: boolean
  /** Whether it is a sink whose default buffer is `DURABLE`. */
  readonly durable: boolean
  /** Whether it is a source that can make a config from a node's URL. */
  readonly recognisesNodes: boolean
  readonly configSchema: JsonObject | null
  /** The schema of a source's selectors. Null for other plugins. */
  readonly selectorSchema: JsonObject | null
  /** For an extension: the source whose selectors can use it. */
  readonly extends?: string
  /** For an extension: what it takes and returns. */
  readonly signature?: string
}

/** What a predicate or a gate's expression can use. */
export interface SelectorVocabulary {
  readonly fields: ReadonlyArray<FieldDescription>
  /** For fields that the selector lacks, by path: how to get them. */
  readonly hints: FieldHints
  readonly functions: ReadonlyArray<FunctionDescription>
  /** The ids that `list()` takes. */
  readonly lists: ReadonlyArray<string>
  /** The other networks that the selector reads. Absent if there are none. */
  readonly peers?: ReadonlyArray<string>
}

export interface MessagePreview {
  readonly message: Message
  /** Why the monitor's template failed, so that the message has the default sentence. */
  readonly problem: string | null
}

/** What editors and forms need. None contacts a node or resolves a secret. */
export interface Descriptions {
  /** Describes a plugin. The result is null unless one of this kind and name is loaded. */
  readonly describePlugin: (plugin: Pick<PluginReport, "kind" | "name">) => Effect.Effect<PluginDescription | null>
  readonly describeSelector: (
    network: string,
    selector: unknown,
  ) => Effect.Effect<SelectorVocabulary, Refused | NotFound>
  /** The message that a monitor, stored or not, gives one match or the members of a digest. */
  readonly previewMessage: (monitor: unknown, matches: ReadonlyArray<Match>) => Effect.Effect<MessagePreview, Refused>
}

/** Decodes a selector alone, with the same limits as in a monitor. */
const WithSelector = Schema.Struct({ selector: MonitorDefinition.fields.selector })

const described = new WeakMap<AnyPlugin, PluginDescription>()

const descriptionOf = (plugin: AnyPlugin): PluginDescription =>
  described.getOrInsertComputed(plugin, () => ({
    destination: plugin.kind === "sink" && plugin.destination === true,
    durable: plugin.kind === "sink" && isDurableByDefault(plugin),
    recognisesNodes: plugin.kind === "source" && plugin.recognise !== undefined,
    configSchema: plugin.kind === "extension" ? null : jsonSchemaOf(plugin.config, plugin.sensitive),
    selectorSchema: plugin.kind === "source" ? jsonSchemaOf(plugin.selector) : null,
    ...(plugin.kind === "extension" && { extends: plugin.extends, signature: plugin.signature }),
  }))

/** Makes `describePlugin`, which needs no runtime. */
export const pluginDescriber =
  (plugins: Plugins["Service"]): Descriptions["describePlugin"] =>
  ({ kind, name }) =>
    Effect.sync(() => {
      const plugin = kind === "unknown" ? undefined : plugins[kind](name)
      return plugin === undefined ? null : descriptionOf(plugin)
    })

export const makeDescriptions = ({ catalog, plugins, messages }: Engine["Service"]): Descriptions => ({
  describePlugin: pluginDescriber(plugins),
  describeSelector: Effect.fnUntraced(function* (network, selector) {
    const source = catalog.networks.get(network)?.definition
    if (source === undefined) {
      return yield* new NotFound({ resource: `network "${network}"`, known: [...catalog.networks.keys()] })
    }
    const plugin = pluginOfNetwork(plugins, source)
    if (plugin === undefined) return yield* new NotFound({ resource: `the source plugin "${source.module}"` })
    const { definition, problems } = decodeDefinition(WithSelector, { selector })
    const read = definition === null ? Result.fail(problems) : readSelector(plugin, definition.selector)
    if (Result.isFailure(read)) return yield* new Refused({ resource: "the selector", problems: read.failure })
    const { fields, hints = {}, peers } = read.success.shape
    const lists = [...catalog.lists.all.keys()].toSorted()
    return {
      fields: describeFields(fields),
      hints,
      functions: describeFunctions(),
      lists,
      ...(peers && { peers: peers.map((use) => use.network) }),
    }
  }),
  previewMessage: Effect.fnUntraced(function* (input, matches) {
    const { definition: monitor, problems } = decodeDefinition(MonitorDefinition, input)
    if (monitor === null) return yield* new Refused({ resource: "the monitor", problems })
    const own = matches.map((match) => ({ ...match, monitor: monitor.id }))
    return { message: yield* messages.of(own, { monitor }), problem: messageProblemOf(monitor) }
  }),
})
