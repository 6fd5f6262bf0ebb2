import {
  findNodeAtLocation,
  getNodeValue,
  type Node,
  type ParseError,
  parseTree,
  printParseErrorCode,
} from "jsonc-parser"
import type { Diagnostic, ParsedFile } from "./document.ts"

/** Parses JSON that may have comments and trailing commas. */
export const parse = (text: string): ParsedFile => {
  const errors: Array<ParseError> = []
  const root = parseTree(text, errors, { allowTrailingComma: true, allowEmptyContent: text.trim() !== "" })
  // Later errors mostly follow from the first.
  if (errors.length > 0 || root === undefined)
    return { documents: [], errors: errors.slice(0, 1).map(describe), warnings: [] }
  // The parser's objects have no prototype, which plugins do not expect.
  const value: unknown = structuredClone(getNodeValue(root))
  return {
    documents: [{ value, offsetOf: (path) => findNodeAtLocation(root, [...path])?.offset }],
    errors: [],
    warnings: duplicateKeys(root),
  }
}

const describe = ({ error, offset }: ParseError): Diagnostic => {
  const words = printParseErrorCode(error)
    .replaceAll(/\B[A-Z]/g, " $&")
    .toLowerCase()
  const hint = words === "invalid symbol" ? '; put keys and text in straight double quotes (")' : ""
  return { offset, message: `invalid JSON: ${words}${hint}` }
}

const duplicateKeys = ({ type, children = [] }: Node): ReadonlyArray<Diagnostic> => {
  const keys = type === "object" ? children.map((property) => property.children![0]!) : []
  const repeated = [...Map.groupBy(keys, ({ value }): unknown => value).values()].flatMap((same) => same.slice(1))
  return [
    ...repeated.map(({ offset, value }) => ({
      offset,
      message: `the key "${value}" is repeated; the last value is used`,
    })),
    ...children.flatMap(duplicateKeys),
  ]
}
