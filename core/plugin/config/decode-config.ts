/*
 * Decodes JSON that a user wrote, and says what is wrong with it. Schema reports a tree of issues in its own terms, but
 * the user needs a path and a plain sentence for each mistake, with no secret in either.
 *
 * 1. Decode the input, collecting all issues and refusing unknown keys.
 * 2. Walk the issues and word each one. Of a union, report the member with the fewest problems inside the value.
 * 3. Mask keys that may hold a secret, drop duplicates, and keep the first 20 problems.
 *
 * For example, `{ timout: 5 }` for a schema with the key `timeout` gives `is not a known key; did you mean "timeout"?`
 * at the path `timout`. A wrong string at a sensitive path is only called "this string (hidden)".
 */
import { Cause, Predicate, Result, Schema, type SchemaAST, type SchemaIssue } from "effect"
import { nearest } from "../../../client/spelling.ts"
import { thrownText } from "../guard/place.ts"
import { shortened } from "../../base/text.ts"
import { firstProblems, MAX_PROBLEMS, moreProblems, type Problem } from "../../model/problem.ts"
import { alternatives, discriminator, expected } from "./decode-expected.ts"
import { isSensitive, maskKey, maskMisplaced, type Sensitive, sensitiveStrings } from "../secrets/mask.ts"
import { maskSecrets } from "../secrets/excerpt.ts"
import { isRedacted } from "../secrets/redacted.ts"
import { isReferenceSchema } from "../secrets.ts"

/**
 * Decodes user-written JSON: a plugin's config or selector, or a resource definition. Refuses unknown keys and reports
 * its first 20 problems and a count of the rest, in plain words. Values at `sensitive` paths never appear in a message.
 *
 * @internal
 */
export const decodeConfig = <A>(
  schema: Schema.Codec<A, any>,
  input: unknown,
  sensitive: Sensitive = [],
): Result.Result<A, ReadonlyArray<Problem>> => decode(schema, input, sensitive, (problems) => problems)

/** What is wrong with a file of another program, which may have further keys. Only those that look misspelt are named. */
export const problemsOfForeign = (
  schema: Schema.Codec<unknown, any>,
  input: unknown,
  sensitive: Sensitive,
): ReadonlyArray<Problem> => {
  const decoded = decode(schema, input, sensitive, (all) => {
    const wrong = all.filter(({ isForeignKey }) => isForeignKey !== true)
    return wrong.length > 0 ? wrong : all
  })
  return Result.isFailure(decoded) ? decoded.failure : []
}

const decode = <A>(
  schema: Schema.Codec<A, any>,
  input: unknown,
  sensitive: Sensitive,
  select: (problems: ReadonlyArray<DecodingProblem>) => ReadonlyArray<DecodingProblem>,
): Result.Result<A, ReadonlyArray<Problem>> => {
  const place: Place = { input, sensitive, path: [], ast: schema.ast, hidden: false }
  const shown = (problems: ReadonlyArray<DecodingProblem>) =>
    distinct(problems.map((one) => withoutValueInKey(one, place)))
  if (takesNoKeys(schema.ast)) {
    const problems = explainEmpty(place)
    if (problems.length > 0) return Result.fail(shown(problems))
  }
  try {
    return Result.mapError(
      Schema.decodeUnknownResult(schema)(input, { errors: "all", onExcessProperty: "error" }),
      ({ issue }) => shown(select(explain(issue, place))),
    )
  } catch (error) {
    // A filter or transformation of a plugin's schema has thrown.
    const thrown = error instanceof Error && Cause.isCause(error.cause) ? Cause.squash(error.cause) : error
    const secrets = sensitiveStrings(input, sensitive).map(([, value]) => value)
    return Result.fail([
      { path: "", message: `its schema threw an error: ${maskSecrets(thrownText(thrown), secrets)}` },
    ])
  }
}

/** Whether a schema is `Schema.Struct({})`, which needs its own check because it accepts every value except null. */
const takesNoKeys = (ast: SchemaAST.AST): boolean =>
  ast._tag === "Objects" && ast.propertySignatures.length === 0 && ast.indexSignatures.length === 0

/** The message for an unknown key, with a suggestion or the list of known keys. */
const unknownKey = (key: string, ast: SchemaAST.AST): Pick<DecodingProblem, "message" | "isForeignKey"> => {
  if (ast._tag !== "Objects") return { message: "is not accepted here" }
  const known = ast.propertySignatures.map(({ name }) => String(name))
  if (known.length === 0)
    return {
      message:
        ast.indexSignatures.length === 0
          ? "is not a known key: no keys are accepted here"
          : `is not accepted as a name: it must be ${alternatives(ast.indexSignatures.map(({ parameter }) => expected(parameter)))}`,
    }
  const meant = nearest(key, known)
  return meant === undefined
    ? { message: `is not a known key; known are ${known.join(", ")}`, isForeignKey: true }
    : { message: `is not a known key; did you mean ${JSON.stringify(meant)}?` }
}

