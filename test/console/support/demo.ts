import { Effect } from "effect"
import { BIN, launchNode, temporaryFolder } from "../../support/process.ts"

/** Starts the demo as `npm start` does, but on a free port, and returns the origin that it prints. */
export const startDemo = Effect.gen(function* () {
  const demo = yield* launchNode([BIN, "devnet"], { cwd: yield* temporaryFolder, env: { BLOCKWATCHER_PORT: "0" } })
  const origin = () => /open (http:\/\/[\d.:]+)/i.exec(demo.output.stdout + demo.output.stderr)?.[1]
  yield* demo.waitUntil("the demo prints its address", () => origin() !== undefined)
  return origin()!
})
