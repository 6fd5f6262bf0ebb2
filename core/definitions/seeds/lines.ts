import { Effect } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import { COLUMN_NAME, isHeading, isNumberOrAddress } from "../../base/list-text/cells.ts"
import { readListText } from "../../base/list-text/read.ts"
import type { Findings } from "../../base/list-text/reading.ts"
import { moreProblems, type Problem } from "../../model/problem.ts"

export interface ParsedLines {
  readonly values: ReadonlyArray<string>
  /** The line of each value, counted from 1. */
  readonly lines: ReadonlyArray<number>
  readonly errors: ReadonlyArray<Problem>
  readonly warnings: ReadonlyArray<string>
  /** Why the file is refused, given the values that it would remove. A failed export must not end their watch. */
  readonly removalErrors: (removed: ReadonlyArray<string>) => ReadonlyArray<Problem>
}

const EMPTIED = "to remove all values from the list, leave only a # comment in the file"

const problemsOf = ({ first, omitted }: Findings): ReadonlyArray<Problem> => [
  ...first.map((message) => ({ path: "", message })),
  ...(omitted === 0 ? [] : [moreProblems(omitted)]),
]

/** Parses a list's text file: one value per line, a JSON array, or a table with one column of addresses. */
export const parseLines = Effect.fnUntraced(function* (text: string): Effect.fn.Return<ParsedLines> {
  const { steps, result } = readListText(text)
  yield* forEachYielding(steps, () => {})
  const { values, lines, warnings, comments, otherJson, ...found } = result()
  if (otherJson !== null) {
    return { values: [], lines: [], errors: [{ path: "", message: otherJson }], warnings: [], removalErrors: () => [] }
  }
  const errors = problemsOf(found.errors)
  const gaps = problemsOf(found.gaps)
  const isWordsOnly = values.every(isHeading)
  const isColumnName = values.length === 1 && COLUMN_NAME.test(values[0]!)
  const isEmpty = values.length === 0
  const firstLine = lines[0]
  const removalErrors = (removed: ReadonlyArray<string>) => {
    if (gaps.length > 0 && (isEmpty || removed.length > 0)) return gaps
    if (removed.length === 0) return []
    if (isEmpty) return comments > 0 ? [] : [{ path: "", message: `is empty; ${EMPTIED}` }]
    const isHeadingOnly = isColumnName || (isWordsOnly && removed.every(isNumberOrAddress))
    return isHeadingOnly ? [{ path: "", message: `has only a heading; ${EMPTIED} (line ${firstLine})` }] : []
  }
  return { values, lines, errors, warnings: [...warnings, ...gaps.map(({ message }) => message)], removalErrors }
})
