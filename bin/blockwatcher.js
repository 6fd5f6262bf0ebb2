#!/usr/bin/env node
import { existsSync } from "fs"
import module from "module"
import { fileURLToPath, pathToFileURL } from "url"
import { setFlagsFromString } from "v8"

const NEEDED = 24
const root = fileURLToPath(new URL("..", import.meta.url))
const source = root + "server/cli/main.ts"

if (Number(process.versions.node.split(".")[0]) < NEEDED) {
  console.error(
    "blockwatcher needs Node " +
      NEEDED +
      " or newer, and this is " +
      process.versions.node +
      ": in a checkout use `npm start` or `npm run serve`, which bring it; elsewhere install Node " +
      NEEDED +
      ".",
  )
  process.exit(1)
} else {
  // Otherwise V8 mistakes the first large batch for long-lived data, and allocates all later matches in the old generation.
  // The compile cache depends on V8's flags, so this comes first.
  setFlagsFromString("--no-allocation-site-pretenuring")
  // Halves the start-up time from the second run on.
  module.enableCompileCache()
  // A checkout runs the sources; the published package contains only the compiled files.
  const main = pathToFileURL(existsSync(source) ? source : root + "dist/server/cli/main.js").href
  import("./resolve-cache.js")
    .then(() => import(main))
    .catch((error) => {
      console.error(error)
      process.exit(1)
    })
}
