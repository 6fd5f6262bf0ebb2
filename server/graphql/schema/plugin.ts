import { Resources } from "../../../core/services/for-server.ts"
import type { PluginReport } from "../../../core/plugin/for-server.ts"
import { builder, type GraphqlContext } from "../builder.ts"
import { fieldNameOf } from "../plugin-inputs/input-types.ts"
import { readPage, run } from "../run.ts"

const describe = (plugin: PluginReport, context: GraphqlContext) =>
  readPage(
    context,
    Resources.use((resources) => resources.describePlugin(plugin)),
  )

const PluginType = builder.objectRef<PluginReport>("Plugin").implement({
  description: "A plugin that was found, whether or not it loaded.",
  fields: (t) => ({
    name: t.exposeString("name", {
      description: "The name to use as `module` in a network or sink, or as `plugin` in a read.",
    }),
    kind: t.exposeString("kind", { description: "`source`, `sink`, `extension`, or `unknown` when it did not load." }),
    source: t.exposeString("source", { description: "The file or folder that it came from." }),
    error: t.exposeString("error", { nullable: true, description: "Why it did not load." }),
    eventTime: t.exposeBoolean("eventTime", {
      nullable: true,
      description: "For a source: whether its events have a time. Gates require one.",
    }),
    resumable: t.exposeBoolean("resumable", {
      nullable: true,
      description:
        "For a source: whether it can resume where it stopped. If not, its cursors count arrivals: events during " +
        "downtime are missed, an event seen twice gets two ids, and rewinds are refused.",
    }),
    destination: t.boolean({
      description: "Whether it is a sink for people, which shows messages and obeys silences.",
      resolve: async (plugin, _, context) => (await describe(plugin, context))?.destination ?? false,
    }),
    durable: t.boolean({
      description: "Whether it is a sink whose default buffer is `DURABLE`.",
      resolve: async (plugin, _, context) => (await describe(plugin, context))?.durable ?? false,
    }),
    recognisesNodes: t.boolean({
      description: "Whether it is a source that `recogniseNode` can ask.",
      resolve: async (plugin, _, context) => (await describe(plugin, context))?.recognisesNodes ?? false,
    }),
    extends: t.string({
      nullable: true,
      description: "For an extension, such as a function: the source whose selectors can use it.",
      resolve: async (plugin, _, context) => (await describe(plugin, context))?.extends,
    }),
    signature: t.string({
      nullable: true,
      description: "For an extension: what it takes and returns.",
      resolve: async (plugin, _, context) => (await describe(plugin, context))?.signature,
    }),
    configSchema: t.field({
      type: "JSON",
      nullable: true,
      description:
        "The JSON Schema of its config, without `$ref`. Sensitive keys are `writeOnly`. Null if it did not load, or if " +
        "its schema cannot be converted.",
      resolve: async (plugin, _, context) => (await describe(plugin, context))?.configSchema,
    }),
    selectorSchema: t.field({
      type: "JSON",
      nullable: true,
      description: "For a source: the same for its selectors.",
      resolve: async (plugin, _, context) => (await describe(plugin, context))?.selectorSchema,
    }),
  }),
})

builder.queryField("plugins", (t) =>
  t.field({
    type: [PluginType],
    description: "All plugins that were found, including those that failed to load.",
    args: { name: t.arg.string({ required: false, description: "Only those of this name, such as `evm-rpc`." }) },
    resolve: async (_, { name }, context) => {
      const plugins = await run(
        context,
        Resources.use((resources) => resources.plugins),
      )
      return plugins.filter((plugin) => name == null || plugin.name === name || fieldNameOf(plugin.name) === name)
    },
  }),
)
