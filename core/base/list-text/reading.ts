import { COMMENT, valueOfNumberedRow } from "./cells.ts"

/** How many messages are kept, which is as many as a refusal shows. */
const MAX_KEPT = 20

export const NOT_UTF8 = "is not UTF-8; save the file as UTF-8"

/** Messages about lines. A wrong file can have a million, so all but the first are only counted. */
export class Findings {
  readonly first: Array<string> = []
  omitted = 0

  add(line: number, message: string): void {
    if (this.first.length < MAX_KEPT) this.first.push(`${message} (line ${line})`)
    else this.omitted++
  }
}

/** What the text of a list holds. */
export class Reading {
  readonly values: Array<string> = []
  /** The line of each value, counted from 1. */
  readonly lines: Array<number> = []
  readonly errors = new Findings()
  /** The rows that look as if they had lost their value. */
  readonly gaps = new Findings()
  readonly warnings: Array<string> = []
  /** In a table: the column of the values, counted from 1. */
  column: number | null = null
  /** The separator of the cells, if the text is a table. */
  separator: string | null = null
  /** Why the text should be refused, if it is JSON other than an array of values. All else is then about its lines. */
  otherJson: string | null = null
  comments = 0

  addValue(line: number, value: string): void {
    this.values.push(value)
    this.lines.push(line)
  }

  addGap(line: number, what: string): void {
    this.gaps.add(line, `${what}; export the file again, or delete the row`)
  }

  /** Counts a row if it is a comment. Adds an error if it may be a numbered row with a value instead. */
  noteComment(line: number, row: string): void {
    if (COMMENT.test(row)) this.comments++
    const value = valueOfNumberedRow(row)
    if (value === undefined) return
    this.errors.add(
      line,
      `has a numbered row, and taking it for a comment would drop ${value}; remove the # to read it, or start it with // to skip it`,
    )
  }
}

/** Work that pauses after each row, so that a server can do other things in between. */
export type Steps<A> = Generator<void, A>
