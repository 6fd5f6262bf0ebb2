import { statSync } from "node:fs"
import { Effect, FileSystem, Path } from "effect"
import { isJsonSeed, isLinesSeed, type SeedFile, sizeProblem } from "../../core/definitions/for-server.ts"
import { pluralOf, type Problem, RESOURCE_KINDS, type ResourceKind, TESTS_FOLDER } from "../../core/model/for-server.ts"
import { stampOf } from "../../core/plugin/for-server.ts"
import { decodeTable, decodeText, notUtf8 } from "../../core/base/for-server.ts"
import { withAbiFiles } from "./abi-files.ts"
import { holdsOnlySchemas, isSchemaFile } from "./schema-files.ts"

export const FOLDERS = new Map(RESOURCE_KINDS.map((kind): [string, ResourceKind] => [pluralOf(kind), kind]))

/**
 * Whether a name is skipped silently. Hidden names are, except `.json` files that are not from macOS (`._`), Kubernetes
 * (`..`) or Emacs (`.#`).
 */
const isHidden = (name: string): boolean => (isJsonSeed({ path: name }) ? /^\.[_.#]/.test(name) : name.startsWith("."))

/** A file or folder that is not a seed file. */
export interface Ignored {
  readonly path: string
  /** Why it is ignored, in a sentence that includes the path. */
  readonly message: string
}

/**
 * Lists the seed files of a directory and what is ignored there, without reading any file.
 * @param abiFiles the locations of files that are neither seeds nor stray
 */
const list = Effect.fnUntraced(function* (directory: string, abiFiles: ReadonlyArray<string>) {
  const fileSystem = yield* FileSystem.FileSystem
  const { join, resolve, sep } = yield* Path.Path
  const holdsAbi = (path: string) => abiFiles.some((file) => (file + sep).startsWith(resolve(directory, path) + sep))
  const found: Array<Omit<SeedFile, "text"> & { readonly location: string }> = []
  const problems: Array<Problem> = []
  const present = yield* Effect.orElseSucceed(fileSystem.readDirectory(directory), (): Array<string> => [])
  // With no seeds beside it, that folder may be the seeds directory that was meant.
  const isTests = (name: string) => name === TESTS_FOLDER && present.some((other) => FOLDERS.has(other))
  const ignored: Array<Ignored> = present
    .filter((name) => !isTests(name) && !FOLDERS.has(name) && !name.startsWith(".") && !holdsAbi(name))
    .map((path) => ({
      path,
      message: `${path} in ${directory} is not read: seeds belong in ${[...FOLDERS.keys()].join("/, ")}/`,
    }))
  const ignore = (path: string, reason: string) => ignored.push({ path, message: `${path} is ignored: ${reason}` })
  for (const [folder, kind] of FOLDERS) {
    const names = yield* fileSystem.readDirectory(join(directory, folder)).pipe(
      Effect.catchTag("PlatformError", (error) => {
        if (error.reason._tag === "BadResource")
          problems.push({ path: folder, message: "is not a folder; move it out of the seeds directory" })
        else if (error.reason._tag !== "NotFound")
          problems.push({ path: folder, message: `cannot be read: ${error.message}` })
        else if (present.includes(folder)) ignore(folder, "it is a link to nothing")
        return Effect.succeed([])
      }),
    )
    const types = `${kind === "list" ? ".txt, .csv, " : ""}.json, .jsonc, .yaml or .yml`
    const prefix = join(directory, folder) + sep
    for (const name of names.filter((name) => !isHidden(name)).toSorted()) {
      const path = `${folder}/${name}`
      if (holdsAbi(path)) continue
      if (/\.(jsonc?|ya?ml)$/i.test(name) || isLinesSeed({ kind, path }))
        found.push({ kind, path, location: prefix + name })
      else ignore(path, `seeds are ${types} files directly in ${folder}/`)
    }
  }
  return { found, problems, ignored }
})

/**
 * Lists the seed files of a directory without the JSON Schemas that lie among them. It reads files to recognise those.
 */
const listWithoutSchemas = Effect.fnUntraced(function* (directory: string, abiFiles: ReadonlyArray<string>) {
  const { join } = yield* Path.Path
  const { found, problems, ignored } = yield* list(directory, abiFiles)
  return {
    found: yield* Effect.filter(found, ({ location }) => Effect.map(isSchemaFile(location), (is) => !is)),
    problems,
    ignored: yield* Effect.filter(ignored, ({ path }) =>
      Effect.map(holdsOnlySchemas(join(directory, path)), (is) => !is),
    ),
  }
})

export interface SeedsDirectory {
  /** The seed files, sorted by kind and then by name. */
  readonly files: ReadonlyArray<SeedFile>
  /** One problem for each file or folder that cannot be read. */
  readonly problems: ReadonlyArray<Problem>
  readonly ignored: ReadonlyArray<Ignored>
  /** The locations of the files that monitors and watches name as their `abi`. */
  readonly abiFiles: ReadonlyArray<string>
  /** The text of each file, by its path, with a stamp that any later write changes. */
  readonly texts: ReadonlyMap<string, { readonly stamp: string; readonly text: string }>
}

/** File systems record times in steps of up to 2 s, so within that time a second write may leave the same stamp. */
const STAMP_STEP_MS = 2000

const isSettled = (location: string): boolean =>
  Date.now() - (statSync(location, { throwIfNoEntry: false })?.ctimeMs ?? Infinity) > STAMP_STEP_MS

/** Reads the seed files of a directory. Those that nothing has written since its `last` read are taken from that. */
export const readDirectory = Effect.fnUntraced(function* (
  directory: string,
  last?: SeedsDirectory,
): Effect.fn.Return<SeedsDirectory, never, FileSystem.FileSystem | Path.Path> {
  const fileSystem = yield* FileSystem.FileSystem
  const { found, problems, ...listed } = yield* listWithoutSchemas(directory, [])
  const files: Array<SeedFile> = []
  const texts = new Map<string, { readonly stamp: string; readonly text: string }>()
  for (const { kind, path, location } of found) {
    const stamp = stampOf(location)
    const known = last?.texts.get(path)
    if (known?.stamp === stamp) {
      files.push({ kind, path, text: known.text })
      texts.set(path, known)
      continue
    }
    yield* Effect.gen(function* () {
      const large = sizeProblem({ kind, path }, Number((yield* fileSystem.stat(location)).size))
      if (large !== null) return void problems.push(large)
      const mayKeep = yield* Effect.try(() => isSettled(location))
      const decode = isLinesSeed({ kind, path }) ? decodeTable : decodeText
      const text = decode(yield* fileSystem.readFile(location))
      if (text === null) return void problems.push({ path, message: notUtf8(path) })
      files.push({ kind, path, text })
      if (mayKeep) texts.set(path, { stamp, text })
    }).pipe(
      Effect.catch((error) => Effect.sync(() => problems.push({ path, message: `cannot be read: ${error.message}` }))),
    )
  }
  const { files: complete, read } = yield* withAbiFiles(directory, files, last?.files)
  const abiFiles = [...read.keys()]
  if (abiFiles.length === 0) return { files, problems, ignored: listed.ignored, abiFiles, texts }
  // A seed that is named by mistake stays a seed.
  const { found: seeds, ignored } = yield* listWithoutSchemas(
    directory,
    abiFiles.filter((file) => "abi" in read.get(file)!),
  )
  const paths = new Set(seeds.map(({ path }) => path))
  return { files: complete.filter(({ path }) => paths.has(path)), problems, ignored, abiFiles, texts }
})

/** Text that changes whenever the result of `readDirectory` may have. It reads no file. */
export const snapshotOf = (directory: string, abiFiles: ReadonlyArray<string>) =>
  Effect.map(list(directory, []), ({ found, problems, ignored }) =>
    JSON.stringify([
      found.map(({ path, location }) => [path, stampOf(location)]),
      problems,
      ignored,
      abiFiles.map(stampOf),
    ]),
  )
