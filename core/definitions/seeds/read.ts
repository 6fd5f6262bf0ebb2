import { createHash, hash } from "node:crypto"
import { Effect, Predicate } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import { canonicalJson } from "../../model/canonical.ts"
import { firstProblems, type Problem, under } from "../../model/problem.ts"
import { MAX_DEFINITION_BYTES, MAX_LIST_BYTES, type ResourceKind, tooLarge } from "../../model/resource.ts"
import { type AbiFile, withAbis } from "./abi-file.ts"
import { dataMessage, hasDataEntries, isDataText } from "./data-file.ts"
import { type Diagnostic, type SeedDocument, positionsIn } from "./document.ts"
import { toDefinition } from "./keys.ts"
import { parseLines } from "./lines.ts"
import { textWithoutSchemaKey, withoutSchemaKey } from "./schema-key.ts"

/** A file that defines resources of one kind, as it was read. */
export interface SeedFile {
  readonly kind: ResourceKind
  /** Relative to the seeds directory. A path that ends in `.yaml` or `.yml` is parsed as YAML, a list's `.txt` or `.csv` as lines, any other as JSON. */
  readonly path: string
  readonly text: string
  /** The content of each file that its monitors or watches name with `abi: { file }`, by the path as it is written. */
  readonly abis?: Readonly<Record<string, AbiFile>>
  /** Whether `add` wrote it, and nobody has edited it. It then undoes no edit that was made through the API. */
  readonly isGenerated?: boolean
}

/** One definition in a seed file. */
export interface Seed extends Pick<SeedFile, "isGenerated"> {
  readonly kind: ResourceKind
  /** The file's path, followed by an index if the file has several definitions. */
  readonly path: string
  /** The hash of the seed's content. The seed is applied again when it changes. */
  readonly hash: string
  readonly input: Readonly<Record<string, unknown>>
  /** Adds the file to the definition's problems, and the line and column unless the file is one JSON object. */
  readonly locate: (problems: ReadonlyArray<Problem>) => ReadonlyArray<Problem>
  /** For a list: why its file may not remove these values, as it looks like a failed export. */
  readonly checkRemoval?: (removed: ReadonlyArray<string>) => ReadonlyArray<Problem>
}

export interface ReadSeeds {
  readonly seeds: ReadonlyArray<Seed>
  readonly problems: ReadonlyArray<Problem>
  readonly warnings: ReadonlyArray<string>
  /** The paths of the files that are not read as seeds. Each has a warning. */
  readonly ignored: ReadonlyArray<string>
}

/** Whether a file is JSON, and so must be a seed. Other types may belong to tools, like `kustomization.yaml`. */
export const isJsonSeed = ({ path }: Pick<SeedFile, "path">): boolean => path.endsWith(".json")

export const isLinesSeed = ({ kind, path }: Omit<SeedFile, "text">): boolean =>
  kind === "list" && /\.(txt|csv)$/i.test(path)

/**
 * The keys by which a file is recognised as a seed in the folders that were added later: those of routes and silences
 * after b9a265bb, and that of watches after 0.4.0.
 */
const RULE_KEYS = ["id", "match", "sinks", "until"]
const OWN_KEYS: Readonly<Partial<Record<ResourceKind, ReadonlyArray<string>>>> = {
  route: RULE_KEYS,
  silence: RULE_KEYS,
  watch: ["id", "addresses", "presets"],
}

export const isLaterKind = (kind: ResourceKind): boolean => kind in OWN_KEYS

/** The problem of a file that is too large to be read; null if it is not. */
export const sizeProblem = ({ kind, path }: Omit<SeedFile, "text">, bytes: number): Problem | null => {
  const limit = kind === "list" ? MAX_LIST_BYTES : MAX_DEFINITION_BYTES
  const advice = kind === "list" ? "" : "; split it, or move its addresses to a list"
  return bytes > limit ? { path, message: `${tooLarge(limit)}${advice}` } : null
}

/**
 * Parses seed files into definitions. The definitions of a file with problems are included where possible.
 *
 * @param isStrict also refuses a large file of data that may belong to another tool, as the API does
 */
