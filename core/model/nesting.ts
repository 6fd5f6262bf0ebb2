/**
 * How many arrays and objects may contain each other in any input. Most code that reads JSON is recursive, so an input
 * is checked before anything else walks it. `JSON.parse` itself is safe, unless it has a reviver.
 */
export const MAX_NESTING = 256

/** What to say about an input that fails the check, after its name. */
export const tooDeep = (limit = MAX_NESTING): string => `is nested more than ${limit} levels deep, which is the limit`

const isContainer = (value: unknown): value is object => typeof value === "object" && value !== null

/** Whether arrays and objects nest deeper than the limit. A value that contains itself does. */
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
