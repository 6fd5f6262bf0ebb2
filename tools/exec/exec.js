#!/usr/bin/env node
// `exec` for npm scripts on Windows, whose shell has none. Other shells use their own: without it, a signal sent to npm
// would end only the shell, and the server would not drain.
import { spawnSync } from "node:child_process"

const [command, ...args] = process.argv.slice(2)
// The console also sends Ctrl-C to the command, which decides when to exit.
process.on("SIGINT", () => {})
const { status, error } = spawnSync(command === "node" ? process.execPath : command, args, { stdio: "inherit" })
if (error) throw error
process.exit(status ?? 1)
