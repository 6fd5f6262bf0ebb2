import { createHash, hash } from "node:crypto"
import { isDeepStrictEqual } from "node:util"
import { Effect, Predicate } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import { canonicalJson } from "../../model/canonical.ts"
import { firstProblems, type Problem, under } from "../../model/problem.ts"
import { MAX_DEFINITION_BYTES, MAX_LIST_BYTES, type ResourceKind, tooLarge } from "../../model/resource.ts"
import { type AbiFile, withAbis } from "./abi-file.ts"
import { dataMessage, hasDataEntries, isDataText, noResourceMessage, REQUIRED_KEY } from "./data-file.ts"
import { type Diagnostic, type SeedDocument, positionsIn } from "./document.ts"
import { toDefinition } from "./keys.ts"
import { parseLines } from "./lines.ts"
import { listHeapProblem } from "./list-heap.ts"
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
  /**
   * What its file probably does not mean, such as a repeated key. A changed seed is refused for it, except a monitor that
   * matches what it did before.
   */
  readonly mistakes?: ReadonlyArray<Problem>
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

export const isJsonSeed = ({ path }: Pick<SeedFile, "path">): boolean => path.endsWith(".json")

export const isLinesSeed = ({ kind, path }: Omit<SeedFile, "text">): boolean =>
  kind === "list" && /\.(txt|csv)$/i.test(path)

/** The mistakes of these seeds. Those that several seeds of a file share count once. */
export const mistakesOf = (seeds: ReadonlyArray<Seed>): ReadonlyArray<Problem> => [
  ...new Set(seeds.flatMap(({ mistakes = [] }) => mistakes)),
]

/** The problem of a file that is too large to be read; null if it is not. */
export const sizeProblem = ({ kind, path }: Omit<SeedFile, "text">, bytes: number): Problem | null => {
  const limit = kind === "list" ? MAX_LIST_BYTES : MAX_DEFINITION_BYTES
  const advice = kind === "list" ? "" : "; split it, or move its addresses to a list"
  return bytes > limit ? { path, message: `${tooLarge(limit)}${advice}` } : null
}

/** What the files of a folder held when they were last parsed, by their path. */
export type ParsedFiles = Map<string, { readonly file: SeedFile; readonly read: ReadSeeds }>

/**
 * Parses seed files into definitions. The definitions of a file with problems are included where possible.
 *
 * @param parsed is brought up to date, and saves parsing the files whose content is the same. It leaves out lists, which
 * would take twice their memory.
 */
export const readSeedFiles = Effect.fnUntraced(function* (
  files: ReadonlyArray<SeedFile>,
  parsed: ParsedFiles = new Map(),
): Effect.fn.Return<ReadSeeds> {
  const paths = new Set(files.map(({ path }) => path))
  for (const path of parsed.keys()) if (!paths.has(path)) parsed.delete(path)
  const lists = files.filter((file) => file.kind === "list" && sizeProblem(file, file.text.length) === null)
  const ofHeap = listHeapProblem(lists)
  const readOne = (file: SeedFile) => {
    const large = sizeProblem(file, file.text.length)
    if (large !== null) return Effect.succeed(refused(large))
    if (file.kind === "list" && ofHeap !== null)
      return Effect.succeed(file.path === ofHeap.path ? refused(ofHeap) : NOTHING_READ)
    if (isLinesSeed(file)) return readLines(file)
    // Some deployments generate their JSON from YAML in the same folder.
    const generated = file.path.replace(/\.\w+$/, ".json")
    if (generated !== file.path && paths.has(generated))
      return Effect.succeed(ignored(file, `${generated} has the same name; rename or remove one of them`))
    const known = parsed.get(file.path)
    if (known !== undefined && isDeepStrictEqual(known.file, file)) return Effect.succeed(known.read)
    return Effect.tap(readFile(file), (read) => {
      if (file.kind !== "list") parsed.set(file.path, { file: { ...file }, read })
      // Thousands of files take seconds, in which deliveries and the renewal of leases must go on.
      return Effect.yieldNow
    })
  }
  const read = yield* Effect.forEach(files, readOne)
  const seeds = read.flatMap(({ seeds }) => seeds)
  return {
    seeds,
    problems: [...read.flatMap(({ problems }) => problems), ...duplicates(seeds)],
    warnings: read.flatMap(({ warnings }) => warnings),
    ignored: read.flatMap((one) => one.ignored),
  }
})

const NOTHING_READ: ReadSeeds = { seeds: [], problems: [], warnings: [], ignored: [] }

const refused = (problem: Problem): ReadSeeds => ({ ...NOTHING_READ, problems: [problem] })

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

const readFile = Effect.fnUntraced(function* (file: SeedFile): Effect.fn.Return<ReadSeeds> {
  const asData = { path: file.path, message: dataMessage(file.kind) }
  if (isDataText(file.kind, file.text)) return refused(asData)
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
  if (hasDataEntries(file.kind, entries)) return refused(asData)
  // An empty array says on purpose that there is nothing, while an empty file may be a copy that has failed.
  const isEmptyArray = documents.length > 0 && entries.length === 0
  if (errors.length === 0 && !isEmptyArray && !entries.some((entry) => resemblesResource(file.kind, entry)))
    return withoutResources(file)
  const mistakes = firstProblems(warnings.map(inFile))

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
      mistakes,
      ...(file.isGenerated && { isGenerated: true }),
    })
  }
  return { seeds, problems, warnings: [], ignored: [] }
})

export const itemsOf = (document: SeedDocument): ReadonlyArray<SeedDocument> =>
  Array.isArray(document.value)
    ? document.value.map((value, i) => ({ value, offsetOf: (path) => document.offsetOf([i, ...path]) }))
    : [document]

/** Whether a value is meant as a definition. Its check can then say more exactly what is wrong with it. */
const resemblesResource = (kind: ResourceKind, value: unknown): boolean =>
  Predicate.isObject(value) && ["id", "network", REQUIRED_KEY[kind]].some((key) => key in value)

/** Refuses a file that defines nothing, because it may be a damaged seed. Only Kustomize's file belongs among seeds. */
const withoutResources = (file: SeedFile): ReadSeeds =>
  /(^|\/)kustomization\.ya?ml$/i.test(file.path)
    ? ignored(file, `it defines no ${file.kind}`)
    : refused({ path: file.path, message: noResourceMessage(file.kind) })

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
