/** Many files run the same tests on SQLite and PostgreSQL, so these suites each take a part of a file. */
export interface Selection {
  readonly suite: "main" | "integration" | "postgres"
  /** The files that `integration` loads. All tests of other files count as `main`, so none is left out of both. */
  readonly programTests: ReadonlyArray<string>
  readonly postgresTests: ReadonlyArray<string>
}

declare module "vitest" {
  interface ProvidedContext {
    selection: Selection
  }
}

interface Test {
  readonly file: string
  /** With the titles of its `describe` blocks. */
  readonly title: string
  readonly tags: ReadonlyArray<string>
}

/** Whether a suite runs a test of a file that it loads. */
export const isSelected = ({ suite, programTests, postgresTests }: Selection, { file, title, tags }: Test): boolean => {
  const isIntegration =
    file.endsWith(".integration.test.ts") ||
    (programTests.includes(file) && tags.includes("integration")) ||
    (postgresTests.includes(file) && /postgres/i.test(title))
  if (suite === "main") return !isIntegration
  // A slow test may use PostgreSQL without saying so.
  return isIntegration || (file.endsWith(".slow.test.ts") && !/sqlite/i.test(title))
}