export const readSeedFiles = Effect.fnUntraced(function* (
  files: ReadonlyArray<SeedFile>,
  { isStrict } = { isStrict: false },
): Effect.fn.Return<ReadSeeds> {
  const jsonPaths = new Set(files.filter(isJsonSeed).map(({ path }) => path))
  const readOne = (file: SeedFile) => {
    const large = sizeProblem(file, file.text.length)
    if (large !== null) return Effect.succeed(refused(large))
    if (isLinesSeed(file)) return readLines(file)
    // Some deployments generate their JSON from YAML in the same folder.
    const generated = file.path.replace(/\.\w+$/, ".json")
    return !isJsonSeed(file) && jsonPaths.has(generated)
      ? Effect.succeed(ignored(file, `${generated} has the same name; rename or remove one of them`))
      : readFile(file, isStrict)
  }
  // Thousands of files take seconds, in which deliveries and the renewal of leases must go on.
  const read = yield* Effect.forEach(files, (file) => Effect.tap(readOne(file), Effect.yieldNow))
  const seeds = read.flatMap(({ seeds }) => seeds)
  return {
    seeds,
    problems: [...read.flatMap(({ problems }) => problems), ...duplicates(seeds)],
    warnings: read.flatMap(({ warnings }) => warnings),
    ignored: read.flatMap((one) => one.ignored),
  }
})

const refused = (problem: Problem): ReadSeeds => ({ seeds: [], problems: [problem], warnings: [], ignored: [] })

const ignored = ({ path }: SeedFile, reason: string): ReadSeeds => ({
  seeds: [],
  problems: [],
  warnings: [`${path} is ignored: ${reason}`],
  ignored: [path],
})

/** The id of a list whose file has only values: the file's name without its extension. */
const idOfFile = (path: string): string => path.replaceAll(/^.*\/|\.\w+$/g, "")

const readLines = Effect.fnUntraced(function* ({ kind, path, text }: SeedFile): Effect.fn.Return<ReadSeeds> {
  const { values, lines, errors, warnings, removalErrors } = yield* parseLines(text)
  const digest = createHash("sha256")
  yield* forEachYielding(text.matchAll(/.{1,4096}/gsu), ([part]) => digest.update(part))
  const locate: Seed["locate"] = (found) =>
    found.map(({ path: field, message, ...rest }) => {
      if (field === "id") return { path, message: `the file's name is the id of its list: ${message}` }
      const line = lines[Number(field.split(".")[1])]
      return { ...rest, path, message: line === undefined ? message : `${message} (line ${line})` }
    })
  const checkRemoval: Seed["checkRemoval"] = (removed) => under(path, removalErrors(removed))
  return {
    seeds: [{ kind, path, hash: digest.digest("hex"), input: { id: idOfFile(path), values }, locate, checkRemoval }],
    problems: under(path, errors),
    warnings: warnings.map((warning) => `${path}: ${warning}`),
    ignored: [],
  }
})

const withListId = ({ kind, path }: SeedFile, document: SeedDocument): SeedDocument =>
  kind === "list" && Array.isArray(document.value) && !document.value.some(Predicate.isObject)
    ? { value: { id: idOfFile(path), values: document.value }, offsetOf: (keys) => document.offsetOf(keys.slice(1)) }
    : document

