import { dirname, join } from "node:path"
import { Console, Effect, FileSystem } from "effect"
import { seedSchemas } from "../../../../core/definitions/for-server.ts"
import { builtInDirectories, type Plugin } from "../../../../core/plugin/for-server.ts"
import { Plugins } from "../../../../core/services/for-server.ts"
import { schemaFileName } from "../../../seeds/schema-files.ts"
import { failed } from "../../client/command-failed.ts"
import { offlinePlugins } from "../../runtime/offline-plugins.ts"
import { SCHEMAS_FOLDER } from "./editor-line.ts"

const loadPlugins = Plugins.useSync(({ reports, source, sink }): ReadonlyArray<Plugin> => {
  const names = [...new Set(reports.map(({ name }) => name))].toSorted()
  return names.flatMap((name) => [source(name), sink(name)]).filter((plugin) => plugin !== undefined)
}).pipe(Effect.provide(offlinePlugins(builtInDirectories)))

/**
 * Writes a file through a rename, so that nobody reads half of it, and a link among somebody else's seeds is not
 * followed.
 */
const replace = Effect.fnUntraced(function* (path: string, text: string) {
  const fileSystem = yield* FileSystem.FileSystem
  const temporary = join(dirname(path), `.schema.${process.pid}.tmp`)
  yield* fileSystem.writeFileString(temporary, text, { flag: "wx" }).pipe(
    Effect.andThen(fileSystem.rename(temporary, path)),
    Effect.onError(() => Effect.ignore(fileSystem.remove(temporary))),
  )
})

/** Writes the JSON Schemas of all kinds of seeds. Returns the files, and whether each has changed. */
const writeSchemas = Effect.fnUntraced(
  function* (directory: string) {
    const fileSystem = yield* FileSystem.FileSystem
    const files: Array<{ readonly path: string; readonly text: string; readonly isChanged: boolean }> = []
    for (const [kind, schema] of Object.entries(seedSchemas(yield* loadPlugins))) {
      const path = join(directory, schemaFileName(kind))
      const text = `${JSON.stringify(schema, null, 2)}\n`
      const old = yield* Effect.orElseSucceed(fileSystem.readFileString(path), () => "")
      files.push({ path, text, isChanged: old.replaceAll("\r\n", "\n") !== text })
    }
    yield* fileSystem.makeDirectory(directory, { recursive: true })
    for (const { path, text, isChanged } of files) if (isChanged) yield* replace(path, text)
    return files
  },
  (write, directory) =>
    Effect.catchTag(write, "PlatformError", ({ message }) =>
      failed(`cannot write the schemas to ${directory}: ${message}`),
    ),
)

export const runSchema = Effect.fnUntraced(function* (directory: string) {
  if (directory === "") return yield* failed("--out is empty; name a directory")
  const files = yield* writeSchemas(directory)
  yield* Console.log(["Wrote", ...files.map(({ path }) => `  ${path}`)].join("\n"))
})

/** Updates the schemas that new seeds point to, and returns what to say of it. The seeds work without them. */
export const refreshSchemas = (seedsDirectory: string) => {
  const folder = join(seedsDirectory, SCHEMAS_FOLDER)
  return Effect.match(writeSchemas(folder), {
    onSuccess: (files): ReadonlyArray<string> =>
      files.some(({ isChanged }) => isChanged)
        ? [`Editors check the seeds with the schemas in ${folder}. Commit that folder with them.`]
        : [],
    onFailure: ({ message }) => [`Editors may not check the seeds: ${message}`],
  })
}
