// Compiles the package into dist/. JavaScript, because it can run before Node 24 is installed.
import { spawnSync } from "node:child_process"
import { existsSync, realpathSync, rmSync } from "node:fs"

const TSC = "node_modules/typescript/bin/tsc"

// `prepare` is the only script that npm runs for a git dependency. It also runs after `npm ci` in a checkout, which
// runs the sources and needs no build.
const { npm_lifecycle_event: script, npm_config_local_prefix: project = "." } = process.env
if (script === "prepare" && existsSync(project) && realpathSync(project) === realpathSync(".")) process.exit(0)

if (!existsSync(TSC)) {
  console.error("blockwatcher cannot be built without its development dependencies. Run `npm ci` first.")
  process.exit(1)
}

rmSync("dist", { recursive: true, force: true })
process.exit(
  spawnSync(process.execPath, [TSC, "-p", "tsconfig.build.json", "--noCheck"], { stdio: "inherit" }).status ?? 1,
)
