import { type ChildProcess, spawn } from "node:child_process"
import { Effect } from "effect"

export interface Run {
  readonly file: string
  readonly args: ReadonlyArray<string>
  readonly directory: string
  readonly env: Readonly<Record<string, string>>
  /** Written to stdin, which is then closed. */
  readonly input: string
  readonly timeoutMs: number
}

/** How a run ended; `stderr` is the end of what it wrote there. */
export type RunEnd =
  | { readonly kind: "exited"; readonly code: number; readonly stderr: string }
  | { readonly kind: "signalled"; readonly signal: string; readonly stderr: string }
  | { readonly kind: "timed-out"; readonly stderr: string }
  | { readonly kind: "not-started"; readonly code: string }

const KEPT_STDERR_BYTES = 4_096

/** How long to wait for the rest of stderr if a process that left the group keeps it open. */
const STDERR_WAIT_MS = 250

const notStarted = (error: NodeJS.ErrnoException): RunEnd => ({ kind: "not-started", code: error.code ?? error.name })

/**
 * Starts the process, or says why it did not start. `spawn` throws some errors, as for arguments that are too long, and
 * emits others as events.
 */
const start = (options: Run) => {
  try {
    return spawn(options.file, options.args, {
      cwd: options.directory,
      env: options.env,
      detached: true,
      stdio: ["pipe", "ignore", "pipe"],
    })
  } catch (error) {
    return notStarted(error instanceof Error ? error : new Error(String(error)))
  }
}

const killGroup = (child: ChildProcess) => {
  if (child.pid === undefined) return
  try {
    process.kill(-child.pid, "SIGKILL")
  } catch {
    // The group is already empty.
  }
}

const keepTail = (child: ChildProcess): (() => string) => {
  let tail = Buffer.alloc(0)
  child.stderr?.on("data", (chunk: Buffer) => {
    tail = Buffer.concat([tail, chunk]).subarray(-KEPT_STDERR_BYTES)
  })
  return () => tail.toString()
}

/**
 * Runs a program in its own process group and waits for it to exit. The group is killed on timeout, on interruption and
 * when the program exits. Stdout is discarded.
 */
export const run = (options: Run): Effect.Effect<RunEnd> =>
  Effect.callback((resume) => {
    const child = start(options)
    if ("kind" in child) return resume(Effect.succeed(child))
    const stderr = keepTail(child)
    const finish = (end: RunEnd) => {
      clearTimeout(timer)
      child.stderr?.destroy()
      resume(Effect.succeed(end))
    }
    const timer = setTimeout(() => {
      killGroup(child)
      finish({ kind: "timed-out", stderr: stderr() })
    }, options.timeoutMs)
    child.on("error", (error: NodeJS.ErrnoException) => {
      if (child.pid === undefined) finish(notStarted(error))
    })
    child.on("exit", (code, signal) => {
      killGroup(child)
      clearTimeout(timer)
      const end = () =>
        finish(
          code === null
            ? { kind: "signalled", signal: signal ?? "unknown", stderr: stderr() }
            : { kind: "exited", code, stderr: stderr() },
        )
      const stderrWait = setTimeout(end, STDERR_WAIT_MS)
      child.once("close", () => {
        clearTimeout(stderrWait)
        end()
      })
    })
    // A program may exit, or close its input, without having read it.
    child.stdin?.on("error", () => {})
    child.stdin?.end(options.input)
    return Effect.sync(() => {
      clearTimeout(timer)
      killGroup(child)
      child.stderr?.destroy()
    })
  })
