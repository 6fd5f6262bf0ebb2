import { fork } from "node:child_process"
import type { Socket } from "node:net"
import { extname } from "node:path"
import { Effect, Fiber, Result, Semaphore } from "effect"
import { Transient } from "../../../core/plugin/index.ts"
import { EXCEEDS, type Failure, NAME } from "./limits.ts"
import type { Answer, Jobs } from "./process-main.ts"

const ENTRY = new URL(`process-main${extname(import.meta.filename)}`, import.meta.url)

/** For all sinks together. A sink uses one at a time, so that a slow template does not hold up the others. */
const MAX_PROCESSES = 4
const IDLE_MS = 60_000

const turns = Semaphore.makeUnsafe(MAX_PROCESSES)
const idle: Array<TemplateProcess> = []
let templates = 0

/** A process that runs templates. A thread would not do: it shares our memory, and can abort us when it runs out. */
class TemplateProcess {
  readonly #child = fork(ENTRY, {
    execArgv: [],
    // The options of the program, such as a preloaded agent or a smaller heap, are not meant for this process.
    env: { ...process.env, NODE_OPTIONS: "" },
    serialization: "advanced",
    stdio: ["ignore", "pipe", "ignore", "ipc"],
  })
  #onAnswer: ((answer: Answer | Transient) => void) | null = null
  #timer: NodeJS.Timeout | undefined

  constructor() {
    let exceeded = ""
    this.#child.stdout?.on("data", (text) => (exceeded += text))
    this.#child.on("message", (answer: Answer) => this.#finish(answer))
    this.#child.on("error", ({ message }) => this.#fail(message))
    this.#child.on("close", (code, signal) => {
      // V8 aborts if the heap is full before the watchdog notices.
      const limit =
        exceeded === "time" || exceeded === "memory" ? exceeded : signal === "SIGABRT" ? "memory" : undefined
      if (limit === undefined) this.#fail(`it ended with ${signal ?? `the code ${code}`}`)
      else this.#finish({ reason: EXCEEDS[limit], limit, isSpent: true })
    })
  }

  ask(request: ReadonlyArray<unknown>, onAnswer: (answer: Answer | Transient) => void): void {
    clearTimeout(this.#timer)
    this.#onAnswer = onAnswer
    this.#holdProgram("ref")
    if (this.#child.connected) this.#child.send(request)
  }

  #holdProgram(method: "ref" | "unref"): void {
    for (const handle of [this.#child, this.#child.channel, this.#child.stdout as Socket | null]) handle?.[method]()
  }

  #fail(reason: string): void {
    this.#finish(new Transient({ reason: `${NAME}: the process that runs templates failed: ${reason}` }))
  }

  #finish(answer: Answer | Transient): void {
    const onAnswer = this.#onAnswer
    this.#onAnswer = null
    if (answer instanceof Transient || answer.isSpent) this.#end()
    else {
      this.#holdProgram("unref")
      idle.push(this)
      // The last one stays while a template exists, so that a rare alert does not wait for a start.
      const expire = () => (templates > 0 && idle.length === 1 ? this.#timer?.refresh() : this.#end())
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

/** An interrupted job runs to its end, which its limits bound, and keeps its turn until then. */
const ask = (own: Semaphore.Semaphore, request: ReadonlyArray<unknown>): Effect.Effect<Answer, Transient> => {
  const job = Effect.callback<Answer, Transient>((resume) => {
    const worker = idle.pop() ?? new TemplateProcess()
    worker.ask(request, (answer) => resume(answer instanceof Transient ? Effect.fail(answer) : Effect.succeed(answer)))
  })
  return Effect.acquireUseRelease(
    Effect.forkDetach(own.withPermit(turns.withPermit(Effect.uninterruptible(job))), { startImmediately: true }),
    Fiber.join,
    (fiber) => Effect.sync(() => fiber.interruptUnsafe()),
  )
}

/** Runs the jobs of one template. A job's result is its value, or why the template failed. */
export const makeJobRunner = Effect.fnUntraced(function* (source: string) {
  yield* Effect.acquireRelease(
    Effect.sync(() => templates++),
    () => Effect.sync(() => templates--),
  )
  const own = yield* Semaphore.make(1)
  return <Job extends keyof Jobs>(
    job: Job,
    input: Parameters<Jobs[Job]>[1],
  ): Effect.Effect<Result.Result<ReturnType<Jobs[Job]>, Failure>, Transient> =>
    Effect.map(ask(own, [job, source, input]), (answer) =>
      "reason" in answer ? Result.fail(answer) : Result.succeed(answer.value as ReturnType<Jobs[Job]>),
    )
})
