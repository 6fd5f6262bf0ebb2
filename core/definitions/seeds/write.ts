import { Document, isPair, isScalar, visit } from "yaml"
import { oneLine } from "../../base/defang.ts"
import { toSeed } from "./keys.ts"

/** Up to 110 characters that end with a word, or else one longer word. */
const COMMENT_LINE = /\S.{0,109}(?= |$)|\S+/g

/** The lines of a comment, without their `#`. Each paragraph starts a line, and none can end the comment. */
export const commentLines = (paragraphs: ReadonlyArray<string>): ReadonlyArray<string> =>
  paragraphs.flatMap((paragraph) => oneLine(paragraph).match(COMMENT_LINE) ?? [""]).map((line) => ` ${line}`)

/**
 * Matches the texts that must be quoted. Other readers of YAML take an address for a number, the library's blocks lose
 * some leading spaces, and a plain `<<` would be a merge key.
 */
const NEEDS_QUOTES = /^(0x|\s|<<$)/

/**
 * A definition as a seed in YAML. Keys whose value is undefined are left out.
 *
 * @param comments go above keys, by path: `"config.confirmations"`
 */
export const seedYaml = (definition: object, comments: Readonly<Record<string, string>> = {}): string => {
  const document = new Document(toSeed(definition), { aliasDuplicateObjects: false })
  const byPath = new Map(Object.entries(comments))
  visit(document, {
    Pair: (_, pair, parents) => {
      const comment = byPath.get([...parents.filter(isPair), pair].map(({ key }) => String(key)).join("."))
      if (comment !== undefined && isScalar(pair.key))
        pair.key.commentBefore = commentLines(comment.split("\n")).join("\n")
    },
    Seq: (_, list) => {
      list.flow = list.items.every(isScalar) && list.items.join().length < 50
    },
    Scalar: (_, scalar) => {
      if (typeof scalar.value === "string" && NEEDS_QUOTES.test(scalar.value)) scalar.type = "QUOTE_DOUBLE"
    },
  })
  return document.toString({ lineWidth: 0, blockQuote: "literal", flowCollectionPadding: false })
}
