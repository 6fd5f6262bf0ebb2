/*
 * Records what the manual of a release shows: its examples, the files of its guides, and its names.
 *
 *     node --conditions=blockwatcher-source test/released/record-manual.ts CHECKOUT
 */
import { execFileSync } from "node:child_process"
import { globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join, resolve } from "node:path"
import { Effect } from "effect"
import { filesOf } from "../support/code-blocks.ts"
import { folderOfCopies, nameOfCopy } from "../support/user-files.ts"
import { NAMES } from "./names.ts"
import { COMMITS, recorded, RELEASES } from "./releases.ts"

const [path] = process.argv.slice(2)
if (path === undefined) throw new Error("expected the path of a checkout of the release; see README.md")
const checkout = resolve(path)

const git = (...args: ReadonlyArray<string>) => execFileSync("git", args, { cwd: checkout, encoding: "utf8" }).trim()
const read = (file: string) => readFileSync(join(checkout, file), "utf8")
const find = (...patterns: Array<string>) => globSync(patterns, { cwd: checkout }).toSorted()

const save = (file: string, content: string) => {
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, content)
}

const commit = git("rev-parse", "HEAD")
const release = RELEASES.find((name) => commit.startsWith(COMMITS[name]))
if (release === undefined) throw new Error(`${checkout} is at ${commit}; add that commit to releases.ts first`)

// The exchange's main.ts imports an internal file for its demo chain, so no user's program is like it.
const examples = git("ls-files", "examples", ":!*.md", ":!examples/exchange/main.ts").split("\n")
for (const file of examples) save(recorded(release, nameOfCopy(file)), read(file))

// The test of the README also runs the program of the API's reference.
for (const page of find("README.md", "docs/*.md", "docs/guides/*.md", "docs/reference/api.md")) {
  for (const { file, code } of filesOf(page, checkout))
    save(join(folderOfCopies(release, page), nameOfCopy(file)), code)
}

const pages = find("README.md", "docs/*.md", "docs/{guides,reference}/*.md", "examples/**/*.md").map(read)
const code = [...pages.flatMap((page) => page.match(/```.*?```|`[^`\n]+`/gs) ?? []), ...examples.map(read)]
const shownWords = new Set(code.join(" ").match(/\w+/g))

/** What a user need not write: an export's entry point, and the name of the type that holds an option. */
const UNWRITTEN = /^\S+: (\w+Options\.)?/

/** A name counts as shown if the manual has each of its words as code. That errs on the side of too many names. */
const isShown = (name: string) =>
  name
    .replace(UNWRITTEN, "")
    .match(/\w+/g)!
    .every((word) => shownWords.has(word))

for (const [kind, namesOf] of Object.entries(NAMES)) {
  const names = await Effect.runPromise(Effect.scoped(namesOf(checkout)))
  // The schema is the API's reference, so it shows all of its names.
  const shown = kind === "graphql" ? names : names.filter(isShown)
  save(recorded(release, `names/${kind}.txt`), `${shown.join("\n")}\n`)
}
