/**
 * How many arrays and objects may contain each other in any input. Most code that reads JSON is recursive, so an input
 * is checked before anything else walks it. `JSON.parse` itself is safe, unless it has a reviver.
 */
export const MAX_NESTING = 256

/** @internal What to say about an input that fails the check, after its name. */
export const tooDeep = (limit = MAX_NESTING): string => `is nested more than ${limit} levels deep, which is the limit`

const isContainer = (value: unknown): value is object => typeof value === "object" && value !== null

/** @internal Whether arrays and objects nest deeper than the limit. A value that contains itself does. */
export const isTooDeep = (value: unknown, limit = MAX_NESTING): boolean => {
  // A set, because aliases in YAML and constants in a program can reach one object by very many paths.
  let level = new Set(isContainer(value) ? [value] : [])
  for (let depth = 0; level.size > 0; depth++) {
    if (depth === limit) return true
    const next = new Set<object>()
    for (const container of level) {
      for (const member of Array.isArray(container) ? container : Object.values(container)) {
        if (isContainer(member)) next.add(member)
      }
    }
    level = next
  }
  return false
}

/** Whether a text has more than `limit` opening brackets. Most answers have fewer, and counting is much faster. */
const hasManyBrackets = (text: string, limit: number): boolean => {
  let count = 0
  for (const bracket of "[{") {
    for (let at = text.indexOf(bracket); at !== -1 && count <= limit; at = text.indexOf(bracket, at + 1)) count++
  }
  return count > limit
}

const QUOTE = 0x22
const BACKSLASH = 0x5c
const OPEN = 0x7b
const CLOSE = 0x7d

const endOfString = (text: string, start: number): number => {
  for (let end = text.indexOf('"', start + 1); end !== -1; end = text.indexOf('"', end + 1)) {
    let before = end - 1
    while (text.charCodeAt(before) === BACKSLASH) before--
    if ((end - before) % 2 === 1) return end
  }
  return text.length
}

/**
 * @internal Whether the arrays and objects of a JSON text nest deeper than the limit. It does not parse the text,
 * because parsing megabytes of brackets takes fifty times their size.
 */
export const isTextTooDeep = (text: string, limit = MAX_NESTING): boolean => {
  if (text.length <= limit || !hasManyBrackets(text, limit)) return false
  for (let at = 0, depth = 0; at < text.length; at++) {
    const code = text.charCodeAt(at)
    // The codes of square brackets and braces differ in one bit.
    if (code === QUOTE) at = endOfString(text, at)
    else if ((code | 0x20) === CLOSE) depth--
    else if ((code | 0x20) === OPEN && ++depth > limit) return true
  }
  return false
}