const explainEmpty = (place: Place): ReadonlyArray<DecodingProblem> => {
  const { input, ast } = place
  return Predicate.isObject(input)
    ? Object.keys(input).map((key) => ({ path: [key], ...unknownKey(key, ast), isUnknownKey: true }))
    : [{ path: [], message: mustBe(place) }]
}

/** The current position while walking a schema issue. */
interface Place {
  readonly input: unknown
  readonly sensitive: Sensitive
  readonly path: ReadonlyArray<string>
  /** The schema of the value at `path`. Directly after a pointer, the schema of its parent. */
  readonly ast: SchemaAST.AST
  /** An enclosing schema marks the value as secret. */
  readonly hidden: boolean
}

/** A problem that decoding found, before it is masked and becomes a `Problem`. */
interface DecodingProblem extends Pick<Problem, "message" | "omitted"> {
  readonly path: ReadonlyArray<string>
  /** The message is the schema's own. */
  readonly own?: boolean
  readonly isUnknownKey?: boolean
  /** Set for an unknown key that resembles none of the known ones. */
  readonly isForeignKey?: boolean
}

const explain = (issue: SchemaIssue.Issue, place: Place): ReadonlyArray<DecodingProblem> => {
  const { path } = place
  switch (issue._tag) {
    case "Pointer":
      return explain(issue.issue, { ...place, path: [...path, ...issue.path.map(String)] })
    case "Encoding":
      return explain(issue.issue, { ...place, ast: issue.ast, hidden: place.hidden || isSecret(issue.ast) })
    case "Composite": {
      const first = issue.issues.slice(0, MAX_PROBLEMS).flatMap((inner) => explain(inner, { ...place, ast: issue.ast }))
      const rest = countOf(issue.issues.slice(MAX_PROBLEMS))
      return rest === 0 ? first : [...first, { ...moreProblems(rest), path }]
    }
    case "Filter":
      return explainFilter(issue, place)
    case "AnyOf":
      return explainUnion(issue, { ...place, ast: issue.ast })
    case "UnexpectedKey":
      return [{ path, ...unknownKey(path.at(-1) ?? "", issue.ast), isUnknownKey: true }]
    case "MissingKey":
      return [{ path, message: missing(expectedAt(place.ast, path.at(-1) ?? "")) }]
    case "InvalidType":
      return [worded(place, issue.ast.annotations) ?? { path, message: mustBe({ ...place, ast: issue.ast }) }]
    case "InvalidValue":
      return [
        worded(place, issue.annotations) ?? { path, message: mustBe(place, annotated(issue.annotations, "expected")) },
      ]
    case "OneOf":
      return [{ path, message: `fits several forms, and must fit exactly one: ${expected(issue.ast)}` }]
    case "Forbidden":
      return [worded(place, issue.annotations) ?? { path, message: "cannot be checked" }]
  }
}

/** Counts about as many problems as `explain` would find, without the cost of their messages. */
const countOf = (issues: ReadonlyArray<SchemaIssue.Issue>): number =>
  issues.reduce((count, issue) => {
    if (issue._tag === "Pointer" || issue._tag === "Encoding") return count + countOf([issue.issue])
    return count + (issue._tag === "Composite" ? countOf(issue.issues) : 1)
  }, 0)

const explainFilter = (issue: SchemaIssue.Filter, place: Place): ReadonlyArray<DecodingProblem> => {
  const { path } = place
  const words = worded(place, issue.filter.annotations)
  if (words !== undefined) return [words]
  if (issue.issue._tag !== "InvalidValue" || issue.issue.annotations !== undefined) return explain(issue.issue, place)
  const described = annotated(issue.filter.annotations, "expected") !== undefined
  return [{ path, message: described ? mustBe(place) : `is not accepted: ${found(place)}` }]
}

/** Reports the problems of the union member that fits best, or else what the union accepts. */
const explainUnion = (issue: SchemaIssue.AnyOf, place: Place): ReadonlyArray<DecodingProblem> => {
  const { path } = place
  const words = worded(place, issue.ast.annotations)
  if (words !== undefined) return [words]
  const tried = issue.issues.map((inner) => explain(inner, place))
  const [meant] = tried
    .filter((problems) => problems.some((problem) => problem.path.length > path.length))
    .toSorted((a, b) => a.length - b.length)
  if (meant !== undefined) return meant
  const tag = discriminator(issue.ast)
  const value = valueAt(place)
  if (tag === undefined || !Predicate.isObject(value))
    return [tried.flat().find(({ own }) => own === true) ?? { path, message: mustBe(place) }]
  const at = { ...place, path: [...path, tag.key] }
  const accepted = alternatives(tag.values)
  return [{ path: at.path, message: valueAt(at) === undefined ? missing(accepted) : mustBe(at, accepted) }]
}

