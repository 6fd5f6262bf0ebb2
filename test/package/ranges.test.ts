import { assert, it } from "vitest"
import lock from "../../package-lock.json" with { type: "json" }
import manifest from "../../package.json" with { type: "json" }

/**
 * Programs share these with us, so their ranges begin earlier. test/server/ecosystem.extended.test.ts and
 * test/installs run their oldest versions.
 */
const TESTED_AT_THEIR_OLDEST = new Set(["graphql", "viem"])

it("the range of each dependency begins at the version that the tests run", () => {
  const installed: Readonly<Record<string, object>> = lock.packages
  for (const [name, range] of Object.entries(manifest.dependencies)) {
    if (!TESTED_AT_THEIR_OLDEST.has(name))
      assert.propertyVal(installed[`node_modules/${name}`], "version", range.replace("^", ""), name)
  }
})
