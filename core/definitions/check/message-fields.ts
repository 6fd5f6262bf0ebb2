/*
 * Finds the fields that a monitor's `message` reads although its events lack them. MiniJinja prints nothing for those,
 * so `{{ event.args.valeu }}` would leave a hole in every message.
 *
 * Only what is certain is refused. The check follows paths that start at `event` and consist of constant names. It
 * leaves out a field that the template tests for, as in `event.args.memo is defined`, because one template may serve
 * several selectors.
 */
import type { FieldHints, FieldType, RecordType } from "../../model/fields.ts"
import { listFields } from "../../rules/predicate/types.ts"
import { isName, isString, type Tag, tokenize } from "../../rules/template/tokens.ts"

const VARIABLES = ["type", "id", "monitor", "network", "event", "alert", "sum", "count", "matches", "message"]
const KEYWORDS = /^(?:not|true|false|none|loop|self|varargs|kwargs)$/i
const DEFINING_STATEMENTS = new Set(["set", "for", "with", "macro", "call"])

/** Matches the tokens after a value if they provide for its absence. */
const FALLBACK = /^(?:is (?:not )?(?:defined|undefined)|\| (?:default|d)|or)(?: |$)/

interface Read {
  readonly path: ReadonlyArray<string>
  readonly line: number
  readonly hasFallback: boolean
}

/** Reads the constant keys from a position on, as in `.args["to"]`. A list's index is one too. */
const readAt = ({ tokens, line }: Tag, from: number): Read => {
  const path: Array<string> = []
  let at = from
  while (true) {
    const key = tokens[at + 1] ?? ""
    if (tokens[at] === "." && isName(key)) {
      path.push(key)
      at += 2
    } else if (tokens[at] === "[" && tokens[at + 2] === "]" && (isString(key) || /^\d+$/.test(key))) {
      path.push(isString(key) ? key.slice(1, -1) : key)
      at += 3
    } else return { path, line, hasFallback: FALLBACK.test(tokens.slice(at, at + 3).join(" ")) }
  }
}

/** The fields of a type, with those of all its forms. */
const recordsOf = (type: FieldType): ReadonlyArray<RecordType["fields"]> =>
  type.kind === "record" ? [type.fields, ...Object.values(type.forms ?? {}).map(({ fields }) => fields)] : []

/** The first step of a path that no type has, and the fields that exist there. Null if the path may exist. */
const findUnknown = (events: ReadonlyArray<RecordType>, path: ReadonlyArray<string>) => {
  let types: ReadonlyArray<FieldType> = events
  for (const [depth, key] of path.entries()) {
    const records = types.flatMap(recordsOf)
    const items = types.flatMap((type) => (type.kind === "list" ? type.items : []))
    // An index also picks a character of a text.
    if (/^\d+$/.test(key) && records.length + items.length === 0) return null
    const found = records.flatMap((fields) => (Object.hasOwn(fields, key) ? fields[key]! : []))
    types = /^\d+$/.test(key) ? [...found, ...items] : found
    if (types.length > 0) continue
    const known: RecordType["fields"] = Object.assign({}, ...records)
    return { parent: path.slice(0, depth), key, known, name: path.slice(0, depth + 1).join(".") }
  }
  return null
}

/** The names that a tag may define. */
const definedBy = ({ open, tokens }: Tag): ReadonlyArray<string> => {
  if (!open.startsWith("{%") || !DEFINING_STATEMENTS.has(tokens[0]!)) return []
  return tokens.filter((token, i) => isName(token) && tokens[i - 1] !== "." && tokens[i + 1] !== ".")
}

/** Why the value that a tag prints is no variable, or null. */
const variableProblem = (tag: Tag, defined: ReadonlySet<string>, events: ReadonlyArray<RecordType>): string | null => {
  const [name = "", next] = tag.tokens
  if (!tag.open.startsWith("{{") || !isName(name) || next === "(" || KEYWORDS.test(name)) return null
  if (VARIABLES.includes(name) || defined.has(name) || readAt(tag, 1).hasFallback) return null
  const meant = [[name], ["args", name]].find((path) => findUnknown(events, path) === null)
  const hint = meant === undefined ? "" : ` (did you mean event.${meant.join(".")}?)`
  return `line ${tag.line}: there is no variable ${name}${hint}; a message has ${VARIABLES.join(", ")}`
}

/**
 * The unknown fields and variables of a template, whose syntax must be valid.
 *
 * @param events each type that the variable `event` can have
 */
export const fieldProblems = (
  source: string,
  events: ReadonlyArray<RecordType>,
  hints: FieldHints = {},
): ReadonlyArray<string> => {
  const tags = tokenize(source).filter((part) => typeof part !== "string")
  const defined = new Set(tags.flatMap(definedBy))
  const reads = tags.flatMap((tag) =>
    tag.tokens.flatMap((token, i) => (token === "event" && tag.tokens[i - 1] !== "." ? readAt(tag, i + 1) : [])),
  )
  const unknown = (defined.has("event") ? [] : reads).flatMap((read) => {
    const found = findUnknown(events, read.path)
    return found === null ? [] : { ...read, ...found }
  })
  const tested = new Set(unknown.filter(({ hasFallback }) => hasFallback).map(({ name }) => name))
  const ofFields = unknown
    .filter(({ name }) => !tested.has(name))
    .map(({ line, parent, key, known, name }) => {
      const hint = Object.hasOwn(hints, name) ? `; for ${name}, ${hints[name]}` : ""
      const owner = ["event", ...parent].join(".")
      return `line ${line}: ${owner} has no field ${key}; it has ${listFields(known) || "no fields"}${hint}`
    })
  return [...new Set([...tags.flatMap((tag) => variableProblem(tag, defined, events) ?? []), ...ofFields])]
}
