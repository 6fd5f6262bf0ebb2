const QUOTES = ['"""', "'''", '"', "'"]

/**
 * The patterns of CEL's string literals. One without a closing quote ends with the source, which keeps the search
 * linear.
 */
const STRINGS = QUOTES.flatMap((quote) => [
  String.raw`\b(?:rb?|br)${quote}[^]*?(?:${quote}|$)`,
  String.raw`${quote}(?:\\[^]?|[^\\])*?(?:${quote}|$)`,
])

const STRING_OR_COMMENT = new RegExp(`${STRINGS.join("|")}|//[^\\n]*`, "gi")

/** The comments of a CEL expression, each with its `//`. The expression need not be valid. */
export const commentsOf = (source: string): ReadonlyArray<{ readonly offset: number; readonly text: string }> =>
  Array.from(source.matchAll(STRING_OR_COMMENT)).flatMap(({ 0: text, index: offset }) =>
    text.startsWith("//") ? [{ offset, text }] : [],
  )

/**
 * Whether a comment has words and then a condition, as when two lines were joined by mistake. One like `// && a > 1`
 * does not count, because it was switched off on purpose.
 */
export const hidesCondition = (comment: string): boolean =>
  /^\/\/\s*[^\s&|]/.test(comment) && /\s(?:&&|\|\|)\s*[!(]*[a-z_]/i.test(comment)
