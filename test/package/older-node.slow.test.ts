import { execFileSync, spawnSync } from "node:child_process"
import { cpSync, mkdtempSync, rmSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { assert, beforeAll, it } from "vitest"
import manifest from "../../package.json" with { type: "json" }
import { programPath } from "../support/programs.ts"

const root = join(import.meta.dirname, "../..")

let folder: string
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "blockwatcher-older-node-"))
  cpSync(join(root, "package.json"), join(folder, "package.json"))
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"))
  const flags = ["-p", "tsconfig.build.json", "--noCheck", "--declaration", "false", "--outDir", join(folder, "dist")]
  execFileSync(process.execPath, ["node_modules/typescript/bin/tsc", ...flags], { cwd: root })
  return () => rmSync(folder, { recursive: true })
})

const run = (node: string, program: string) =>
  spawnSync(node, ["--input-type=module", "-e", program], { cwd: folder, env: {}, encoding: "utf8" })

const ENTRIES = Object.keys(manifest.exports)
  .filter((path) => path !== "./client" && !path.slice(2).includes("."))
  .map((path) => path.replace(".", "blockwatcher"))

it.each(ENTRIES)("%s names the Node that it needs under Node 20", (entry) => {
  const { status, stderr } = run(programPath("node-20"), `import "${entry}"`)
  assert.match(stderr, /Error: blockwatcher needs Node 26 or newer, and this is 20\./, stderr)
  assert.strictEqual(status, 1)
})

it("the client runs under Node 20", () =>
  assert.include(run(programPath("node-20"), 'import "blockwatcher/client"'), { status: 0, stderr: "" }))
