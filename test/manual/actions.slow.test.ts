import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { printed } from "../support/code-blocks.ts"
import { writeFiles } from "../support/process.ts"
import { makeProject } from "./guide.ts"

const PAGE = "docs/guides/actions.md"

describe(PAGE, () => {
  it.live("runs the old name's delivery after a rename, also with the next version of its schema", () =>
    Effect.gen(function* () {
      const { cwd, start, run } = yield* makeProject([PAGE])
      const [first, second] = printed(PAGE, "sh", "release-1.ts").split("\n")
      const paid = printed(PAGE, "text", "payout:")
      const deploySecond = Effect.gen(function* () {
        const release = yield* start(`exec ${second} 2>&1`)
        yield* release.waitUntil("Alice is paid", () => release.output.stdout.includes(paid))
        yield* release.stop
        assert.notMatch(release.output.stdout, /WARN|ERROR/)
      })
      yield* run(first!)
      yield* deploySecond

      yield* run(first!)
      const nextVersion = printed(PAGE, "typescript", "version: 2")
      const shared = printed(PAGE, "ts", "// shared.ts").replace(/export const Reserved[^]*/, nextVersion)
      yield* writeFiles(cwd, { "shared.ts": shared })
      yield* deploySecond
    }),
  )
})
