import { readFileSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { compile, SOURCES } from "../../../tools/compile-contracts.ts"

it("the stored bytecode of each contract is what its source compiles to", () => {
  for (const [file, expected] of SOURCES.map(compile))
    assert.strictEqual(readFileSync(file, "utf8"), expected, `${file} is outdated; run node tools/compile-contracts.ts`)
})
