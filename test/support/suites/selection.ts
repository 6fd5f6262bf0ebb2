/** Many files run the same tests on SQLite and PostgreSQL, so these suites each take a part of a file. */
export interface Selection {
  readonly suite: "main" | "integration" | "postgres"
  /** The files that `integration` loads. All tests of other files count as `main`, so none is left out of both. */
  readonly programTests: ReadonlyArray<string>
}

declare module "vitest" {
  interface ProvidedContext {
    selection: Selection
  }
}

interface Test {
  readonly file: string
  /** With the tags of its `describe` blocks. */
  readonly tags: ReadonlyArray<string>
}

/** Whether a suite runs a test of a file that it loads. */
export const isSelected = ({ suite, programTests }: Selection, { file, tags }: Test): boolean => {
  const needsProgram = tags.includes("integration") || tags.includes("PostgreSQL")
  const isIntegration = file.endsWith(".integration.test.ts") || (programTests.includes(file) && needsProgram)
  if (suite === "main") return !isIntegration
  // A slow test may use PostgreSQL without saying so.
  return isIntegration || (file.endsWith(".slow.test.ts") && !tags.includes("SQLite"))
}
