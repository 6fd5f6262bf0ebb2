/*
 * Runs the tests of today's examples and guides on the copies that a release left in `recorded/`. The commands, and the
 * output to expect, are still those of today's pages, because messages may be reworded.
 */
import { registerHooks } from "node:module"
import { pathToFileURL } from "node:url"
import { describe } from "vitest"
import { nameOfCopy } from "../support/user-files.ts"
import { recorded, type Release } from "./releases.ts"

const TESTS = new URL("../", import.meta.url).href
const EXAMPLES = new URL("../../examples/", import.meta.url).href

// A module that is loaded with `?release=` passes that on to the test helpers that it imports, and imports the release's
// examples. Node keeps one instance of a module for each URL, so other tests in this process are not affected.
registerHooks({
  resolve(specifier, context, next) {
    const release = URL.parse(context.parentURL ?? "")?.searchParams.get("release")
    if (!release || !specifier.startsWith(".")) return next(specifier, context)

    const { href } = new URL(specifier, context.parentURL)
    if (href.startsWith(EXAMPLES)) {
      const copy = recorded(release as Release, `examples/${nameOfCopy(href.slice(EXAMPLES.length))}`)
      return next(pathToFileURL(copy).href, context)
    }
    return next(href.startsWith(TESTS) ? `${href}?release=${release}` : specifier, context)
  },
})

/** Declares the tests of these files once more, for the copies of a release. The paths are relative to `test/`. */
export const rerunFor = (release: Release, files: ReadonlyArray<string>): void => {
  for (const file of files)
    describe(`${file}, with the programs of ${release},`, async () => {
      await import(`${TESTS}${file}?release=${release}`)
    })
}
