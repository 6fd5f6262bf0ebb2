import { type ChildProcess, execFileSync, fork } from "node:child_process"
import { once } from "node:events"
import { symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { ChainStats, ServeTask } from "./chain.ts"
import type { Pace, Reading } from "./console-server.ts"
import type { ChainSize } from "./generated-chain.ts"
import type { Received } from "./receiver.ts"

export interface ServedChain extends ChainSize {
  readonly url: string
  readonly stats: () => Promise<ChainStats>
  /** Resets the request counts. */
  readonly reset: () => Promise<void>
  /** Waits until the logs of block 1 have been requested since the last reset. */
  readonly historyAsked: (signal: AbortSignal) => Promise<void>
  readonly stop: () => void
}

const started = (file: string, task: unknown, { execArgv = process.execArgv, env }: Launch = {}): ChildProcess =>
  fork(new URL(file, import.meta.url), [JSON.stringify(task)], {
    execArgv,
    env: { ...process.env, ...env },
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  })

/** The first message of a child; fails if it ends without one. */
const message = async <A>(child: ChildProcess, name: string): Promise<A> => {
  const answered = new AbortController()
  const ended = once(child, "exit", { signal: answered.signal }).then(([code, signal]) => {
    throw new Error(`${name} ended without a result (${signal ?? `code ${code}`})`)
  })
  const [result] = await Promise.race([once(child, "message"), ended])
  answered.abort()
  return result as A
}

/** Runs the node in `file` in a process of its own. */
export const serveNode = async (file: string, task: unknown) => {
  const child = started(file, task)
  const { url } = await message<{ readonly url: string }>(child, file)
  return { url, stop: () => child.disconnect() }
}

/** Serves a chain from a process of its own. */
export const serveChain = async (size: ServeTask): Promise<ServedChain> => {
  const { url, stop } = await serveNode("chain.ts", size)
  return {
    ...size,
    url,
    stats: async () => (await (await fetch(url)).json()) as ChainStats,
    reset: async () => {
      await (await fetch(url, { method: "DELETE" })).text()
    },
    historyAsked: async (signal) => {
      await (await fetch(`${url}/history`, { signal })).text()
    },
    stop,
  }
}

/** Receives webhooks in a process of its own. */
export const serveReceiver = async () => {
  const child = started("receiver.ts", {})
  const { url } = await message<{ readonly url: string }>(child, "the receiver")
  return {
    url,
    received: async () => (await (await fetch(url)).json()) as ReadonlyArray<Received>,
    stop: () => child.disconnect(),
  }
}

/** Serves the console of a large, busy runtime from a process of its own. */
export const serveConsole = async () => {
  const child = started("console-server.ts", {}, { execArgv: [...process.execArgv, "--max-semi-space-size=32"] })
  const { url } = await message<{ readonly url: string }>(child, "the console's server")
  return {
    url,
    /** Sets the pace, and returns the totals so far. */
    run: (pace: Pace): Promise<Reading> => {
      child.send(pace)
      return message(child, "the console's server")
    },
    stop: () => child.disconnect(),
  }
}

/** Compiles the `pipeline` contender like the published package, and returns its file. */
export const compilePipeline = (folder: string): string => {
  const modules = join(import.meta.dirname, "../node_modules")
  const project = join(import.meta.dirname, "tsconfig.build.json")
  execFileSync(process.execPath, [join(modules, "typescript/bin/tsc"), "-p", project, "--outDir", folder])
  symlinkSync(modules, join(folder, "node_modules"))
  writeFileSync(join(folder, "package.json"), JSON.stringify({ type: "module" }))
  return join(folder, "bench/contenders/pipeline.js")
}

/** Keeps the sources without their types, which shortens the start of later runs. */
export const COMPILE_CACHE = {
  NODE_COMPILE_CACHE: join(import.meta.dirname, "../node_modules/.cache/blockwatcher-bench"),
}

/** Another file than the contender's source, or other options or variables for Node. */
export interface Launch {
  readonly file?: string
  readonly execArgv?: Array<string>
  readonly env?: Readonly<Record<string, string>>
}

/** Runs a contender in a process of its own and waits until it has ended. */
export const runContender = async <A>(name: string, task: object, launch: Launch = {}): Promise<A> => {
  const child = started(launch.file ?? `contenders/${name}.ts`, task, launch)
  const exited = once(child, "exit")
  const result = await message<A>(child, name)
  await exited
  return result
}
