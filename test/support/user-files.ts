/*
 * The examples and the files of the manual's pages, as a test should run them. They are today's, unless
 * test/released/rerun.ts has loaded the test for a release. Then they are that release's copies.
 */
import { globSync, readFileSync, statSync } from "node:fs"
import { basename, join } from "node:path"
import { recorded, type Release } from "../released/releases.ts"
import { filesOf } from "./code-blocks.ts"

const release = new URL(import.meta.url).searchParams.get("release") as Release | null

/** The guides that import the files of an earlier guide. */
export const CONTINUED: Readonly<Record<string, string>> = {
  "docs/guides/addresses.md": "docs/guides/deposits.md",
  "docs/guides/backups.md": "docs/guides/webhooks.md",
}

/** The name of a file's copy. Vitest would collect the copy of a test under its own name. */
export const nameOfCopy = (file: string): string => file.replace(/\.test\.ts$/, ".spec.ts")

const nameOfOriginal = (copy: string): string => copy.replace(/\.spec\.ts$/, ".test.ts")

/** The folder with the copies of a page's files. A guide that continues another shares its folder. */
export const folderOfCopies = (of: Release, page: string): string =>
  recorded(of, `manual/${basename(CONTINUED[page] ?? page, ".md")}`)

/** The path of a file or folder in `examples/`. */
export const examplePath = (path: string): string =>
  release === null
    ? join(import.meta.dirname, "../../examples", path)
    : recorded(release, `examples/${nameOfCopy(path)}`)

/** The text of a file in `examples/`. */
export const exampleText = (path: string): string => readFileSync(examplePath(path), "utf8")

/** The files that a reader of a page has in their project. */
export const projectFiles = (page: string): Array<{ readonly file: string; readonly code: string }> => {
  if (release === null) return filesOf(page)
  const folder = folderOfCopies(release, page)
  return globSync(["**", ".*"], { cwd: folder })
    .filter((copy) => statSync(join(folder, copy)).isFile())
    .map((copy) => ({ file: nameOfOriginal(copy), code: readFileSync(join(folder, copy), "utf8") }))
}
