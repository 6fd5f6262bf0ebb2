/* Reads the rows of a JSON array, or of one object per line, also with what psql and DBeaver print around them. */
import {
  cellsOf,
  type Heading,
  headingOf,
  type NamedColumns,
  problemAt,
  requiredOf,
  type WrittenRow,
} from "./columns.ts"

/** What precedes the JSON: space, and psql's name of the column with the line below it. */
const START = /^\s*(?:\w+ *\r?\n\s*(?:-+\s+)?)?(?=\[\s*[[\]{]|\{\s*")/

/** What stands between objects. psql ends a line within a value with `+`, and its `\copy` with `\n`. */
const FILLER = /[\s,+]+|\\n|\(\d+ ?[\p{L} ]+\)/uy

/** The start of an object that wraps the array. DBeaver gives it the query or the table's name as its only key. */
const WRAPPER = /^\{\s*"(?:[^"\\]|\\.)*"\s*:\s*(?=\[\s*[{\]])/s

const MAX_WRAPPER_LENGTH = 2 ** 16

/** The longest object. It keeps a whole export that is wrapped in one object from being parsed. */
const MAX_OBJECT_LENGTH = 2 ** 20

const NOT_ROWS =
  "is JSON, but not a complete array of objects, nor one object per line; export it with `psql -XAt` or `sqlite3 -json`"

export const isJsonRows = (text: string): boolean => START.test(text.slice(0, 10_000))

/** The text of the object that opens at this index, or null if none closes. */
const objectAt = (text: string, start: number): string | null => {
  const end = Math.min(text.length, start + MAX_OBJECT_LENGTH)
  for (let at = start, depth = 0, isInString = false; at < end; at++) {
    const character = text[at]
    if (character === "\\") at++
    else if (character === '"') isInString = !isInString
    else if (isInString) continue
    else if (character === "{") depth++
    else if (character === "}" && --depth === 0) return text.slice(start, at + 1)
  }
  return null
}

/** Parses an object, and keeps each number as it is written, because a double would round an amount. */
const parseExactly = (text: string): Record<string, unknown> | null => {
  try {
    return JSON.parse(text, (_, value: unknown, context?: { readonly source?: string }) =>
      typeof value === "number" ? context!.source : value,
    )
  } catch {
    return null
  }
}

const textOf = (value: unknown): string => (typeof value === "string" ? value.trim() : JSON.stringify(value))

/** Returns a reader of objects, which looks for the columns again only when the keys change. */
const makeObjectReader = (named: NamedColumns) => {
  let last: { readonly keys: string; readonly heading: Heading | null } | undefined
  return (object: Record<string, unknown>, line: number): WrittenRow => {
    const names = Object.keys(object)
    const values = Object.values(object)
    const keys = JSON.stringify(names)
    if (keys !== last?.keys) last = { keys, heading: headingOf(names, named) }
    const { heading } = last
    if (heading === null)
      return problemAt(
        line,
        `has an object without the keys ${requiredOf(named)}; give each row both, or name other keys with --columns`,
      )
    if (heading.repeated) return problemAt(line, `has the key ${heading.repeated} twice; keep one`)
    return { kind: "row", line, heading, cells: cellsOf(heading, (index) => textOf(values[index])) }
  }
}

export function* jsonRows(text: string, named: NamedColumns): Generator<WrittenRow> {
  const readObject = makeObjectReader(named)
  let at = 0
  let line = 1
  let isInArray = false
  let isWrapped = false
  const pass = (part: string) => {
    at += part.length
    for (let index = part.indexOf("\n"); index >= 0; index = part.indexOf("\n", index + 1)) line++
  }
  pass(START.exec(text)![0])
  while (at < text.length) {
    if (text[at] === "{") {
      const written = objectAt(text, at)
      const object = written === null ? null : parseExactly(written)
      const row = object === null ? null : readObject(object, line)
      const mayWrap = row?.kind !== "row" && !isInArray && !isWrapped
      const wrapper = mayWrap ? WRAPPER.exec(text.slice(at, at + MAX_WRAPPER_LENGTH)) : null
      if (wrapper !== null) {
        isWrapped = true
        pass(wrapper[0])
      } else if (written === null || row === null) break
      else {
        yield { ...row, text: written }
        pass(written)
      }
    } else if (text[at] === "}" && isWrapped && !isInArray) {
      isWrapped = false
      at++
    } else if (text[at] === (isInArray ? "]" : "[")) {
      isInArray = !isInArray
      at++
    } else {
      FILLER.lastIndex = at
      const filler = FILLER.exec(text)
      if (filler === null) break
      pass(filler[0])
    }
  }
  if (at === text.length && !isInArray && !isWrapped) return
  // A text that is cut off has no rest to quote, so its end is quoted.
  const rest = at < text.length ? /.*/.exec(text.slice(at, at + 1_000))![0] : text.slice(-80)
  yield { ...problemAt(line, NOT_ROWS), text: rest }
}
