import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { printed } from "../support/code-blocks.ts"
import { makeProject } from "./guide.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { untilPrinted } from "./support/program-output.ts"

const PAGE = "docs/guides/actions.md"
const { command, shown } = pageBlocks(PAGE)

describe(PAGE, () => {
  it.live("runs the old name's delivery after a rename, also with the next version of its schema", () =>
    Effect.gen(function* () {
      const { start, run, edit } = yield* makeProject([PAGE])
      const [first, second] = command("release-1.ts").split("\n")
      const paid = shown("payout:")
      const deploySecond = Effect.gen(function* () {
        const release = yield* start(`exec ${second} 2>&1`)
        yield* untilPrinted(release, paid)
        yield* release.stop
        assert.notMatch(release.output.stdout, /WARN|ERROR/)
      })
      yield* run(first!)
      yield* deploySecond

      yield* run(first!)
      edit("shared.ts", /export const Reserved[^]*/, printed(PAGE, "typescript", "version: 2"))
      yield* deploySecond
    }),
  )
})
