// Writes what `npm pack ./client` packs besides the manifest and the README. With `--clean`, only removes it again.
import { spawnSync } from "node:child_process"
import { copyFileSync, existsSync, rmSync } from "node:fs"
import { fileURLToPath } from "node:url"

const TSC = "../node_modules/typescript/bin/tsc"

process.chdir(fileURLToPath(new URL("../client", import.meta.url)))
for (const path of ["dist", "LICENSE"]) rmSync(path, { recursive: true, force: true })
if (process.argv.includes("--clean")) process.exit(0)

if (!existsSync(TSC)) {
  console.error("blockwatcher-client cannot be built without TypeScript. Run `npm ci` in the checkout first.")
  process.exit(1)
}

copyFileSync("../LICENSE", "LICENSE")
// `npm pack --json` prints its result on standard output.
process.exit(spawnSync(process.execPath, [TSC], { stdio: ["inherit", 2, 2] }).status ?? 1)
