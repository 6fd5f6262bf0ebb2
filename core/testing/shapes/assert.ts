import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"
import { fileURLToPath } from "node:url"
import { isDeepStrictEqual } from "node:util"
import { Result, Schema } from "effect"
import type { EventType } from "../../actions/define/event-type.ts"
import { testFailed } from "../failure.ts"
import { warn } from "../warnings.ts"
import { breakingChanges } from "./compare.ts"
import { Shape, shapeOf } from "./shape.ts"

const Recorded = Schema.Struct({ version: Schema.Int, payload: Shape })
type Recorded = typeof Recorded.Type

const decodeFile = Schema.decodeUnknownResult(Schema.fromJsonString(Schema.Record(Schema.String, Recorded)))

const readRecorded = (path: string): ReadonlyMap<string, Recorded> => {
  if (!existsSync(path)) return new Map()
  // `trim` also removes a byte order mark.
  const decoded = decodeFile(readFileSync(path, "utf8").trim())
  if (Result.isSuccess(decoded)) return new Map(Object.entries(decoded.success))
  throw testFailed(
    `${path} holds no recorded shapes; restore it from version control, or name another file: ${decoded.failure.message}`,
  )
}

const refusalsOf = (
  name: string,
  before: Recorded | undefined,
  { version, payload }: Recorded,
): ReadonlyArray<string> => {
  if (before === undefined || version > before.version) return []
  if (version < before.version)
    return [
      `event type "${name}" has version ${version}, and so cannot read the payloads of its recorded version ${before.version}; raise the version again`,
    ]
  return breakingChanges(before.payload, payload, "payload").map(
    ({ path, message }) =>
      `event type "${name}": ${path} ${message}, so stored events may no longer be read; undo that, or accept it by raising the version to ${version + 1}`,
  )
}

const isInCi = (): boolean => !["", "0", "false"].includes(process.env["CI"] ?? "")

/**
 * Compares event types with the shapes that a JSON file has recorded. It throws `TestFailed` if a field was removed,
 * renamed, narrowed or made required under the same `version`. Otherwise it records the shapes, so commit the file.
 *
 * It cannot see changes inside a schema's custom filters and transformations.
 *
 * @example
 * ```ts
 * import { test } from "node:test"
 * import { EventType, Schema } from "blockwatcher"
 * import { assertShapes } from "blockwatcher/testing"
 *
 * const Withdrawal = EventType.make({ name: "withdrawal", version: 1, schema: Schema.Struct({ cents: Schema.Int }) })
 *
 * test("stored events stay readable", () => assertShapes([Withdrawal], new URL("shapes.json", import.meta.url)))
 * ```
 */
export const assertShapes = (types: ReadonlyArray<EventType>, file: string | URL): void => {
  if (!Array.isArray(types) || types.some((type) => type?.kind !== "event"))
    throw testFailed("assertShapes takes a list of the results of EventType.make")
  const repeated = types.find((type) => types.some((other) => other !== type && other.name === type.name))
  if (repeated !== undefined) throw testFailed(`two event types are named "${repeated.name}"; leave one out`)
  const path = typeof file === "string" ? file : fileURLToPath(file)
  const recorded = readRecorded(path)
  const current = types.map(({ name, version, schema }): [string, Recorded] => [
    name,
    { version, payload: shapeOf(schema) },
  ])
  const refusals = new Set(current.flatMap(([name, now]) => refusalsOf(name, recorded.get(name), now)))
  if (refusals.size > 0) throw testFailed(...refusals)
  const unrecorded = types.filter(({ name }) => !recorded.has(name)).map(({ name }) => `"${name}"`)
  if (unrecorded.length > 0 && isInCi()) {
    const cause = existsSync(path) ? "has no such record" : "does not exist"
    warn(
      `assertShapes has not checked ${unrecorded.join(", ")}, because ${path} ${cause} in CI; run the test locally, and commit that file`,
    )
  }
  // A type that is left out keeps its record, because it may come back.
  const all = new Map([...recorded, ...current])
  if (isDeepStrictEqual(all, recorded)) return
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, `${JSON.stringify(Object.fromEntries(all), null, 2)}\n`)
}
