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
  /** Incomplete if there are errors. */
  readonly documents: ReadonlyArray<SeedDocument>
  readonly errors: ReadonlyArray<Diagnostic>
  readonly warnings: ReadonlyArray<Diagnostic>
}

export const withPosition = (text: string, { offset, message }: Diagnostic): string => {
  const lines = text.slice(0, offset).split(/\r\n?|\n/)
  return `${message} (line ${lines.length}, column ${lines.at(-1)!.length + 1})`
}
