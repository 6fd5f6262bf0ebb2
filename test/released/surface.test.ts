import { readFileSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { buildSchema, DangerousChangeType, findBreakingChanges, findDangerousChanges } from "graphql"
import recorded from "./recorded/surface.json" with { type: "json" }
import { missing } from "./shapes.ts"
import { SURFACE } from "./surface.ts"

const root = join(import.meta.dirname, "../..")

const schemaIn = (folder: string) => buildSchema(readFileSync(join(folder, "schema.graphql"), "utf8"))

describe("the package keeps the release's", () => {
  it("GraphQL schema", () => {
    const schemas = [schemaIn(join(import.meta.dirname, "recorded")), schemaIn(root)] as const
    const defaults = findDangerousChanges(...schemas).filter(
      ({ type }) => type === DangerousChangeType.ARG_DEFAULT_VALUE_CHANGE,
    )
    assert.deepStrictEqual([...findBreakingChanges(...schemas), ...defaults], [])
  })

  for (const part of Object.keys(recorded) as Array<keyof typeof recorded>) {
    it.live(part, () =>
      Effect.gen(function* () {
        assert.isNotEmpty(recorded[part])
        assert.deepStrictEqual(missing(recorded[part], yield* SURFACE[part](root)), [])
      }),
    )
  }
})
