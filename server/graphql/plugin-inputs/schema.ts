import { Array as Arrays, type Context, Effect } from "effect"
import { extendSchema, Kind } from "graphql"
import type { Plugin } from "graphql-yoga"
import type { PluginReport } from "../../../core/plugin/for-server.ts"
import { Resources } from "../../../core/services/for-server.ts"
import type { GraphqlContext } from "../builder.ts"
import { schema } from "../schema.ts"
import { pluginInputsOf } from "./plugin-inputs.ts"

/** Builds a copy of the schema with the typed inputs of these plugins. The copy keeps the guards of `withScopes`. */
export const schemaFor = Effect.fnUntraced(function* (
  reports: ReadonlyArray<PluginReport>,
  describe: Resources["Service"]["describePlugin"],
) {
  const distinct = Arrays.dedupeWith(reports, (a, b) => a.kind === b.kind && a.name === b.name)
  const plugins = yield* Effect.forEach(distinct, (report) =>
    Effect.map(describe(report), (description) => (description === null ? [] : [{ ...report, ...description }])),
  )
  const { definitions, pluginInputs } = pluginInputsOf(plugins.flat(), Object.keys(schema.getTypeMap()))
  return { schema: extendSchema(schema, { kind: Kind.DOCUMENT, definitions }, { assumeValid: true }), pluginInputs }
})

/** The schemas by the reports of their plugins, which are the same array until a plugin changes. */
const built = new WeakMap<object, Effect.Success<ReturnType<typeof schemaFor>>>()

/** The schema for the plugins that are loaded now. It is built for the first operation that needs it. */
export const currentSchema = Effect.gen(function* () {
  const { plugins, describePlugin } = yield* Resources
  const reports = yield* plugins
  const current = built.get(reports) ?? (yield* schemaFor(reports, describePlugin))
  built.set(reports, current)
  return current
})

/** Gives each new operation the current schema. An open subscription keeps its own. */
export const followPlugins = (services: Context.Context<Resources>): Plugin<GraphqlContext> => ({
  onEnveloped: ({ setSchema, extendContext }) => {
    const current = Effect.runSyncWith(services)(currentSchema)
    setSchema(current.schema)
    extendContext({ pluginInputs: current.pluginInputs })
  },
})
