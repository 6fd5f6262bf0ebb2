import { delimiter, join } from "node:path"

/** The cache of bundles. Packages that are left out of them are resolved from here. */
export const FOLDER = join(import.meta.dirname, "../../../node_modules/.cache/blockwatcher-test")

/** Where Node keeps compiled sources; without it each start compiles everything again. */
export const COMPILE_CACHE = join(FOLDER, "compiled")

/** The variable that lists the modules which redirect imports to the bundles. */
export const BUNDLES = "BLOCKWATCHER_TEST_BUNDLES"

/** Outside a soak run, these processes live for seconds, so they need not grow their heap in small steps or optimise. */
const SHORT_LIVED = process.env["BLOCKWATCHER_TEST_SOAK"]
  ? []
  : ["--min-semi-space-size=16", "--import", join(import.meta.dirname, "short-lived.js")]

/** The Node options that make a process start from the bundles. */
export const fromBundle = (): ReadonlyArray<string> => {
  const modules = process.env[BUNDLES]?.split(delimiter)
  return modules === undefined ? [] : [...SHORT_LIVED, ...modules.flatMap((module) => ["--import", module])]
}
