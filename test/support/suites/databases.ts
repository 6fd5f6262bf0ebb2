import { describe } from "vitest"

/** The names of the databases. Each is also the tag of the tests that run on it. */
export const DATABASES = ["SQLite", "PostgreSQL"] as const

/** Declares the same tests for each database, with its tag. `%s` in the title stands for its name. */
export const describeEachDatabase = (title: string, declare: (name: (typeof DATABASES)[number]) => void): void => {
  for (const name of DATABASES) describe(title.replace("%s", name), { tags: [name] }, () => declare(name))
}
