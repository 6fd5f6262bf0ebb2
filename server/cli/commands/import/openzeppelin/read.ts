import { join } from "node:path"
import { Effect, FileSystem, Predicate, Result, Schema } from "effect"
import { loadJsonReader, positionsIn } from "../../../../../core/definitions/for-server.ts"
import { MAX_DEFINITION_BYTES, problemText, tooLarge } from "../../../../../core/model/for-server.ts"
import { problemsOfForeign } from "../../../../../core/plugin/for-server.ts"
import { decodeText, notUtf8 } from "../../../../../core/base/for-server.ts"
import { CommandFailed } from "../../../client/command-failed.ts"

const { parse } = await loadJsonReader()

const FOLDERS = ["networks", "triggers", "monitors"] as const

/** The paths in `input` that decoding has dropped. */
const droppedKeys = (input: unknown, decoded: unknown, path: string): ReadonlyArray<string> =>
  input === decoded || !Predicate.isObjectKeyword(input) || !Predicate.isObjectKeyword(decoded)
    ? []
    : Object.entries(input).flatMap(([key, value]) =>
        Object.hasOwn(decoded, key) ? droppedKeys(value, Reflect.get(decoded, key), `${path}${key}.`) : [path + key],
      )

/** A file of the configuration, or one trigger in it, and what the import has to say about it. */
export class Source {
  /** The file's path, relative to the config folder. */
  readonly file: string
  /** The key of a trigger. */
  readonly key: string | null
  json: object | null
  /** Why the import is refused. */
  readonly problems: Array<string> = []
  /** What is left out or changed. */
  readonly notes = new Set<string>()
  readonly unknownKeys: Array<string> = []
  /** The paths of its seeds. */
  readonly written: Array<string> = []

  constructor(file: string, key: string | null = null, json: object | null = null) {
    this.file = file
    this.key = key
    this.json = json
  }

  get name(): string {
    return this.key === null ? this.file : `${this.file}: ${this.key}`
  }

  /** Decodes the keys of the schema, and does not look at others. Null after a problem. */
  peek<A>(schema: Schema.Codec<A, any>): A | null {
    if (this.json === null) return null
    const decoded = Schema.decodeUnknownResult(schema)(this.json)
    if (Result.isSuccess(decoded)) return decoded.success
    // Any value may be a secret in the wrong place.
    this.problems.push(...problemsOfForeign(schema, this.json, ["*"]).map(problemText))
    return null
  }

  /** Decodes the source with a schema, and notes the keys that the schema lacks. Null after a problem. */
  decode<A>(schema: Schema.Codec<A, any>): A | null {
    const decoded = this.peek(schema)
    for (const key of droppedKeys(this.json, decoded, "")) {
      this.unknownKeys.push(key)
      this.notes.add(`${key} is left out: it is not a known key.`)
    }
    return decoded
  }
}

const parseInto = (source: Source, text: string): void => {
  const { documents, errors, warnings } = parse(text)
  const located = positionsIn(text)
  const value = documents[0]?.value
  const garbled = text.indexOf("\ufffd")
  for (const warning of warnings) source.notes.add(`${located(warning)}.`)
  if (errors.length > 0) source.problems.push(...errors.map(located))
  else if (garbled >= 0) source.problems.push(located({ offset: garbled, message: "save the file as UTF-8" }))
  else if (Predicate.isObject(value)) source.json = value
  else source.problems.push("the file must hold one JSON object")
}

const readFolder = Effect.fnUntraced(function* (root: string, folder: string) {
  const fileSystem = yield* FileSystem.FileSystem
  if (!(yield* fileSystem.exists(join(root, folder)))) return []
  const names = (yield* fileSystem.readDirectory(join(root, folder))).filter((name) => !name.startsWith("."))
  return yield* Effect.forEach(
    names.toSorted(),
    Effect.fnUntraced(function* (name) {
      const source = new Source(`${folder}/${name}`)
      const path = join(root, source.file)
      const info = /\.json$/i.test(name) ? yield* fileSystem.stat(path) : null
      if (info?.type !== "File") source.notes.add("Left out: it is not a .json file.")
      else if (info.size > MAX_DEFINITION_BYTES) source.problems.push(`it ${tooLarge(MAX_DEFINITION_BYTES)}`)
      else {
        const text = decodeText(yield* fileSystem.readFile(path))
        if (text === null) source.problems.push(`it ${notUtf8(source.file)}`)
        else parseInto(source, text)
      }
      return source
    }),
  )
})

/** Splits a file of triggers, which holds several by their keys, into a source for each. */
const withTriggers = (file: Source): ReadonlyArray<Source> => {
  const triggers = Object.entries(file.json ?? {}).map(([key, json]) => {
    const source = new Source(file.file, key, Predicate.isObject(json) ? json : null)
    if (source.json === null) source.problems.push("must be a trigger: an object with trigger_type and config")
    return source
  })
  file.json = null
  return [file, ...triggers]
}

export type Configuration = Readonly<Record<(typeof FOLDERS)[number], ReadonlyArray<Source>>>

/** Reads the files of a project or of its config folder. */
export const readConfiguration = Effect.fnUntraced(
  function* (directory: string) {
    for (const root of [join(directory, "config"), directory]) {
      const [networks, triggers, monitors] = yield* Effect.forEach(FOLDERS, (folder) => readFolder(root, folder))
      const all = [...networks!, ...triggers!, ...monitors!]
      if (all.some(({ file }) => /\.json$/i.test(file)))
        return { networks: networks!, triggers: triggers!.flatMap(withTriggers), monitors: monitors! }
    }
    const reason = `${directory} has no .json files in ${FOLDERS.join("/, ")}/; name a project of OpenZeppelin Monitor, or its config folder`
    return yield* new CommandFailed({ reason })
  },
  Effect.catchTag("PlatformError", (cause) => {
    const reason = `cannot read the configuration: ${cause.message}; name a readable project or config folder`
    return new CommandFailed({ reason, cause })
  }),
)
