import { mkdtemp, rm } from "node:fs/promises"
import { delimiter, join } from "node:path"
import { Effect } from "effect"
import { startServe, temporaryFolder } from "../process.ts"
import { BUNDLES, FOLDER } from "./bundled.ts"
import { bundleSources } from "./sources.ts"

/** Starts a server once, so that the first servers of the tests do not all compile the same code. */
const fillCompileCache = Effect.gen(function* () {
  const server = yield* startServe({}, { cwd: yield* temporaryFolder })
  yield* server.stop
}).pipe(Effect.scoped)

/** Before all tests: makes the tests' servers load the sources from a bundle too. */
export default async (): Promise<() => Promise<void>> => {
  const folder = await mkdtemp(join(FOLDER, "sources-"))
  process.env[BUNDLES] += delimiter + (await bundleSources(folder))
  await Effect.runPromise(fillCompileCache)
  return () => rm(folder, { recursive: true })
}
