import { globSync, readFileSync } from "node:fs"
import { join, posix } from "node:path"

const root = join(import.meta.dirname, "../../..")

/** The text of each TypeScript file in a folder of the repository, by its path. */
export const sourcesIn = (folder: string): ReadonlyMap<string, string> =>
  new Map(
    globSync(`${folder}/**/*.{ts,tsx}`, { cwd: root }).map((file) => [file, readFileSync(join(root, file), "utf8")]),
  )

/** The paths of the repository's files that match one of the patterns, and none of the exceptions. */
export const filesMatching = (
  patterns: ReadonlyArray<string>,
  exceptions: ReadonlyArray<string> = [],
): Array<string> => {
  const excepted = new Set(globSync(exceptions, { cwd: root }))
  return globSync(patterns, { cwd: root }).filter((file) => !excepted.has(file))
}

const IMPORT = /\b(?:from |import[ (])"(\.[^"]+)"/g

/** The test files that import a helper, directly or through other files. */
const testsImporting =
  (helper: string) =>
  (sources: ReadonlyMap<string, string>): Array<string> => {
    const imports = [...sources].flatMap(([file, source]) =>
      Array.from(source.replaceAll(/^import type [^"]*"[^"]*"/gm, "").matchAll(IMPORT), ([, imported]) => ({
        file,
        target: posix.join(posix.dirname(file), imported!),
      })),
    )
    const users = new Set([helper])
    for (const user of users) for (const { file, target } of imports) if (target === user) users.add(file)
    return [...users].filter((file) => file.endsWith(".test.ts")).toSorted()
  }

/** The test files that can use PostgreSQL. */
export const postgresTests = testsImporting("test/support/postgres.ts")

/** The test files that can use any program that `npm ci` does not install. */
export const programTests = testsImporting("test/support/programs.ts")
