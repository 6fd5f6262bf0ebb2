import { type ChildProcess, spawn } from "node:child_process"
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Deferred, Effect, type Scope } from "effect"
import { COMPILE_CACHE, fromBundle } from "./bundle/bundled.ts"
import { waitUntil } from "./wait.ts"

/** A process with a group of its own. It and its group are killed when the scope ends, or when the tests' process does. */
export interface Process {
  readonly pid: number
  /** What it wrote so far. */
  readonly output: { readonly stdout: string; readonly stderr: string }
  /** Waits for its end: an exit code, or the signal that ended it. */
  readonly ended: Effect.Effect<number | NodeJS.Signals>
  readonly hasEnded: () => boolean
  /** Asks it to end (SIGTERM), and waits until it has. */
  readonly stop: Effect.Effect<number | NodeJS.Signals>
  /** Ends it at once (SIGKILL), and waits until it is gone. */
  readonly kill: Effect.Effect<void>
  /** Sends it a signal, if it is there. */
  readonly signal: (signal: NodeJS.Signals) => Effect.Effect<void>
  /** Writes to its standard input, if it was started with `hasInput`. */
  readonly type: (text: string) => Effect.Effect<void>
  /** Freezes it (SIGSTOP). */
  readonly freeze: Effect.Effect<void>
  /** Resumes it (SIGCONT). */
  readonly thaw: Effect.Effect<void>
  /** Its current memory use. */
  readonly residentBytes: Effect.Effect<number>
  /** Waits for a condition. Dies with the process's output if it exits first. */
  readonly waitUntil: (what: string, condition: () => boolean) => Effect.Effect<void>
}

/** A `blockwatcher serve`. */
export interface Server extends Process {
  /** Waits until it is up and returns its GraphQL URL. Dies with its output if it exits first. */
  readonly url: Effect.Effect<string>
}

export const BIN = join(import.meta.dirname, "../../bin/blockwatcher.js")

/** What the server prints once it is up. */
const UP = /open (http\S+)/

/** Kills the group of `pid` when this process exits for any reason, which closes the pipe. */
const guard = (pid: number): ChildProcess => {
  const watcher = spawn("/bin/sh", ["-c", 'read -r _; kill -9 "-$0"', `${pid}`], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  })
  watcher.unref()
  return watcher
}

/** Variables of a process. One that is undefined is not set. */
export type Variables = Readonly<Record<string, string | undefined>>

/**
 * The variables of a user who has set no option, so that a server makes its own token. It keeps that in `home`, instead of
 * the real home folder.
 */
export const newUser = (home: string): Variables => ({ HOME: home, BLOCKWATCHER_OPEN: undefined })

interface LaunchOptions {
  readonly cwd: string
  readonly env: Variables
  readonly hasInput?: boolean
}

/** Starts a program. Does not wait for it. A server without a token is open, unless it runs as a `newUser`. */
export const launchProgram = (
  [command, ...args]: ReadonlyArray<string>,
  options: LaunchOptions,
): Effect.Effect<Process, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.gen(function* () {
      const child = spawn(command!, args, {
        cwd: options.cwd,
        env: { PATH: process.env["PATH"] ?? "", BLOCKWATCHER_OPEN: "true", ...options.env },
        stdio: [options.hasInput ? "pipe" : "ignore", "pipe", "pipe"],
        detached: true,
      })
      if (child.pid === undefined) return yield* Effect.die(new Error("the process could not be started"))
      const { pid } = child
      const watcher = guard(pid)
      const output = { stdout: "", stderr: "" }
      child.stdout!.on("data", (chunk: Buffer) => (output.stdout += chunk.toString()))
      child.stderr!.on("data", (chunk: Buffer) => (output.stderr += chunk.toString()))
      const end = Deferred.makeUnsafe<number | NodeJS.Signals>()
      const hasEnded = () => child.exitCode !== null || child.signalCode !== null
      // Stop watching the pid, because it may be reused.
      child.once("exit", () => watcher.kill("SIGKILL"))
      child.once("close", (code, signal) => Deferred.doneUnsafe(end, Effect.succeed(code ?? signal ?? 0)))
      const send = (signal: NodeJS.Signals) =>
        Effect.sync(() => {
          if (hasEnded()) return
          try {
            process.kill(-pid, signal)
          } catch (cause) {
            // It has exited, but the event has not arrived yet.
            if ((cause as NodeJS.ErrnoException).code !== "ESRCH") throw cause
          }
        })
      const ended = Deferred.await(end)
      return {
        pid,
        output,
        ended,
        hasEnded,
        stop: Effect.andThen(send("SIGTERM"), ended),
        kill: Effect.asVoid(Effect.andThen(send("SIGKILL"), ended)),
        signal: send,
        type: (text) => Effect.sync(() => void child.stdin?.write(text)),
        freeze: send("SIGSTOP"),
        thaw: send("SIGCONT"),
        residentBytes: Effect.promise(() => readFile(`/proc/${pid}/status`, "utf8")).pipe(
          Effect.map((status) => Number(/^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1]) * 1024),
        ),
        waitUntil: (what, condition) =>
          waitUntil(what, () => {
            if (condition()) return true
            if (hasEnded()) throw new Error(`it ended before ${what}:\n${output.stdout}\n${output.stderr}`)
            return false
          }),
      } satisfies Process
    }),
    ({ kill }) => kill,
  )

