import { lstatSync } from "node:fs"
import { dirname, join } from "node:path"
import { Effect, FileSystem } from "effect"
import { loadYamlWriter } from "../../../core/definitions/for-server.ts"
import { pluralOf, type ResourceKind } from "../../../core/model/for-server.ts"
import { CommandFailed } from "../client/command-failed.ts"
import { editorLine } from "../commands/schema/editor-line.ts"

const { commentLines, seedYaml } = await loadYamlWriter()

/** A file that a command creates. */
export interface NewFile {
  /** The file's path, relative to the directory that is written. */
  readonly path: string
  readonly text: string
  /** Only its owner may read it. */
  readonly isSecret?: boolean
}

const commentText = (paragraphs: ReadonlyArray<string>): string =>
  commentLines(paragraphs)
    .map((line) => `#${line.trimEnd()}\n`)
    .join("")

/** A definition with comments for the people who edit it. */
export interface CommentedSeed {
  /** The definition to write. Keys whose value is undefined are left out. */
  readonly definition: Readonly<Record<string, unknown>>
  /** Paragraphs above the definition. */
  readonly header?: ReadonlyArray<string>
  /** Comments above keys, by path: `"config.confirmations"`. */
  readonly comments?: Readonly<Record<string, string>>
}

/** A YAML seed file, with a document for each definition. */
export const seedFile = (path: string, seeds: ReadonlyArray<CommentedSeed>): NewFile => ({
  path,
  text: seeds
    .map(({ definition, header = [], comments }) => commentText(header) + seedYaml(definition, comments))
    .join("---\n"),
})

/** The file of one resource, which points editors to the schemas that `refreshSchemas` writes. */
export const seedFileWithSchema = (kind: ResourceKind, seed: CommentedSeed): NewFile => {
  const { path, text } = seedFile(`${pluralOf(kind)}/${String(seed.definition["id"])}.yaml`, [seed])
  return { path, text: `${editorLine(kind)}\n${text}` }
}

export interface Variable {
  readonly name: string
  /**
   * The value, without a carriage return or NUL, which no `.env` can hold. Undefined writes a comment for the user to
   * complete.
   */
  readonly value: string | undefined
  readonly comment?: string
}

/**
 * Matches the values that we, Node, Compose or systemd would misread without quotes. No other value gets any, because
 * `docker run --env-file` and kubectl take quotes as part of the value.
 */
const NEEDS_QUOTES = /^[ "'`]| $|[#$\\\p{Cc}]|[^\S ]/u

const quoted = (value: string): string =>
  value.includes("'") ? `"${value.replaceAll(/["\\$]/g, "\\$&")}"` : `'${value}'`

/** A `.env` file from which `parseDotEnv` reads exactly these values. */
export const dotEnvFile = (variables: ReadonlyArray<Variable>): NewFile => ({
  path: ".env",
  isSecret: true,
  text: variables
    .flatMap(({ name, value, comment }) => [
      comment === undefined ? "" : commentText([comment]),
      value === undefined ? `# ${name}=\n` : `${name}=${NEEDS_QUOTES.test(value) ? quoted(value) : value}\n`,
    ])
    .join(""),
})

const exists = (path: string): boolean => {
  try {
    return lstatSync(path) !== undefined
  } catch {
    return false
  }
}

/** Creates all of the files or none, and never replaces one. */
export const writeNewFiles = Effect.fnUntraced(function* (directory: string, files: ReadonlyArray<NewFile>) {
  const fileSystem = yield* FileSystem.FileSystem
  const taken = files.map(({ path }) => join(directory, path)).filter(exists)
  if (taken.length > 0) {
    const which = taken.length === 1 ? "exists" : `and ${taken.length - 1} more of the new files exist`
    const reason = `${taken[0]} ${which} already, so nothing was written; move what exists, or choose another directory`
    return yield* new CommandFailed({ reason })
  }
  const written: Array<string> = []
  const write = Effect.fnUntraced(function* ({ path, text, isSecret }: NewFile) {
    const target = join(directory, path)
    yield* fileSystem.makeDirectory(dirname(target), { recursive: true })
    const file = yield* fileSystem.open(target, { flag: "wx", mode: isSecret ? 0o600 : 0o666 })
    written.push(target)
    if (text !== "") yield* file.writeAll(new TextEncoder().encode(text))
  }, Effect.scoped)
  return yield* Effect.forEach(files, write, { discard: true }).pipe(
    Effect.onError(() => Effect.forEach(written, (path) => Effect.ignore(fileSystem.remove(path)))),
    Effect.mapError(
      (cause) =>
        new CommandFailed({ reason: `cannot write to ${directory}: ${cause.message}; no file was kept`, cause }),
    ),
    Effect.uninterruptible,
  )
})
