import { type ChildProcess, spawn } from "node:child_process"
import { cpSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { delimiter, dirname, join } from "node:path"
import { stripVTControlCharacters } from "node:util"
import { afterAll, vi } from "vitest"

export const root = join(import.meta.dirname, "../..")

const scratch = mkdtempSync(join(tmpdir(), "blockwatcher-installs-"))

/** A user's shell with Node 26: nothing in it leads to the packages of the checkout. */
const environment: NodeJS.ProcessEnv = {
  ...Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) => !/^(npm_config_local_prefix|NODE_PATH|NODE_ENV|BLOCKWATCHER_)/.test(name),
    ),
  ),
  PATH: [
    dirname(process.execPath),
    ...process.env["PATH"]!.split(delimiter).filter((folder) => !folder.includes("node_modules")),
  ].join(delimiter),
  BLOCKWATCHER_PORT: "0",
  // A server keeps the token that it makes here, instead of the real home folder.
  XDG_STATE_HOME: join(scratch, "state"),
  // This only saves time.
  NODE_COMPILE_CACHE: join(scratch, "compile-cache"),
}

export const PATH = environment["PATH"]!

const PATIENCE = { timeout: 100_000 }

const running = new Map<ChildProcess, Promise<unknown>>()

afterAll(async () => {
  for (const child of running.keys()) child.kill("SIGKILL")
  await Promise.all(running.values())
  // A child of a stopped server may still write its compile cache.
  await rm(scratch, { recursive: true, force: true, maxRetries: 5 })
}, 600_000)

type Command = readonly [string, ...Array<string>]

/** A folder outside the checkout. It is removed after the tests, and its processes are killed. */
export class Project {
  readonly folder: string

  constructor(name: string) {
    this.folder = join(scratch, name)
    this.write("package.json", JSON.stringify({ private: true, type: "module" }))
  }

  path(file: string): string {
    return join(this.folder, file)
  }

  write(file: string, text: string): void {
    mkdirSync(dirname(this.path(file)), { recursive: true })
    writeFileSync(this.path(file), text)
  }

  /** Copies a file or folder of the checkout. */
  copy(from: string, to = from): void {
    cpSync(join(root, from), this.path(to), { recursive: true })
  }

  versionOf(name: string): string {
    return JSON.parse(readFileSync(this.path(`node_modules/${name}/package.json`), "utf8")).version
  }

  start([file, ...args]: Command, env: NodeJS.ProcessEnv = {}) {
    const child = spawn(file, args, {
      cwd: this.folder,
      env: { ...environment, ...env },
      stdio: ["ignore", "pipe", "pipe"],
    })
    let written = ""
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (written += chunk))
    const output = () => stripVTControlCharacters(written)
    const exit = new Promise<number | null>((resolve, reject) => child.once("close", resolve).once("error", reject))
    running.set(child, exit)
    child.once("close", () => running.delete(child))
    return {
      exit,
      output,
      /** Waits for a text in the output, and returns it. */
      until: async (pattern: RegExp): Promise<string> => {
        await vi.waitUntil(() => pattern.test(output()) || !running.has(child), PATIENCE).catch(() => {})
        const found = pattern.exec(output())
        if (found === null) throw new Error(`${file} ${args.join(" ")} did not print ${pattern}:\n${output()}`)
        return found[0]
      },
      stop: (): Promise<number | null> => {
        child.kill("SIGTERM")
        return exit
      },
    }
  }

  /** Runs a command that must succeed, and returns its output. */
  async run(command: Command, env: NodeJS.ProcessEnv = {}): Promise<string> {
    const { exit, output } = this.start(command, env)
    const code = await exit
    if (code !== 0) throw new Error(`${command.join(" ")} exited with ${code}:\n${output()}`)
    return output()
  }
}
