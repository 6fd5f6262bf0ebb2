/* Reads the text of a test file. */
import { Effect, Predicate, Struct } from "effect"
import { type Diagnostic, positionsIn, type SeedDocument } from "../../definitions/seeds/document.ts"
import { itemsOf, nearestOffset } from "../../definitions/seeds/read.ts"
import { MAX_PROBLEMS, type Problem, problemText } from "../../model/problem.ts"

/** One test in a file. It is not checked yet. */
export interface WrittenTest {
  readonly input: Readonly<Record<string, unknown>>
  /** A problem of the test, with its file and line. */
  readonly locate: (problem: Problem) => string
}

export const isTestFile = (path: string): boolean => /\.(jsonc?|ya?ml)$/i.test(path)

/** Keeps a number as its text if parsing has changed that: it may have lost digits, and `1.10` is not the text `1.1`. */
const withExactNumbers = (text: string, { value, offsetOf }: SeedDocument): unknown => {
  const number = /[-+.\de]+/iy
  const visit = (part: unknown, path: ReadonlyArray<string | number>): unknown => {
    if (Array.isArray(part)) return part.map((item, i) => visit(item, [...path, i]))
    if (Predicate.isObject(part))
      return Object.fromEntries(Object.entries(part).map(([key, item]) => [key, visit(item, [...path, key])]))
    if (typeof part !== "number") return part
    number.lastIndex = offsetOf(path) ?? text.length
    const written = number.exec(text)?.[0]
    return written === undefined || (written === String(part) && Number.isSafeInteger(part)) ? part : written
  }
  return visit(value, [])
}

/** Parses a YAML or JSON file into its tests. It fails with messages that name the file. */
export const readTestFile = Effect.fnUntraced(function* (
  path: string,
  text: string,
): Effect.fn.Return<ReadonlyArray<WrittenTest>, ReadonlyArray<string>> {
  const isYaml = /\.ya?ml$/i.test(path)
  const { parse } = yield* Effect.promise(() =>
    isYaml ? import("../../definitions/seeds/yaml.ts") : import("../../definitions/seeds/json.ts"),
  )
  const { documents, errors, warnings } = parse(text)
  const withPosition = positionsIn(text)
  const inFile = (diagnostic: Diagnostic) => `${path}: ${withPosition(diagnostic)}`
  // Those of JSON are repeated keys, which would hide an expectation.
  const wrong = isYaml ? errors : [...errors, ...warnings]
  if (wrong.length > 0) return yield* Effect.fail(wrong.slice(0, MAX_PROBLEMS).map(inFile))
  const items = documents.flatMap(itemsOf)
  const stray = items.find(({ value }) => !Predicate.isObject(value))
  if (items.length === 0 || stray !== undefined) {
    const message = "expected a test, with the keys name, monitor and events"
    return yield* Effect.fail([inFile({ offset: stray?.offsetOf([]) ?? 0, message })])
  }
  return items.map((item) => ({
    input: Struct.omit(withExactNumbers(text, item) as WrittenTest["input"], ["$schema"]),
    locate: (problem) => inFile({ offset: nearestOffset(item, problem.path), message: problemText(problem) }),
  }))
})
