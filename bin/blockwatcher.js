#!/usr/bin/env node
import { existsSync } from "fs"
import module from "module"
import { fileURLToPath, pathToFileURL } from "url"
import { setFlagsFromString } from "v8"

const NEEDED = 26
const root = fileURLToPath(new URL("..", import.meta.url))

/** Imports a module of the command line. A checkout runs the sources; the published package has only compiled files. */
const importCli = (name) => {
  const source = root + "server/cli/" + name + ".ts"
  return import(pathToFileURL(existsSync(source) ? source : root + "dist/server/cli/" + name + ".js").href)
}

const run = async ([command, ...flags]) => {
  await import("./resolve-cache.js")
  if (command === "devnet") (await importCli("commands/devnet/first-line")).printFirstLine(flags)
  await importCli("main")
}

if (Number(process.versions.node.split(".")[0]) < NEEDED) {
  console.error(
    `blockwatcher needs Node ${NEEDED} or newer, and this is ${process.versions.node}: install Node ${NEEDED}.`,
  )
  process.exit(1)
} else {
  // Otherwise V8 mistakes the first large batch for long-lived data, and allocates all later matches in the old generation.
  // The compile cache depends on V8's flags, so this comes first.
  setFlagsFromString("--no-allocation-site-pretenuring")
  // Halves the start-up time from the second run on.
  module.enableCompileCache()
  run(process.argv.slice(2)).catch((error) => {
    console.error(error)
    process.exit(1)
  })
}
