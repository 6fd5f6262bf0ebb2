import { basename, dirname, join, resolve } from "node:path"
import { Effect, FileSystem } from "effect"
import { mayHoldSeeds } from "../../core/definitions/for-server.ts"
import type { Problem } from "../../core/model/for-server.ts"
import { FOLDERS, type SeedsDirectory } from "./directory.ts"

/** Says how to get a file read as a seed. */
export const adviceFor = (file: string): string => {
  const folder = dirname(resolve(file))
  return FOLDERS.has(basename(folder))
    ? `the seeds directory is probably ${dirname(folder)}`
    : `seeds belong directly in the folders ${[...FOLDERS.keys()].join("/, ")}/ of a directory`
}

/** The files that look like seeds at a location, or at most `depth` folders below it. */
const seedsAt = Effect.fnUntraced(function* (
  location: string,
  depth: number,
): Effect.fn.Return<ReadonlyArray<string>, never, FileSystem.FileSystem> {
  if (/^(\.|node_modules$|package(-lock)?\.json$)/.test(basename(location)) || !mayHoldSeeds(basename(location)))
    return []
  if (/\.(jsonc?|ya?ml)$|[\\/]lists[\\/].*\.(txt|csv)$/i.test(location)) return [location]
  if (depth === 0) return []
  const names = yield* Effect.orElseSucceed((yield* FileSystem.FileSystem).readDirectory(location), () => [])
  return (yield* Effect.forEach(names, (name) => seedsAt(join(location, name), depth - 1))).flat()
})

/** A problem if no file of a directory is read although some look like seeds, as when it is `seeds/monitors`. */
export const overlookedIn = Effect.fnUntraced(function* (
  directory: string,
  { files, problems, ignored }: SeedsDirectory,
): Effect.fn.Return<ReadonlyArray<Problem>, never, FileSystem.FileSystem> {
  if (files.length + problems.length > 0) return []
  const found = (yield* Effect.forEach(ignored, ({ path }) => seedsAt(resolve(directory, path), 2))).flat()
  const file = found.find((one) => FOLDERS.has(basename(dirname(one)))) ?? found[0]
  if (file === undefined) return []
  return [{ path: "", message: `no seeds were found in ${directory}, and ${file} is not read; ${adviceFor(file)}` }]
})
