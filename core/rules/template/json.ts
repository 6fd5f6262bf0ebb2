import { END, escapeAll, escapeStandIns, FRAGMENT, QUOTING, VALUE } from "./marks.ts"

/** Splits marked output into the template's own text and, at odd indices, the output of a tag after its mark. */
export const TAG = new RegExp(`([${VALUE}${FRAGMENT}${QUOTING}][^${END}]*)${END}`)
export const MARKS = new RegExp(`[${VALUE}${FRAGMENT}${QUOTING}${END}]`, "g")

export const isValidJson = (text: string): boolean => {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

const insideString = (text: string, mark: string): string => {
  const escaped = escapeStandIns(text)
  return mark === QUOTING || isValidJson(`"${escaped}"`) ? escaped : escapeAll(text)
}

/**
 * Rewrites escapes such as `\u{200b}`, which JSON does not have. MiniJinja prints invisible and combining characters
 * like that in a list or map.
 */
const withJsonEscapes = (text: string): string =>
  text.replace(/\\\\|\\u\{((?:10|[\da-f])?[\da-f]{1,4})\}/g, (all, code?: string) =>
    code === undefined ? all : escapeAll(String.fromCodePoint(Number.parseInt(code, 16))),
  )

/**
 * Escapes a tag's output outside a JSON string. Text that is neither one JSON value nor part of a number is quoted.
 * Output that may hold the template's own JSON punctuation, as from a macro, a `set` block or a `join`, is never quoted.
 */
const outsideString = (text: string, mark: string): string => {
  const escaped = withJsonEscapes(escapeStandIns(text))
  return mark !== VALUE || /^\s*-?\d*$/.test(escaped) || isValidJson(escaped) ? escaped : `"${escapeAll(text)}"`
}

/** A rendered body. `isJson` says that the template's own text is meant as JSON, even if it is not valid. */
export interface Body {
  readonly text: string
  readonly isJson: boolean
}

/**
 * Turns marked output into a body. In JSON, each tag's output is escaped for the place where it stands. A template
 * whose own text begins with `{"` or `[{"` is always JSON. A quoted string, another list, or a body whose `{"` comes
 * from a value is JSON only if the result is valid.
 */
export const assemble = (output: string): Body => {
  let json = ""
  let own = ""
  let inString = false
  for (const [index, part] of output.split(TAG).entries()) {
    const mark = index % 2 === 0 ? null : part.charAt(0)
    const text: string =
      mark === null ? escapeStandIns(part) : (inString ? insideString : outsideString)(part.slice(1), mark)
    json += text
    if (mark === VALUE) continue
    own += text
    for (const [token] of text.matchAll(/\\.|"/g)) if (token === '"') inString = !inString
  }
  const mayBeJson = /^\s*(?:"|\[[^]*[",])/.test(own) || /^[\s[]*\{"/.test(json)
  const isJson = /^[\s[]*\{\s*[":]/.test(own) || (mayBeJson && isValidJson(json))
  return { isJson, text: isJson ? json : output.replace(MARKS, "") }
}
