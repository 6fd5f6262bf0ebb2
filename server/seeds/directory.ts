import { Effect, FileSystem, Path } from "effect"
import { isJsonSeed, isLinesSeed, isRuleKind, type SeedFile, sizeProblem } from "../../core/definitions/seeds/read.ts"
import type { Problem } from "../../core/model/problem.ts"
import { RESOURCE_KINDS, type ResourceKind } from "../../core/model/resource.ts"
import { stampOf } from "../../core/plugin/loader/stamp.ts"
import { decodeText } from "../decode-text.ts"

const FOLDERS = new Map(RESOURCE_KINDS.map((kind): [string, ResourceKind] => [`${kind}s`, kind]))

/** Hidden names are skipped silently, except `.json` files that are not from macOS (`._`), Kubernetes (`..`) or Emacs (`.#`). */
const isHidden = (name: string): boolean => (isJsonSeed({ path: name }) ? /^\.[_.#]/.test(name) : name.startsWith("."))

const list = Effect.fnUntraced(function* (directory: string) {
  const fileSystem = yield* FileSystem.FileSystem
  const { join } = yield* Path.Path
  const found: Array<Omit<SeedFile, "text"> & { readonly location: string }> = []
  const problems: Array<Problem> = []
  const ignored = (yield* Effect.orElseSucceed(fileSystem.readDirectory(directory), () => []))
    .filter((name) => !FOLDERS.has(name) && !name.startsWith("."))
    .map((name) => `${name} in ${directory} is not read: seeds belong in ${[...FOLDERS.keys()].join("/, ")}/`)
  for (const [folder, kind] of FOLDERS) {
    const names = yield* fileSystem.readDirectory(join(directory, folder)).pipe(
      Effect.catchTag("PlatformError", (error) => {
        // An earlier release did not read these names, so one may be any file.
        if (isRuleKind(kind) && error.reason._tag === "BadResource")
          ignored.push(`${folder} is ignored: it is not a folder`)
        else if (error.reason._tag !== "NotFound")
          problems.push({ path: folder, message: `cannot be read: ${error.message}` })
        return Effect.succeed([])
      }),
    )
    const types = `${kind === "list" ? ".txt, .csv, " : ""}.json, .jsonc, .yaml or .yml`
    for (const name of names.filter((name) => !isHidden(name)).toSorted()) {
      const path = `${folder}/${name}`
      if (/\.(jsonc?|ya?ml)$/i.test(name) || isLinesSeed({ kind, path }))
        found.push({ kind, path, location: join(directory, path) })
      else ignored.push(`${path} is ignored: seeds are ${types} files directly in ${folder}/`)
    }
  }
  return { found, problems, ignored }
})

export interface SeedsDirectory {
  /** By kind, then by name. */
  readonly files: ReadonlyArray<SeedFile>
  /** One for each file or folder that cannot be read. */
  readonly problems: ReadonlyArray<Problem>
  /** A message for each file or folder that is not a seed file. */
  readonly ignored: ReadonlyArray<string>
}

export const readDirectory = Effect.fnUntraced(function* (
  directory: string,
): Effect.fn.Return<SeedsDirectory, never, FileSystem.FileSystem | Path.Path> {
  const fileSystem = yield* FileSystem.FileSystem
  const { found, problems, ignored } = yield* list(directory)
  const files: Array<SeedFile> = []
  for (const { kind, path, location } of found) {
    yield* Effect.gen(function* () {
      const large = sizeProblem({ kind, path }, Number((yield* fileSystem.stat(location)).size))
      if (large !== null) problems.push(large)
      else files.push({ kind, path, text: decodeText(yield* fileSystem.readFile(location)) })
    }).pipe(
      Effect.catch((error) => Effect.sync(() => problems.push({ path, message: `cannot be read: ${error.message}` }))),
    )
  }
  return { files, problems, ignored }
})

/** The part of a directory that consists of `.json` files. */
export const jsonPart = ({ files, problems, ignored }: SeedsDirectory): SeedsDirectory => ({
  files: files.filter(isJsonSeed),
  problems: problems.filter((problem) => isJsonSeed(problem) || FOLDERS.has(problem.path)),
  ignored,
})

/** Text that changes whenever the result of `readDirectory` may have. It reads no file. */
export const snapshotOf = (directory: string) =>
  Effect.map(list(directory), ({ found, problems, ignored }) =>
    JSON.stringify([found.map(({ path, location }) => [path, stampOf(location)]), problems, ignored]),
  )
