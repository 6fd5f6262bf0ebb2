#!/usr/bin/env node
import { existsSync } from "node:fs"
import module from "node:module"
import { setFlagsFromString } from "node:v8"

const NEEDED = 26

if (Number.parseInt(process.versions.node, 10) < NEEDED) {
  console.error(
    `blockwatcher needs Node ${NEEDED} or newer, and this is ${process.versions.node}: install Node ${NEEDED}.`,
  )
  process.exit(1)
}

/** Imports a module of the command line. A checkout runs the sources; the published package has only compiled files. */
const importCli = (name) => {
  const source = new URL(`../server/cli/${name}.ts`, import.meta.url)
  return import(existsSync(source) ? source : new URL(`../dist/server/cli/${name}.js`, import.meta.url))
}

// Otherwise V8 mistakes the first large batch for long-lived data, and allocates all later matches in the old generation.
// The compile cache depends on V8's flags, so this comes first.
setFlagsFromString("--no-allocation-site-pretenuring")
// Halves the start-up time from the second run on.
module.enableCompileCache()
await import("./resolve-cache.js")

const [command, ...flags] = process.argv.slice(2)
if (command === "devnet") (await importCli("commands/devnet/first-line")).printFirstLine(flags)
await importCli("main")
