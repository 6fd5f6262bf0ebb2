import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { startNode } from "../released/chain.ts"
import { launchNode, temporaryFolder } from "../support/process.ts"
import { examplePath } from "../support/user-files.ts"

it.live("examples/embed.ts logs a transfer", () =>
  Effect.gen(function* () {
    const node = yield* startNode([0, 424_242])
    const args = ["--conditions=blockwatcher-source", examplePath("embed.ts"), node.url]
    const { output, waitUntil } = yield* launchNode(args, { cwd: yield* temporaryFolder, env: {} })
    yield* waitUntil("a match is logged", () => output.stdout.includes("Transfer("))
    assert.match(output.stdout, /monitor\W+transfers/)
  }),
)
