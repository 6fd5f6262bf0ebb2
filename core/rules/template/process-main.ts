// The entry of the process that compiles and renders templates. It answers one job at a time.
import { once } from "node:events"
import { Worker } from "node:worker_threads"
import { errorText } from "../../base/error-text.ts"
import { messageUseOf, problemsOf, sampleMatch, warningsOf } from "./check.ts"
import { checkSyntax } from "./engine.ts"
import { limitOf, Refusal } from "./exact.ts"
import { allowanceFor, EXCEEDS, type Failure, MAX_BODY_BYTES } from "./limits.ts"
import { makeLocator } from "./locate.ts"
import { Renderer } from "./renderer.ts"
import { rewrite } from "./rewrite.ts"
import { renderSentence } from "./sentence.ts"

/**
 * The source of a thread that names an exceeded limit and ends the whole process, since the engine cannot be
 * interrupted.
 */
const WATCHDOG = `
  const { parentPort } = require("node:worker_threads")
  let timer
  parentPort.on("message", (limit) => {
    clearInterval(timer)
    if (limit === null) return
    timer = setInterval(() => {
      const { user, system } = process.cpuUsage()
      const isLarge = process.memoryUsage.rss() > limit.bytes
      if (!isLarge && (user + system) / 1000 < limit.cpuMs) return
      try {
        require("node:fs").writeSync(1, isLarge ? "memory" : "time")
      } finally {
        process.kill(process.pid, "SIGKILL")
      }
    }, 5)
  })`

const MAX_COMPILED = 256

/** The size at which the process is replaced, because the engine never gives memory back. */
const MAX_IDLE_BYTES = 256 * 1024 * 1024

const compile = (source: string) => {
  checkSyntax(source)
  const rewritten = rewrite(source)
  return { rewritten, renderer: new Renderer(rewritten.code), locator: makeLocator(rewritten) }
}

const compiled = new Map<string, ReturnType<typeof compile>>()

const compiledOf = (source: string) => compiled.get(source) ?? compiled.set(source, compile(source)).get(source)!

/** Whether an error is a trap or a stack overflow, after which the engine's memory may be corrupt. */
const isCrash = (error: unknown): boolean =>
  error instanceof Error && (/^(?:Runtime|Range)Error$/.test(error.name) || isCrash(error.cause))

let hasCrashed = false

/** Adds the failed expression to the error of a rendering. */
const located = <A>(source: string, variables: string, use: (template: ReturnType<typeof compile>) => A): A => {
  const template = compiledOf(source)
  try {
    return use(template)
  } catch (error) {
    hasCrashed ||= isCrash(error)
    throw hasCrashed || limitOf(error) !== undefined ? error : template.locator(error, variables)
  }
}

const render = (source: string, variables: string) =>
  located(source, variables, ({ renderer }) => renderer.render(variables))

const sentence = (source: string, variables: string) =>
  located(source, variables, ({ renderer, rewritten }) => renderSentence(renderer.plain, rewritten, variables))

const JOBS = {
  check: (source: string, secretNames: ReadonlyArray<string> | null) => {
    const { renderer, rewritten } = compiledOf(source)
    return { problems: problemsOf(renderer.plain, rewritten, secretNames), messageUse: messageUseOf(rewritten) }
  },
  trySamples: (source: string, secretNames: ReadonlyArray<string>) => {
    const secrets = Object.fromEntries(secretNames.map((name) => [name, "1"]))
    const renderSample = (variables: object) => render(source, JSON.stringify({ secrets, ...variables }))
    return warningsOf(source, compiledOf(source).rewritten, renderSample)
  },
  render: (source: string, variables: string) => {
    const { text } = render(source, variables)
    if (Buffer.byteLength(text) > MAX_BODY_BYTES) throw new Refusal(EXCEEDS.body, { limit: "body" })
    return text
  },
  trySentence: (source: string) => {
    const match = sampleMatch(source)
    return sentence(source, JSON.stringify({ type: "match", ...match, matches: [match] }))
  },
  sentence,
}

export type Jobs = typeof JOBS

export type Answer = ({ readonly value: unknown } | Failure) & {
  /** Whether the process should get no more jobs. */
  readonly isSpent: boolean
  /** The processor time of the job. */
  readonly cpuMs: number
}

const watchdog = new Worker(WATCHDOG, { eval: true })

const cpuMsUsed = (): number => {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1_000
}

const answerTo = ([job, source, input]: readonly [keyof Jobs, string, never]): Answer => {
  const allowed = allowanceFor(source.length + ((input as string | null)?.length ?? 0))
  const start = cpuMsUsed()
  watchdog.postMessage({ cpuMs: start + allowed.cpuMs, bytes: process.memoryUsage.rss() + allowed.bytes }, [])
  let result
  try {
    result = { value: JOBS[job](source, input) }
  } catch (error) {
    hasCrashed ||= isCrash(error)
    result = { reason: errorText(error), limit: limitOf(error) }
  }
  watchdog.postMessage(null, [])
  const isSpent = hasCrashed || compiled.size > MAX_COMPILED || process.memoryUsage.rss() > MAX_IDLE_BYTES
  return { ...result, isSpent, cpuMs: cpuMsUsed() - start }
}

// A signal to the whole process group starts the server's drain, which still renders.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => {})
await once(watchdog, "online")
watchdog.unref()
// The server may be gone by the time of the answer. The closed channel then ends this process.
process.on("message", (request: Parameters<typeof answerTo>[0]) => process.send!(answerTo(request), () => {}))
