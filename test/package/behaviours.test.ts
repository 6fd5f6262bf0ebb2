import { existsSync, globSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { assert, describe, it } from "vitest"

const root = join(import.meta.dirname, "../..")

const read = (path: string): string => readFileSync(join(root, path), "utf8")

/** A Markdown page without its fenced code blocks. */
const proseOf = (page: string): string => read(page).replace(/^ *```[^]*?^ *```/gm, "")

/** The body rows of the tables whose last column is "test". */
const testRowsOf = (page: string): ReadonlyArray<string> =>
  proseOf(page)
    .split(/\n{2,}/)
    .map((block) => block.trim().split("\n"))
    .filter(([header]) => header!.endsWith("| test |"))
    .flatMap((table) => table.slice(2))

/** The last cell of such a row: `[name](../../test/file.ts "title of the test")`. */
const CITATION = /\| \[[^\]]+\]\(\.\.\/\.\.\/(?<file>test\/\S+) "(?<title>[^"]+)"\) \|$/

describe.each(["behaviours.md", "behaviours-actions.md", "node-faults.md"])("docs/internals/%s", (page) => {
  const rows = testRowsOf(join("docs/internals", page))

  it("names a test for each behaviour", () => {
    assert.isAbove(rows.length, 40)
    assert.deepStrictEqual(
      rows.filter((row) => !CITATION.test(row)),
      [],
    )
  })

  it("names tests that exist", () => {
    const citations = rows.map((row) => CITATION.exec(row)?.groups).filter((groups) => groups !== undefined)
    const missing = citations.filter(({ file, title }) => !read(file!).includes(title!))
    assert.deepStrictEqual(
      missing.map(({ file, title }) => `${file}: ${title}`),
      [],
    )
  })
})

/** The anchors that GitHub generates for a page's headings. A repeated heading gets `-1`, `-2` and so on. */
const anchorsOf = (page: string): ReadonlyArray<string> =>
  [...proseOf(page).matchAll(/^#+ (.+)$/gm)]
    .map(([, heading]) =>
      heading!
        .toLowerCase()
        .replace(/\]\([^)]*\)|[^\p{L}\p{N} _-]/gu, "")
        .replaceAll(" ", "-"),
    )
    .map((slug, i, slugs) => {
      const repeats = slugs.slice(0, i).filter((earlier) => earlier === slug).length
      return repeats === 0 ? slug : `${slug}-${repeats}`
    })

const relativeLinksOf = (page: string): ReadonlyArray<string> => {
  const withoutCode = proseOf(page).replace(/`[^`]*`/g, "")
  return [...withoutCode.matchAll(/\]\(([^\s)]+)/g)].map(([, link]) => link!).filter((link) => !URL.canParse(link))
}

const resolves = (page: string, link: string): boolean => {
  const [path, anchor] = link.split("#")
  const target = path ? join(dirname(page), path) : page
  if (!existsSync(join(root, target))) return false
  return anchor === undefined || !target.endsWith(".md") || anchorsOf(target).includes(anchor)
}

describe("README.md and docs/", () => {
  it("link only to files and headings that exist", () => {
    const pages = globSync(["README.md", "examples/README.md", "docs/**/*.md"], { cwd: root })
    const links = pages.flatMap((page) => relativeLinksOf(page).map((link) => ({ page, link })))
    assert.isNotEmpty(links)
    assert.deepStrictEqual(
      links.filter(({ page, link }) => !resolves(page, link)),
      [],
    )
  })
})
