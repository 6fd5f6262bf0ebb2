import { readFileSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { isSoak } from "../seed.ts"

it.runIf(isSoak)("the stored bytecode of each contract is what its source compiles to", async () => {
  const { compile, SOURCES } = await import("../../../tools/compile-contracts.ts")
  for (const [file, expected] of SOURCES.map(compile))
    assert.strictEqual(readFileSync(file, "utf8"), expected, `${file} is outdated; run node tools/compile-contracts.ts`)
})
