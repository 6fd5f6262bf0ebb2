import { Effect, FileSystem, Path, type PlatformError, Schema, type Scope, Stream } from "effect"
import type { Conflict, Refused } from "../core/definitions/error.ts"
import { Problem } from "../core/model/problem.ts"
import { type SeedFile, Seeds } from "../core/services/seeds.ts"
import type { StorageError } from "../core/storage/error.ts"
import type { ResourceKind } from "../core/storage/stored.ts"

/** Seed files were refused; nothing was changed. A problem's `path` begins with the file. */
export class SeedsRefused extends Schema.TaggedError<SeedsRefused>()("SeedsRefused", {
  problems: Schema.Array(Problem),
  cause: Schema.optionalKey(Schema.Defect()),
}) {
  override get message() {
    return [
      "seed files were refused, and nothing was changed:",
      ...this.problems.map(({ path, message }) => `  ${path === "" ? "" : `${path}: `}${message}`),
    ].join("\n")
  }
}

/** Turns the engine's refusals into `SeedsRefused`, which prints one problem per line. */
const toSeedsError = (cause: Refused | Conflict | StorageError): SeedsRefused | StorageError => {
  if (cause._tag === "StorageError") return cause
  const problems = cause._tag === "Refused" ? cause.problems : [{ path: "", message: cause.reason }]
  return new SeedsRefused({ problems, cause })
}

const check = (files: ReadonlyArray<SeedFile>) =>
  Seeds.use((seeds) => Effect.mapError(seeds.check(files), toSeedsError))

const apply = (files: ReadonlyArray<SeedFile>) =>
  Seeds.use((seeds) => Effect.mapError(seeds.apply(files), toSeedsError))

const FOLDERS: ReadonlyArray<readonly [folder: string, kind: ResourceKind]> = [
  ["networks", "network"],
  ["monitors", "monitor"],
  ["sinks", "sink"],
]

/** The files that could be read, and a problem for each that could not. */
interface ReadSeeds {
  readonly files: ReadonlyArray<SeedFile>
  readonly problems: ReadonlyArray<Problem>
}

const readDirectory = Effect.fnUntraced(function* (
  directory: string,
): Effect.fn.Return<ReadSeeds, never, FileSystem.FileSystem | Path.Path> {
  const fileSystem = yield* FileSystem.FileSystem
  const paths = yield* Path.Path
  const files: Array<SeedFile> = []
  const problems: Array<Problem> = []
  yield* warnOfMisplaced(directory)
  for (const [folder, kind] of FOLDERS) {
    const names = yield* fileSystem.readDirectory(paths.join(directory, folder)).pipe(
      Effect.catchIf(isMissing, () => Effect.succeed<Array<string>>([])),
      Effect.catchTag("PlatformError", (error) => {
        problems.push({ path: folder, message: `cannot be read: ${error.message}` })
        return Effect.succeed<Array<string>>([])
      }),
    )
    for (const name of names.filter((name) => name.endsWith(".json")).toSorted()) {
      const path = `${folder}/${name}`
      yield* fileSystem.readFileString(paths.join(directory, folder, name)).pipe(
        Effect.match({
          onSuccess: (text) => files.push({ kind, path, text }),
          onFailure: (error) => problems.push({ path, message: `cannot be read: ${error.message}` }),
        }),
      )
    }
  }
  return { files, problems }
})

/**
 * Reads `networks/*.json`, `monitors/*.json` and `sinks/*.json`, sorted by name. If some cannot be read, the others are
 * still validated, so that all problems are reported at once.
 */
export const readSeeds = Effect.fnUntraced(function* (
  directory: string,
): Effect.fn.Return<ReadonlyArray<SeedFile>, SeedsRefused | StorageError, Seeds | FileSystem.FileSystem | Path.Path> {
  const { files, problems } = yield* readDirectory(directory)
  if (problems.length === 0) return files
  const others = yield* check(files).pipe(
    Effect.as([]),
    Effect.catchTag("SeedsRefused", (refused) => Effect.succeed(refused.problems)),
  )
  return yield* new SeedsRefused({ problems: [...problems, ...others] })
})

/** Reads and validates the seed files without applying them. */
export const checkSeeds = (directory: string) => Effect.tap(readSeeds(directory), check)

/** A misspelt folder would otherwise be ignored silently. */
const warnOfMisplaced = Effect.fnUntraced(function* (directory: string) {
  const fileSystem = yield* FileSystem.FileSystem
  const known = FOLDERS.map(([folder]) => folder)
  const names = yield* fileSystem.readDirectory(directory).pipe(Effect.orElseSucceed(() => []))
  for (const name of names.filter((name) => !known.includes(name) && !name.startsWith("."))) {
    yield* Effect.logWarning(`${name} in ${directory} is not read: seeds belong in ${known.join("/, ")}/`)
  }
})

const isMissing = (error: PlatformError.PlatformError): boolean => error.reason._tag === "NotFound"

/** The debounce time: editors write a file in several steps, and a checkout changes many files. */
const QUIET = "200 millis"

/**
 * Applies the seed files now, and after every change until the scope closes. Fails if the first set is refused; later
 * refusals are logged and change nothing.
 */
export const followSeeds = Effect.fnUntraced(function* (
  directory: string,
): Effect.fn.Return<void, SeedsRefused | StorageError, Seeds | FileSystem.FileSystem | Path.Path | Scope.Scope> {
  const fileSystem = yield* FileSystem.FileSystem
  const initial = yield* readSeeds(directory)
  yield* apply(initial)
  yield* Effect.logInfo(`applied ${initial.length} seed files of ${directory}`)
  let last = JSON.stringify(initial)

  const reapply = Effect.gen(function* () {
    const files = yield* readSeeds(directory)
    const content = JSON.stringify(files)
    if (content === last) return
    yield* apply(files)
    last = content
    yield* Effect.logInfo(`applied ${files.length} seed files of ${directory} after a change`)
  }).pipe(Effect.catchTags({ SeedsRefused: logRefusal, StorageError: logRefusal }))

  yield* Stream.make(undefined).pipe(
    // One extra read catches changes between the first read and the start of the watch.
    Stream.concat(fileSystem.watch(directory, { recursive: true })),
    Stream.debounce(QUIET),
    Stream.runForEach(() => reapply),
    Effect.catchTag("PlatformError", (error) =>
      Effect.logWarning(`${directory} cannot be watched; restart to apply changed seed files: ${error.message}`),
    ),
    Effect.forkScoped,
  )
})

const logRefusal = (error: SeedsRefused | StorageError) => Effect.logError(error.message)
