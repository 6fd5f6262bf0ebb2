import { findNodeAtLocation, type Node, type ParseErrorCode, parseTree, printParseErrorCode, visit } from "jsonc-parser"
import { MAX_NESTING, tooDeep } from "../../model/nesting.ts"
import { maskKey } from "../../plugin/secrets/mask.ts"
import { type Diagnostic, type ParsedFile, Unreadable } from "./document.ts"

/** Parses JSON that may have comments and trailing commas. It stops at the first error; later ones mostly follow from it. */
export const parse = (text: string): ParsedFile => {
  const options = { allowTrailingComma: true, allowEmptyContent: text.trim() !== "" }
  const values: Array<unknown> = []
  const warnings: Array<Diagnostic> = []
  /** The arrays and objects that are not closed yet, each with the key of its next value. */
  const open: Array<{ readonly members: Array<unknown> | Map<string, unknown>; key: string }> = []

  const add = (value: unknown): void => {
    const { members = values, key = "" } = open.at(-1) ?? {}
    if (Array.isArray(members)) members.push(value)
    else members.set(key, value)
  }
  const begin = (members: (typeof open)[number]["members"], offset: number): void => {
    if (open.push({ members, key: "" }) > MAX_NESTING) throw new Unreadable(offset, `the JSON ${tooDeep()}`)
  }
  const end = (): void => {
    const { members } = open.pop()!
    add(Array.isArray(members) ? members : Object.fromEntries(members))
  }

  try {
    visit(
      text,
      {
        onObjectBegin: (offset) => begin(new Map(), offset),
        onArrayBegin: (offset) => begin([], offset),
        onObjectEnd: end,
        onArrayEnd: end,
        onLiteralValue: add,
        onObjectProperty: (key, offset) => {
          const object = open.at(-1)!
          object.key = key
          if (object.members instanceof Map && object.members.has(key))
            warnings.push({
              offset,
              message: `the key "${maskKey(key)}" is repeated; remove one, because only the last value counts`,
            })
        },
        onError: (code, offset) => {
          throw new Unreadable(offset, describe(code, text.slice(offset, offset + 9)))
        },
      },
      options,
    )
  } catch (error) {
    if (error instanceof Unreadable) return { documents: [], errors: [error], warnings: [] }
    throw error
  }
  // The tree takes several times the memory of the values, and only problems need it.
  let tree: Node | undefined
  const offsetOf = (path: ReadonlyArray<string | number>) =>
    findNodeAtLocation((tree ??= parseTree(text, [], options)!), [...path])?.offset
  // The parser's strings are slices that keep the whole text alive.
  return { documents: values.map((value) => ({ value: structuredClone(value), offsetOf })), errors: [], warnings }
}

/** What to do about a word or sign that JSON does not have. */
const adviceFor = (found: string): string => {
  if (found.startsWith("```")) return "remove the lines of ``` that were copied with it"
  if (/^(?:NaN|Infinity)\b/.test(found)) return "JSON has no NaN or Infinity, so write a number"
  return 'put keys and text in straight double quotes (")'
}

/** @param found the text from the error on */
const describe = (code: ParseErrorCode, found: string): string => {
  const words = printParseErrorCode(code)
    .replaceAll(/\B[A-Z]/g, " $&")
    .toLowerCase()
  const hint = words === "invalid symbol" ? `; ${adviceFor(found)}` : ""
  return `invalid JSON: ${words}${hint}`
}
