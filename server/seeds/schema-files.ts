import { basename, join } from "node:path"
import { Effect, FileSystem } from "effect"
import { DRAFT } from "../../core/definitions/for-server.ts"
import { RESOURCE_KINDS } from "../../core/model/for-server.ts"

export const schemaFileName = (kind: string): string => `${kind}.schema.json`

const NAMES = new Set([...RESOURCE_KINDS, "test"].map(schemaFileName))

/** Whether `blockwatcher schema` wrote a file. The name alone is not enough, because a seed may have any. */
export const isSchemaFile = (location: string): Effect.Effect<boolean, never, FileSystem.FileSystem> =>
  NAMES.has(basename(location))
    ? FileSystem.FileSystem.use((files) => files.readFileString(location)).pipe(
        Effect.flatMap((text) => Effect.try(() => JSON.parse(text) as Record<string, unknown> | null)),
        Effect.match({ onSuccess: (json) => json?.["$schema"] === DRAFT && !("id" in json), onFailure: () => false }),
      )
    : Effect.succeed(false)

/** Whether this is a file that `blockwatcher schema` wrote, or a folder with only such files. */
export const holdsOnlySchemas = Effect.fnUntraced(function* (location: string) {
  const names = yield* Effect.orElseSucceed((yield* FileSystem.FileSystem).readDirectory(location), () => [])
  const inside = names.filter((name) => !name.startsWith(".")).map((name) => join(location, name))
  return (yield* Effect.forEach(inside.length > 0 ? inside : [location], isSchemaFile)).every(Boolean)
})
