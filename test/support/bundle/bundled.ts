import { tmpdir } from "node:os"
import { join } from "node:path"

/** Where Node keeps compiled sources by default; without it each start compiles everything again. */
export const COMPILE_CACHE = join(tmpdir(), "node-compile-cache")

/** Names the bundle's module in the environment of the tests. */
export const BUNDLE = "BLOCKWATCHER_TEST_BUNDLE"

/** Outside a soak run, these processes end before optimised code has paid for its compilation. */
const SHORT_LIVED = process.env["BLOCKWATCHER_TEST_SOAK"]
  ? []
  : ["--no-maglev", "--no-turbofan", "--min-semi-space-size=16"]

/** The Node options that load dependencies from the bundle. The program's own sources run unbundled. */
export const fromBundle = (): ReadonlyArray<string> => {
  const module = process.env[BUNDLE]
  return module === undefined ? [] : [...SHORT_LIVED, "--import", module]
}
