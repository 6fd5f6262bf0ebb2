import { fork } from "node:child_process"
import type { Socket } from "node:net"
import { extname } from "node:path"
import { Data, Effect, Fiber, Result, type Scope, Semaphore } from "effect"
import { BASE_CPU_MS, EXCEEDS, type Failure } from "./limits.ts"
import type { Answer, Jobs } from "./process-main.ts"

const ENTRY = new URL(`process-main${extname(import.meta.filename)}`, import.meta.url)

/**
 * The most processes for all templates together. A template uses one at a time, so a slow one does not hold up others.
 */
const MAX_PROCESSES = 4
const IDLE_MS = 60_000
const MAX_STDERR_LENGTH = 8_192

const permits = Semaphore.makeUnsafe(MAX_PROCESSES)
const idle: Array<TemplateProcess> = []
let keepers = 0

/** The process ended or did not start, for a reason other than a limit. */
export class ProcessFailed extends Data.TaggedError("ProcessFailed")<{ readonly reason: string }> {}

/** The uncaught error that Node has printed, as the end of a sentence. Jobs catch theirs, so it holds none of their data. */
const causeIn = (stderr: string): string => {
  const error = /^\w*Error\b.*/m.exec(stderr)?.[0]
  if (error === undefined) return ""
  const isFileMissing = /MODULE_NOT_FOUND|ENOENT/.test(stderr)
  return `: ${error}${isFileMissing ? "; deploy blockwatcher and its dependencies with all their files" : ""}`
}

/** A process that runs templates. A thread would not do: it shares our memory, and can abort us when it runs out. */
class TemplateProcess {
  readonly #child = fork(ENTRY, {
    execArgv: [],
    // The options of the program, such as a preloaded agent or a smaller heap, are not meant for this process.
    // Under `node --watch`, it would also report its imports on the channel of its answers.
    env: { ...process.env, NODE_OPTIONS: "", WATCH_REPORT_DEPENDENCIES: undefined },
    serialization: "advanced",
    stdio: ["ignore", "pipe", "pipe", "ipc"],
  })
  #onAnswer: ((answer: Answer | ProcessFailed) => void) | null = null
  #timer: NodeJS.Timeout | undefined

  constructor() {
    let exceeded = ""
    this.#child.stdout?.on("data", (text) => (exceeded += text))
    let stderr = ""
    this.#child.stderr?.on("data", (text) => (stderr = (stderr + text).slice(-MAX_STDERR_LENGTH)))
    this.#child.on("message", (answer: Answer) => this.#finish(answer))
    this.#child.on("error", ({ message }) => this.#fail(message))
    this.#child.on("close", (code, signal) => {
      // V8 aborts if the heap is full before the watchdog notices.
      const limit =
        exceeded === "time" || exceeded === "memory" ? exceeded : signal === "SIGABRT" ? "memory" : undefined
      if (limit === undefined) this.#fail(`it ended with ${signal ?? `the code ${code}${causeIn(stderr)}`}`)
      else this.#finish({ reason: EXCEEDS[limit], limit, isSpent: true, cpuMs: BASE_CPU_MS })
    })
  }

  ask(request: ReadonlyArray<unknown>, onAnswer: (answer: Answer | ProcessFailed) => void): void {
    clearTimeout(this.#timer)
    this.#onAnswer = onAnswer
    this.#holdProgram("ref")
    // Sending fails if the process has died, and its end then tells why.
    if (this.#child.connected) this.#child.send(request, () => {})
  }

  #holdProgram(method: "ref" | "unref"): void {
    const pipes = [this.#child.stdout, this.#child.stderr] as ReadonlyArray<Socket | null>
    for (const handle of [this.#child, this.#child.channel, ...pipes]) handle?.[method]()
  }

  #fail(reason: string): void {
    this.#finish(new ProcessFailed({ reason: `the process that runs templates failed: ${reason}` }))
  }

  #finish(answer: Answer | ProcessFailed): void {
    const onAnswer = this.#onAnswer
    this.#onAnswer = null
    if (answer instanceof ProcessFailed || answer.isSpent) this.#end()
    else {
      this.#holdProgram("unref")
      idle.push(this)
      // The last one may stay, so that a rare delivery does not wait for a start.
      const expire = () => (keepers > 0 && idle.length === 1 ? this.#timer?.refresh() : this.#end())
      this.#timer = setTimeout(expire, IDLE_MS).unref()
    }
    onAnswer?.(answer)
  }

  #end(): void {
    clearTimeout(this.#timer)
    if (idle.includes(this)) idle.splice(idle.indexOf(this), 1)
    this.#child.kill("SIGKILL")
  }
}

/**
 * Runs a job in a template process. An interrupted job still runs to its end, which its limits bound, and keeps its
 * permit until then.
 */
const ask = (own: Semaphore.Semaphore, request: ReadonlyArray<unknown>): Effect.Effect<Answer, ProcessFailed> => {
  const job = Effect.callback<Answer, ProcessFailed>((resume) => {
    const worker = idle.pop() ?? new TemplateProcess()
    worker.ask(request, (answer) =>
      resume(answer instanceof ProcessFailed ? Effect.fail(answer) : Effect.succeed(answer)),
    )
  })
  return Effect.acquireUseRelease(
    Effect.forkDetach(own.withPermit(permits.withPermit(Effect.uninterruptible(job))), { startImmediately: true }),
    Fiber.join,
    (fiber) => Effect.sync(() => fiber.interruptUnsafe()),
  )
}

/** Keeps one idle process until the scope closes. */
export const keepProcess: Effect.Effect<void, never, Scope.Scope> = Effect.acquireRelease(
  Effect.sync(() => void keepers++),
  () => Effect.sync(() => keepers--),
)

interface Done<A> extends Pick<Answer, "cpuMs" | "isSpent"> {
  /** The job's value, or why the template failed. */
  readonly result: Result.Result<A, Failure>
}

/** Runs the jobs of one template. */
export const makeJobRunner = (source: string) => {
  const own = Semaphore.makeUnsafe(1)
  return <Job extends keyof Jobs>(
    job: Job,
    input: Parameters<Jobs[Job]>[1],
  ): Effect.Effect<Done<ReturnType<Jobs[Job]>>, ProcessFailed> =>
    Effect.map(ask(own, [job, source, input]), (answer) => ({
      result: "reason" in answer ? Result.fail(answer) : Result.succeed(answer.value as ReturnType<Jobs[Job]>),
      cpuMs: answer.cpuMs,
      isSpent: answer.isSpent,
    }))
}