/** Starts a Node program with bundled dependencies. Does not wait for it. */
export const launchNode = (
  args: ReadonlyArray<string>,
  options: LaunchOptions & {
    /** A command that prepares something and then executes its further arguments. */
    readonly wrapper?: ReadonlyArray<string> | undefined
  },
): Effect.Effect<Process, never, Scope.Scope> =>
  Effect.suspend(() =>
    launchProgram([...(options.wrapper ?? []), process.execPath, ...fromBundle(), ...args], {
      ...options,
      env: { NODE_COMPILE_CACHE: COMPILE_CACHE, ...options.env },
    }),
  )

/**
 * Starts `blockwatcher serve` on a free port with these BLOCKWATCHER_ variables (named without the prefix); waits for
 * nothing.
 *
 * @param options.program a file that runs a server in place of `blockwatcher serve`
 */
export const launchServe = (
  variables: Readonly<Record<string, string>>,
  options: {
    readonly cwd?: string
    readonly env?: Variables
    readonly program?: string
    readonly wrapper?: ReadonlyArray<string>
  } = {},
): Effect.Effect<Server, never, Scope.Scope> =>
  launchNode(options.program === undefined ? [BIN, "serve"] : [options.program], {
    cwd: options.cwd ?? tmpdir(),
    wrapper: options.wrapper,
    env: {
      BLOCKWATCHER_PORT: "0",
      ...Object.fromEntries(Object.entries(variables).map(([name, value]) => [`BLOCKWATCHER_${name}`, value])),
      ...options.env,
    },
  }).pipe(
    Effect.map((launched) => ({
      ...launched,
      url: launched
        .waitUntil("the server is up", () => UP.test(launched.output.stdout))
        .pipe(Effect.map(() => UP.exec(launched.output.stdout)![1]!)),
    })),
  )

/** Starts `blockwatcher serve` and waits until it is up. */
export const startServe = Effect.fnUntraced(function* (...args: Parameters<typeof launchServe>) {
  const server = yield* launchServe(...args)
  return { ...server, url: yield* server.url }
})

/** A started server, whose GraphQL is at `url`. */
export type StartedServer = Effect.Success<ReturnType<typeof startServe>>

/** A folder that is removed with the scope. */
export const temporaryFolder: Effect.Effect<string, never, Scope.Scope> = Effect.acquireRelease(
  Effect.promise(() => mkdtemp(join(tmpdir(), "blockwatcher-system-"))),
  (path) => Effect.promise(() => rm(path, { recursive: true, force: true })),
)

/** Writes files and creates their folders. Values other than strings are written as JSON. */
export const writeFiles = (folder: string, files: Readonly<Record<string, unknown>>): Effect.Effect<void> =>
  Effect.promise(async () => {
    for (const [path, content] of Object.entries(files)) {
      await mkdir(join(folder, path, ".."), { recursive: true })
      await writeFile(join(folder, path), typeof content === "string" ? content : JSON.stringify(content))
    }
  })
