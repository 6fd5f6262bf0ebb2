import { writeFileSync } from "node:fs"
import { Effect } from "effect"
import { lexicographicSortSchema, printSchema } from "graphql"
import { builtInDirectories } from "../../core/plugin/for-server.ts"
import { pluginDescriber, Plugins } from "../../core/services/for-server.ts"
import { schemaFor } from "./plugin-inputs/schema.ts"

/** The schema with the built-in plugins as SDL. It is sorted, so that it only changes when the contract does. */
export const printedSchema = Plugins.use((plugins) => schemaFor(plugins.reports, pluginDescriber(plugins))).pipe(
  Effect.map(({ schema }) => `${printSchema(lexicographicSortSchema(schema))}\n`),
  Effect.provide(Plugins.layer({ plugins: [], directories: builtInDirectories })),
)

if (import.meta.main) {
  writeFileSync(new URL("../../schema.graphql", import.meta.url), await Effect.runPromise(printedSchema))
}
