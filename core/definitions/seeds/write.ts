import { Document, isMap, isScalar, Scalar, visit } from "yaml"
import { oneLine } from "../../base/harmless.ts"
import { toSeed } from "./keys.ts"

const COMMENT_WIDTH = 116

const wrapped = (comment: string): string =>
  comment
    .split("\n")
    .flatMap((line) => oneLine(line, line.length).match(new RegExp(`\\S.{0,${COMMENT_WIDTH}}(?= |$)|\\S+`, "g")) ?? [])
    .map((line) => ` ${line}`)
    .join("\n")

/** A definition as a seed file in YAML, with comments above its top-level keys. */
export const seedYaml = (definition: object, comments: Readonly<Record<string, string>> = {}): string => {
  const document = new Document(toSeed(definition), { aliasDuplicateObjects: false })
  visit(document, {
    Scalar: (_, scalar) => {
      // Other readers of YAML take an address for a number.
      if (typeof scalar.value === "string" && scalar.value.startsWith("0x")) scalar.type = Scalar.QUOTE_DOUBLE
    },
  })
  for (const { key } of isMap(document.contents) ? document.contents.items : []) {
    if (isScalar(key) && Object.hasOwn(comments, String(key.value)))
      key.commentBefore = wrapped(comments[String(key.value)]!)
  }
  return document.toString({ lineWidth: 0 })
}
