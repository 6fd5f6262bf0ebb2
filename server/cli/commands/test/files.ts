import { existsSync } from "node:fs"
import { join, resolve, sep } from "node:path"
import { Effect, FileSystem, type PlatformError } from "effect"
import { readTestFile } from "../../../../core/history/tests/for-server.ts"
import { TESTS_FOLDER } from "../../../../core/model/for-server.ts"
import { readInput } from "../../files/read-input.ts"

/** How deep folders are searched. There is a limit because links can make a circle. */
const MAX_DEPTH = 8

const isSeeds = (directory: string) => ["monitors", "networks"].every((name) => existsSync(join(directory, name)))

export const defaultDirectory = (): string => (isSeeds(".") || !existsSync("seeds") ? "." : "seeds")

/** The seeds directory and the tests that a path means. It is that directory, or lies in its folder of tests. */
export const placesOf = (target: string) => {
  const levels = resolve(target).split(sep).toReversed().indexOf(TESTS_FOLDER) + 1
  const above = join(target, "../".repeat(levels), ".")
  return levels > 0 && !isSeeds(target) && isSeeds(above)
    ? { directory: above, tests: target }
    : { directory: target, tests: join(target, TESTS_FOLDER) }
}

/** All files at or below a path that are not hidden, by name. */
export const filesAt = Effect.fnUntraced(function* (
  path: string,
  depth = MAX_DEPTH,
): Effect.fn.Return<ReadonlyArray<string>, PlatformError.PlatformError, FileSystem.FileSystem> {
  const files = yield* FileSystem.FileSystem
  if (depth === 0 || (yield* files.stat(path)).type !== "Directory") return [path]
  const names = (yield* files.readDirectory(path)).filter((name) => !/^(\.|node_modules$)/.test(name)).toSorted()
  return (yield* Effect.forEach(names, (name) => filesAt(join(path, name), depth - 1))).flat()
})

export const readTests = Effect.fnUntraced(function* (path: string) {
  return yield* readTestFile(path, yield* Effect.mapError(readInput(path), ({ reason }) => [reason]))
})
