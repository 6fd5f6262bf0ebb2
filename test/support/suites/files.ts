import { posix } from "node:path"
import { importsIn } from "../../../tools/import-rule.ts"

/** The test files that import a helper, directly or through other files. */
const testsImporting =
  (helper: string) =>
  (sources: ReadonlyMap<string, string>): Array<string> => {
    const imports = [...sources].flatMap(([file, source]) =>
      importsIn(source.replaceAll(/^import type [^"]*"[^"]*"/gm, "")).map(({ imported }) => ({
        file,
        target: posix.join(posix.dirname(file), imported),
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
