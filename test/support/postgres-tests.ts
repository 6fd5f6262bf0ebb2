import { posix } from "node:path"
import { importsIn, sourcesIn } from "../../tools/import-rule.ts"

/** Every PostgreSQL server of the tests is started by this file. */
const STARTER = "test/support/postgres.ts"

/** The test files that can start PostgreSQL, because they import its starter, directly or through other files. */
export const postgresTests = (sources: ReadonlyMap<string, string>): Array<string> => {
  const imports = [...sources].flatMap(([file, source]) =>
    importsIn(source).map(({ imported }) => ({ file, target: posix.join(posix.dirname(file), imported) })),
  )
  const users = new Set([STARTER])
  for (const user of users) for (const { file, target } of imports) if (target === user) users.add(file)
  return [...users].filter((file) => file.endsWith(".test.ts")).toSorted()
}

if (import.meta.main) console.log(postgresTests(sourcesIn("test")).join(" "))