const readFile = Effect.fnUntraced(function* (file: SeedFile, isStrict: boolean): Effect.fn.Return<ReadSeeds> {
  const asData = { path: file.path, message: dataMessage(file.kind) }
  if (isDataText(file.kind, file.text)) {
    const mustBeSeed = isStrict || (isJsonSeed(file) && !isLaterKind(file.kind))
    return mustBeSeed ? refused(asData) : ignored(file, asData.message)
  }
  const { parse } = yield* Effect.promise(() =>
    /\.ya?ml$/i.test(file.path) ? import("./yaml.ts") : import("./json.ts"),
  )
  const text = file.text.replace(/^\uFEFF/, "")
  const { documents, errors, warnings } = parse(text)
  const withPosition = positionsIn(text)
  const inFile = (diagnostic: Diagnostic): Problem => ({ path: file.path, message: withPosition(diagnostic) })
  const problems = errors.map(inFile)
  const named = documents.map((document) => withListId(file, document))
  const entries = named.flatMap(({ value }) => value)
  const hasResources = isJsonSeed(file) ? entries.length > 0 : entries.some(resemblesResource)
  const isSeed = isLaterKind(file.kind)
    ? hasOwnKeys(OWN_KEYS[file.kind]!, entries, errors.length > 0 ? text : "") ||
      (file.kind === "watch" && listsAddresses(text))
    : hasResources || errors.length > 0
  if (!isSeed) return ignored(file, `it defines no ${file.kind}`)
  if (hasDataEntries(file.kind, entries)) return refused(asData)

  const items = named.flatMap(itemsOf)
  const seeds: Array<Seed> = []
  for (const [index, item] of items.entries()) {
    const path = items.length === 1 ? file.path : `${file.path}[${index}]`
    const isWholeJsonFile = isJsonSeed(file) && item === documents[0]
    const locate: Seed["locate"] = (found) =>
      under(
        path,
        isWholeJsonFile
          ? found
          : found.map((problem) => ({
              ...problem,
              message: withPosition({ offset: nearestOffset(item, problem.path), message: problem.message }),
            })),
      )
    if (!Predicate.isObject(item.value)) {
      problems.push(
        ...locate([{ path: "", message: `expected the definition of a ${file.kind}: an object with an id` }]),
      )
      continue
    }
    const { input: written, problems: wrongKeys } = toDefinition(withoutSchemaKey(item.value))
    problems.push(...locate(wrongKeys))
    const copied = withAbis(written, file.abis)
    if (copied !== undefined && "problems" in copied) {
      problems.push(...locate(copied.problems))
      continue
    }
    const input = copied?.input ?? written
    // Databases hold the hash of the whole text for a single JSON object. Elsewhere, an edit affects only its own resource.
    const content =
      isWholeJsonFile && copied === undefined ? textWithoutSchemaKey(file.text, item) : canonicalJson(input)
    seeds.push({
      kind: file.kind,
      path,
      hash: hash("sha256", content, "hex"),
      input,
      locate,
      ...(file.isGenerated && { isGenerated: true }),
    })
  }
  return {
    seeds,
    problems,
    warnings: firstProblems(warnings.map(inFile)).map(({ message }) => `${file.path}: ${message}`),
    ignored: [],
  }
})

export const itemsOf = (document: SeedDocument): ReadonlyArray<SeedDocument> =>
  Array.isArray(document.value)
    ? document.value.map((value, i) => ({ value, offsetOf: (path) => document.offsetOf([i, ...path]) }))
    : [document]

const resemblesResource = (value: unknown): boolean =>
  Predicate.isObject(value) && ["id", "module", "network", "monitors", "networks", "sinks"].some((key) => key in value)

const mentions = (text: string, key: string): boolean => new RegExp(`\\b${key}["']?\\s*:`).test(text)

/** Recognises a watch that lacks its id, or misspells a key. */
const listsAddresses = (text: string): boolean =>
  ["network", "address"].every((key) => mentions(text, key)) && ["id", "addresses"].some((key) => mentions(text, key))

/**
 * Whether a file in `routes/`, `silences/` or `watches/` is a seed, which it is if it has two of our keys. Releases
 * before c8cbbf5 read none of these folders, and those before 0.5.0 not `watches/`. So any file there may belong to
 * another tool, even one that does not parse.
 */
const hasOwnKeys = (keys: ReadonlyArray<string>, entries: ReadonlyArray<unknown>, unparsed: string): boolean =>
  entries.some((value) => keys.filter((key) => Predicate.hasProperty(value, key)).length >= 2) ||
  keys.filter((key) => mentions(unparsed, key)).length >= 2

/** The offset of a field, or of its closest parent if it is missing. */
export const nearestOffset = ({ offsetOf }: SeedDocument, path: string): number => {
  const keys = path.split(".").map((key) => (/^\d+$/.test(key) ? Number(key) : key))
  while (keys.length > 0 && offsetOf(keys) === undefined) keys.pop()
  return offsetOf(keys) ?? 0
}

/** Returns a problem for each seed that has the same kind and id as another. */
const duplicates = (seeds: ReadonlyArray<Seed>): ReadonlyArray<Problem> => {
  const named = seeds.filter(({ input }) => typeof input["id"] === "string")
  return [...Map.groupBy(named, ({ kind, input }) => `${kind} "${String(input["id"])}"`)].flatMap(([name, same]) =>
    same.flatMap((seed, i) => {
      const other = same[i === 0 ? 1 : 0]
      if (other === undefined) return []
      return seed.locate([
        { path: "id", message: `the ${name} is also described by ${other.path}; keep one of the two` },
      ])
    }),
  )
}
