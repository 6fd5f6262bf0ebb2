import { spawnSync } from "node:child_process"
import { join } from "node:path"
import { assert, it } from "vitest"
import { programPath } from "../support/programs.ts"

it("the GitHub workflow passes actionlint", () => {
  const workflow = join(import.meta.dirname, "../../.github/workflows/ci.yml")
  const { status, stdout, stderr } = spawnSync(programPath("actionlint"), [workflow], { encoding: "utf8" })
  assert.strictEqual(status, 0, stdout + stderr)
})
