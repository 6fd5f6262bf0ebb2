import { LogLevel } from "effect"
import type { Entry } from "./formats.ts"

/** This many of a kind are logged at once, so that "paused, resumed, paused" still reads in order. */
const BURST = 5

/**
 * The most kinds that are counted, which limits the memory. Entries of further kinds are logged without being counted.
 */
const MAX_KINDS = 2_000

/** Numbers, and words with a digit that are long enough to be hashes or request ids. */
const VARYING = /\b(?:\d+|(?=\w*\d)\w{8,})\b/g

/** A key that is the same for entries that repeat each other. */
const kindOf = ({ level, messages, fields }: Entry): string => {
  const text = messages.join(" ")
  if ("match" in fields || "firstMatch" in fields || "delivery" in fields) {
    // After the colon comes the receiver's answer, which may differ every time.
    return [
      level,
      fields["network"],
      fields["sink"],
      fields["action"],
      text.split(": ", 1)[0]!.replaceAll(VARYING, ""),
    ].join("\n")
  }
  const isProblem = LogLevel.isGreaterThan(level, "Info")
  return [level, ...Object.values(fields), isProblem ? text.replaceAll(VARYING, "") : text].join("\n")
}

/** Counts repeated entries, so that a lasting failure takes one line per period. */
export class Repeats {
  readonly #kinds = new Map<string, { logged: number; repeated: number; last: Entry }>()

  /** Whether to log the entry now. If not, it is counted. */
  admit(entry: Entry): boolean {
    const kind = kindOf(entry)
    const seen = this.#kinds.get(kind)
    if (seen === undefined) {
      if (this.#kinds.size < MAX_KINDS) this.#kinds.set(kind, { logged: 1, repeated: 0, last: entry })
      return true
    }
    if (seen.logged < BURST) {
      seen.logged++
      return true
    }
    seen.repeated++
    seen.last = entry
    return false
  }

  /** Ends a period. Returns the last counted entry of each kind, with the count as the field `repeated`. */
  summarise(): ReadonlyArray<Entry> {
    const summaries: Array<Entry> = []
    for (const [kind, seen] of this.#kinds) {
      const { last, repeated } = seen
      if (repeated === 0) this.#kinds.delete(kind)
      else summaries.push({ ...last, fields: { ...last.fields, repeated } })
      seen.repeated = 0
    }
    return summaries.toSorted((a, b) => a.date.getTime() - b.date.getTime())
  }
}
