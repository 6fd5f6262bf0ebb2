// Compiles the package and its console into dist/, and writes the schemas of seeds. After `npm ci` in a checkout, it
// only writes the types of the API, and links the entry points to the sources.
// JavaScript, so that `npm ci` also passes on an older Node, where `npm start` then says which version to install.
import { spawnSync } from "node:child_process"
import { existsSync, realpathSync, rmSync } from "node:fs"
import { resolve } from "node:path"
import { linkSources } from "./link-sources.js"

const TSC = "node_modules/typescript/bin/tsc"
const VITE = "node_modules/vite/bin/vite.js"
const GQL_TADA = "node_modules/gql.tada/bin/cli.js"

/**
 * Writes server/schema.d.ts, without which `tsc` and editors show errors. Nothing needs that file to run, so an install
 * succeeds without it, as it must with `--omit=dev`.
 */
const writeApiTypes = () => {
  if (!existsSync(GQL_TADA)) return
  const args = [GQL_TADA, "generate", "output", "--tsconfig", "server/console/app/tsconfig.json"]
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" })
  if (status !== 0) console.error(`${stdout}${stderr}The types of the API were not written. Run \`npm run types\`.`)
}

// `prepare` is the only script that npm runs for a git dependency. It also runs after `npm ci` in a checkout, which
// runs the sources and needs no build.
const { npm_lifecycle_event: script, npm_config_local_prefix: project = "." } = process.env
if (script === "prepare" && existsSync(project) && realpathSync(project) === realpathSync(".")) {
  writeApiTypes()
  linkSources()
  process.exit(0)
}

if (!existsSync(TSC) || !existsSync(VITE)) {
  console.error("blockwatcher cannot be built without its development dependencies. Run `npm ci` first.")
  process.exit(1)
}

const run = (...args) => {
  // Another NODE_ENV would bundle React's development build. The schemas must not have the plugins of a `.env`.
  const { status } = spawnSync(process.execPath, args, {
    // `npm pack --json` prints its result on standard output.
    stdio: ["inherit", 2, 2],
    env: { ...process.env, NODE_ENV: "production", BLOCKWATCHER_PLUGINS_DIR: "" },
  })
  if (status !== 0) process.exit(status ?? 1)
}

for (const folder of ["dist", "schemas"]) rmSync(folder, { recursive: true, force: true })
run(TSC, "-p", "tsconfig.build.json", "--noCheck")
run("dist/server/cli/main.js", "schema", "--out", "schemas")
// A server of this checkout may be building its own console meanwhile, into another folder.
run(VITE, "build", "--config", "server/console/vite.config.ts", "--outDir", resolve("dist/console"), "--bypass-lock")
