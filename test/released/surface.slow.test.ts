import { readFileSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { buildSchema, DangerousChangeType, findBreakingChanges, findDangerousChanges } from "graphql"
import { recorded, type Release, RELEASES } from "./releases.ts"
import { missing } from "./shapes.ts"
import { SURFACE, SURFACE_WITH_SEEDS } from "./surface.ts"

const root = join(import.meta.dirname, "../..")

const schemaIn = (folder: string) => buildSchema(readFileSync(join(folder, "schema.graphql"), "utf8"))

/** The one change that is meant: `/` led a browser to GraphiQL, and is now the console. */
const asToday = (line: string) => line.replace(/^(\/ \w+ token:) 302 \/graphql$/, "$1 200 text/html")

/** Effect adds this cache to a reference at its first use, so it depends on what the process has run before. */
const isOurs = (line: string) => !line.endsWith(".~effect/Context/defaultValue")

/** The scripts that run our own test suites are for contributors, and change with those suites. */
const isForUsers = (line: string) => !line.startsWith("npm run test:")

const assertKept = (release: Release, part: string, today: ReadonlyArray<string>) => {
  const released: ReadonlyArray<string> = JSON.parse(readFileSync(recorded(release, "surface.json"), "utf8"))[part]
  assert.isNotEmpty(released)
  assert.deepStrictEqual(missing(released.filter(isOurs).filter(isForUsers).map(asToday), today), [], release)
}

describe("the package keeps every release's", () => {
  for (const [part, read] of Object.entries(SURFACE)) {
    it.live(part, () =>
      Effect.gen(function* () {
        const today = yield* read(root)
        for (const release of RELEASES) assertKept(release, part, today)
      }),
    )
  }
})

describe.each(RELEASES)("the package keeps %s's", (release) => {
  it("GraphQL schema", () => {
    const schemas = [schemaIn(recorded(release)), schemaIn(root)] as const
    const defaults = findDangerousChanges(...schemas).filter(
      ({ type }) => type === DangerousChangeType.ARG_DEFAULT_VALUE_CHANGE,
    )
    assert.deepStrictEqual([...findBreakingChanges(...schemas), ...defaults], [])
  })

  for (const [part, read] of Object.entries(SURFACE_WITH_SEEDS))
    it.live(part, () => Effect.map(read(root, release), (today) => assertKept(release, part, today)))
})