/** The problem with the schema's own message, if it has one. */
const worded = ({ path }: Place, annotations: object | undefined): DecodingProblem | undefined => {
  const message = annotated(annotations, "message")
  return message === undefined ? undefined : { path, message, own: true }
}

const missing = (accepted: string): string => `is missing; it must be ${accepted}`

const mustBe = (place: Place, accepted = expected(place.ast)): string => {
  // "must be letters or digits, not 137" does not show what is wrong with `id: 137`.
  const needsQuotes = place.ast._tag === "String" && typeof valueAt(place) === "number" && !accepted.includes("string")
  return `must be ${accepted}, not ${found(place)}${needsQuotes ? "; write text in quotes" : ""}`
}

const expectedAt = (ast: SchemaAST.AST, key: string): string => {
  const type =
    ast._tag === "Objects"
      ? ast.propertySignatures.find(({ name }) => name === key)?.type
      : ast._tag === "Arrays"
        ? ast.elements[Number(key)]
        : undefined
  return type === undefined ? "given" : expected(type)
}

/** Describes the input value without revealing secrets. */
const found = (place: Place): string => {
  const value = valueAt(place)
  if (Array.isArray(value)) return value.length === 0 ? "an empty list" : "a list"
  if (value === undefined) return "missing"
  if (value === null) return "null"
  if (Predicate.isObject(value)) return "an object"
  if (place.hidden || isSecret(place.ast) || isSensitive(place.path, place.sensitive))
    return typeof value === "string" ? "this string (hidden)" : `this ${typeof value} (hidden)`
  if (typeof value !== "string") return String(value)
  // This may be a whole config that was sent as text.
  if (/^\s*[{[]\s*["'{]/.test(value) || place.path.at(-1) === "config") return "this string (hidden)"
  return JSON.stringify(shortened(maskMisplaced(value), LONGEST))
}

const LONGEST = 60

const valueAt = ({ input, path }: Place): unknown => {
  let value: unknown = input
  for (const key of path) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, key)) return undefined
    value = (value as { readonly [key: string]: unknown })[key]
  }
  return value
}

/** Whether a schema holds a secret. References count too, because users paste the secret itself by mistake. */
const isSecret = (ast: SchemaAST.AST): boolean => {
  if (ast._tag === "Union") return ast.types.some(isSecret)
  if (ast._tag === "Arrays") return ast.rest.some(isSecret)
  return isRedacted(ast) || isReferenceSchema(ast)
}

const annotated = (annotations: object | undefined, key: "message" | "expected"): string | undefined => {
  const value = (annotations as { readonly [key: string]: unknown } | undefined)?.[key]
  return typeof value === "string" ? value : undefined
}

/** The start of a key, if it is an index or looks like a name, such as `chain_id`, `chainId` or `X-Api-Key`. */
const NAME = /^(?:\d{1,6}|(?=[\w-]{1,24}(?![\w-]))[A-Za-z][a-z_]*(?:-[A-Za-z]+|[A-Z][a-z]+){0,3})(?:$|[:=\s])/

/**
 * Masks the key in a problem if it may be a secret. Between braces, YAML reads any stray text as a key without a value,
 * also a secret or its part after a comma.
 */
const withoutValueInKey = (problem: DecodingProblem, root: Place): DecodingProblem => {
  const { path, isUnknownKey = false } = problem
  const key = path.at(-1) ?? ""
  const masked = path.map(maskKey)
  const isStray = (isUnknownKey || isSensitive(path, root.sensitive)) && valueAt({ ...root, path }) === null
  const [name = ""] = NAME.exec(key) ?? []
  if (!isStray || name === key) return { ...problem, path: masked }
  const advice = name.endsWith(":")
    ? "put a space after the colon"
    : 'write "key: value", and quote text that has a comma'
  return { path: [...masked.slice(0, -1), `${name}***`], message: `is a key without a value; ${advice}` }
}

/** Removes duplicates: several checks of one value can give the same message. */
const distinct = (problems: ReadonlyArray<DecodingProblem>): ReadonlyArray<Problem> =>
  firstProblems([
    ...new Map(
      problems.map(({ path, message, omitted }) => [
        `${path.join("\0")}\0${message}`,
        { path: path.join("."), message, ...(omitted && { omitted }) },
      ]),
    ).values(),
  ])
