import { bisect } from "../../base/bisect.ts"

/** One JSON or YAML document. */
export interface SeedDocument {
  readonly value: unknown
  /** Where the value at a path starts in the file's text, if there is such a value. */
  readonly offsetOf: (path: ReadonlyArray<string | number>) => number | undefined
}

/** A message about one place in a file. It quotes no values, because they may be secret. */
export interface Diagnostic {
  readonly offset: number
  readonly message: string
}

export interface ParsedFile {
  /** The documents that were read. Some are missing if there are errors. */
  readonly documents: ReadonlyArray<SeedDocument>
  readonly errors: ReadonlyArray<Diagnostic>
  /** What is read, but probably not as it was meant. */
  readonly warnings: ReadonlyArray<Diagnostic>
}

/** Ends the reading of a file. */
export class Unreadable extends Error implements Diagnostic {
  override readonly name = "Unreadable"
  readonly offset: number

  constructor(offset: number, message: string) {
    super(message)
    this.offset = offset
  }
}

/** Returns a function that adds the line and column to a message. It searches the text for line ends only once. */
export const positionsIn = (text: string): ((diagnostic: Diagnostic) => string) => {
  let starts: ReadonlyArray<number> | undefined
  return ({ offset, message }) => {
    starts ??= [0, ...text.matchAll(/\r\n?|\n/g).map((end) => end.index + end[0].length)]
    const line = bisect(0, starts.length, (at) => starts![at]! > offset) - 1
    return `${message} (line ${line + 1}, column ${offset - starts[line]! + 1})`
  }
}
