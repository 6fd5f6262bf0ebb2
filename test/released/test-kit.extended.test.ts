import { copyFileSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { EventType, Schema } from "blockwatcher"
import { assertShapes } from "blockwatcher/testing"
import { Effect } from "effect"
import { temporaryFolder } from "../support/process.ts"
import { FIELDS, Withdrawal } from "./event-types.ts"
import { isSince, recorded, RELEASES } from "./releases.ts"

describe.each(RELEASES.filter((release) => isSince(release, "0.9.0")))("the test kit, for a user of %s,", (release) => {
  it.live("leaves the recorded shapes as they are, and refuses a type that breaks them", () =>
    Effect.gen(function* () {
      const [original, file] = [recorded(release, "event-shapes.json"), join(yield* temporaryFolder, "shapes.json")]
      copyFileSync(original, file)
      assertShapes([Withdrawal], file)
      assert.strictEqual(readFileSync(file, "utf8"), readFileSync(original, "utf8"))
      const schema = Schema.Struct({ ...FIELDS, speed: Schema.Literal("fast") })
      const narrowed = EventType.make({ name: "withdrawal", version: 1, schema })
      assert.throws(() => assertShapes([narrowed], file), /payload\.speed/)
    }),
  )
})
