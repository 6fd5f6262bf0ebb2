import { defang, oneLine } from "../../base/defang.ts"
import type { Message } from "../../model/message.ts"
import type { Engine } from "./engine.ts"
import { MARKS, TAG } from "./json.ts"
import { END, FRAGMENT, QUOTING, VALUE, withoutMarks } from "./marks.ts"
import type { Rewritten } from "./rewrite.ts"

/** The length at which a sentence is cut. It is more than a message shows. */
const MAX_LENGTH = 2_000
/** The length at which a printed value is cut, so that it does not push out the rest of the sentence. */
const MAX_VALUE_LENGTH = 500

/** The marks between two adjacent tags. They are removed, because two harmless values may form a link together. */
const BETWEEN_TAGS = new RegExp(`${END}[${VALUE}${FRAGMENT}${QUOTING}]`, "g")

/**
 * Renders a monitor's `message` as one line. The template's own text keeps its links and mentions. What its tags print
 * does not, unless it is a text of the default message. Throws a `Refusal`.
 */
export const renderSentence = (engine: Engine, { marksAllValues }: Rewritten, variablesJson: string): string => {
  const variables: { readonly message: Message } = JSON.parse(withoutMarks(variablesJson))
  const output = engine.render(variables)
  if (!marksAllValues) return defang(output.replace(MARKS, ""), MAX_LENGTH)
  const { title, text, labels, links } = variables.message
  const trusted = new Set([title, text, ...Object.values(labels), ...links.map(({ url }) => url)])
  const parts = output
    .replace(BETWEEN_TAGS, "")
    .split(TAG)
    .map((part, index) => {
      if (index % 2 === 0) return part
      const value = part.slice(1)
      return trusted.has(value) ? value : value.replace(/\S(?:.*\S)?/s, (inner) => defang(inner, MAX_VALUE_LENGTH))
    })
  return oneLine(parts.join(""), MAX_LENGTH)
}
