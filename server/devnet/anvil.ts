import { type ChildProcess, spawn } from "node:child_process"
import { existsSync } from "node:fs"
import { createRequire } from "node:module"
import { delimiter, dirname, join } from "node:path"
import { Effect, type Scope } from "effect"
import { DevnetError } from "./error.ts"

/** A running node. */
export interface Anvil {
  readonly url: string
  readonly wsUrl: string
  readonly pid: number
}

export interface AnvilOptions {
  /** The port to listen on; 0 picks a free one. */
  readonly port: number
  /** Further arguments, such as `--block-time 1`. */
  readonly args: ReadonlyArray<string>
}

const LISTENING = /Listening on 127\.0\.0\.1:(\d+)/
const START_MS = 30_000
const KEPT_OUTPUT = 2_000

const ARCHITECTURES: Readonly<Record<string, string>> = { x64: "amd64", arm64: "arm64" }

const isWindows = process.platform === "win32"

const FILE = isWindows ? "anvil.exe" : "anvil"

/** The native binary of the npm package. Its wrapper command, which npm puts on PATH, would add a second process. */
const fromPackage = Effect.try(() => {
  const resolve = createRequire(createRequire(import.meta.url).resolve("@foundry-rs/anvil/package.json")).resolve
  const name = `@foundry-rs/anvil-${process.platform}-${ARCHITECTURES[process.arch] ?? process.arch}`
  return join(dirname(resolve(`${name}/package.json`)), "bin", FILE)
})

const NOT_FOUND =
  "anvil is not on PATH; install Foundry, run npm install --save-dev @foundry-rs/anvil (pnpm also needs --allow-build=@foundry-rs/anvil), or use devnet --simulated"

const program = Effect.catchTag(fromPackage, "UnknownError", ({ cause }) => {
  const folders = process.env["PATH"]?.split(delimiter) ?? []
  const file = folders.map((folder) => join(folder, FILE)).find(existsSync)
  return file === undefined ? Effect.fail(new DevnetError({ reason: NOT_FOUND, cause })) : Effect.succeed(file)
})

/** Kills the whole process group, because an anvil from PATH may be a script that started the real one. */
const kill = (child: ChildProcess): void => {
  if (child.pid === undefined) return
  try {
    process.kill(isWindows ? child.pid : -child.pid, "SIGKILL")
  } catch {
    // It has already exited.
  }
}

/** Kills the node when this process dies for any reason, by waiting for a pipe to close. */
const guard = (pid: number): ChildProcess | null => {
  if (isWindows) return null
  const watcher = spawn("/bin/sh", ["-c", 'read -r _; kill -9 "-$0"', String(pid)], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  })
  watcher.on("error", () => {})
  watcher.unref()
  return watcher
}

interface Running {
  readonly child: ChildProcess
  readonly watcher: ChildProcess | null
  readonly anvil: Anvil
}

const launch = (file: string, { port, args }: AnvilOptions) =>
  Effect.callback<Running, DevnetError>((resume) => {
    const child = spawn(file, ["--host", "127.0.0.1", "--port", String(port), ...args], {
      // A version manager's anvil is a script that needs these.
      env: { PATH: process.env["PATH"], HOME: process.env["HOME"] },
      stdio: ["ignore", "pipe", "pipe"],
      detached: !isWindows,
    })
    let output = ""
    const fail = (reason: string) => {
      clearTimeout(timer)
      kill(child)
      resume(Effect.fail(new DevnetError({ reason: `${reason}: ${output.slice(-KEPT_OUTPUT).trim()}` })))
    }
    const timer = setTimeout(() => fail(`anvil did not listen within ${START_MS} ms`), START_MS)
    const onExit = (code: number | null, signal: string | null) => fail(`anvil ended (${code ?? signal})`)
    child.once("error", (error) => fail(`anvil could not be started (${error.message})`))
    child.once("exit", onExit)
    child.stderr.on("data", (chunk: Buffer) => {
      output = (output + chunk.toString()).slice(-KEPT_OUTPUT)
    })
    const onOutput = (chunk: Buffer) => {
      output += chunk.toString()
      const taken = LISTENING.exec(output)?.[1]
      if (taken === undefined || child.pid === undefined) return
      clearTimeout(timer)
      child.off("exit", onExit)
      // Discard further output, so that anvil never blocks on a full pipe.
      child.stdout.off("data", onOutput).resume()
      const anvil = { url: `http://127.0.0.1:${taken}`, wsUrl: `ws://127.0.0.1:${taken}`, pid: child.pid }
      resume(Effect.succeed({ child, watcher: guard(child.pid), anvil }))
    }
    child.stdout.on("data", onOutput)
    return Effect.sync(() => {
      clearTimeout(timer)
      kill(child)
    })
  })

const stop = ({ child, watcher }: Running) =>
  Effect.callback<void>((resume) => {
    // Stop the watcher first, so that it cannot kill another process that reuses the pid.
    watcher?.kill("SIGKILL")
    if (child.exitCode !== null || child.signalCode !== null) return resume(Effect.void)
    child.once("exit", () => resume(Effect.void))
    kill(child)
  })

/** Runs anvil on 127.0.0.1 until the scope ends. It also ends when this process is killed. */
export const startAnvil = (options: AnvilOptions): Effect.Effect<Anvil, DevnetError, Scope.Scope> =>
  program.pipe(
    Effect.flatMap((file) => Effect.acquireRelease(launch(file, options), stop, { interruptible: true })),
    Effect.map(({ anvil }) => anvil),
  )
