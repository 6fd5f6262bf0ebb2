#!/usr/bin/env node
import { existsSync } from "fs"
import module from "module"
import { fileURLToPath, pathToFileURL } from "url"

const NEEDED = 24
const root = fileURLToPath(new URL("..", import.meta.url))
const source = root + "server/cli/main.ts"

/** Halves Node's young generation, which saves 64 MiB. A smaller one cannot hold a full range of logs. */
const HEAP_OPTION = "--max-semi-space-size=32"

/** With little memory, Node chooses a smaller young generation itself. */
const isSmall = () => process.getBuiltinModule("v8").getHeapStatistics().heap_size_limit < 2 ** 31

/**
 * Replaces this process by the same command with `HEAP_OPTION`, because V8 reads it only at its start. The process id
 * and the standard streams stay.
 */
const limitHeap = () => {
  const hasOwnOptions = process.execArgv.length > 0 || Boolean(process.env.NODE_OPTIONS)
  // The channel to a parent process would be closed.
  const canReplace = ["linux", "darwin"].includes(process.platform) && process.send === undefined
  if (hasOwnOptions || isSmall() || !canReplace) return
  process.execve(process.execPath, [process.execPath, HEAP_OPTION, ...process.argv.slice(1)], process.env)
}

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
  if (process.argv[2] === "serve") limitHeap()
  // Halves the start-up time from the second run on.
  module.enableCompileCache()
  // A checkout runs the sources; the published package contains only the compiled files.
  import(pathToFileURL(existsSync(source) ? source : root + "dist/server/cli/main.js").href).catch((error) => {
    console.error(error)
    process.exit(1)
  })
}
