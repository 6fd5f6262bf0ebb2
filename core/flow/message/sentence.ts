import { Clock, Effect, Fiber, Option, Result, Semaphore } from "effect"
import { errorText } from "../../base/error-text.ts"
import { oneLine } from "../../base/defang.ts"
import { BASE_CPU_MS, isCheap, withAdvice } from "../../rules/template/limits.ts"

const runnerOf = (source: string) =>
  Effect.promise(async () => (await import("../../rules/template/process.ts")).makeJobRunner(source))

/** Why a template cannot be a monitor's `message`. */
export const sentenceProblems = Effect.fnUntraced(
  function* (source: string) {
    const run = yield* runnerOf(source)
    const { result: checked } = yield* run("check", null)
    if (Result.isFailure(checked)) return [withAdvice(checked.failure)]
    if (checked.success.problems.length > 0) return checked.success.problems
    // The example has made-up fields, so only a costly failure counts.
    const { result: tried } = yield* run("trySentence", undefined)
    const isCostly = Result.isFailure(tried) && tried.failure.limit !== undefined && !isCheap(tried.failure.limit)
    return isCostly ? [`it cannot render an example match: ${withAdvice(tried.failure)}`] : []
  },
  Effect.retry({ times: 2 }),
  Effect.catch(({ reason }) => Effect.succeed([`it could not be checked, because ${reason}; try again`])),
)

/** How long a message waits for a rendering, which may itself wait for a process. Below the timeouts of sinks. */
const WAIT_MS = 4_000
/**
 * The processor time that an ordinary rendering stays below. Any time beyond it is added up as the template's excess.
 * A template whose excess passes `BASE_CPU_MS` is left out for `REST_MS`.
 */
const ORDINARY_CPU_MS = 5
/**
 * How long a template is left out after it was too slow or crashed. Its excess is also reset this often, and the fault
 * `message_late` lasts this long after the last late message.
 */
const REST_MS = 5 * 60_000
/** The most characters of the variables whose sentences are kept. */
const KEPT_LENGTH = 65_536

const WHILE_RESTING = `for ${REST_MS / 60_000} min`

/**
 * Words why a monitor's template gives way to the default sentence. The reason is cut to one line, because it may quote
 * an event.
 */
const problemText = (reason: string, when: string): string =>
  `message: ${oneLine(reason, 500)}; the default sentence is used ${when}`

/** Runs one monitor's `message`. Whatever the template does, it delays that monitor's messages by seconds at most. */
export class SentenceTemplate {
  /** Why the template last failed. */
  problem: string | null = null
  /** When the machine last failed to run it in time. A slow template is told by its processor time instead. */
  delay: { readonly text: string; readonly until: number } | null = null
  readonly #monitor: string
  readonly #source: string
  readonly #mutex = Semaphore.makeUnsafe(1)
  /** Recent sentences by their variables, because every sink and subscriber asks for the same ones. */
  readonly #kept = new Map<string, string | null>()
  #keptLength = 0
  #last: { readonly job: Fiber.Fiber<string | null>; readonly deadline: number } | null = null
  #excess = { cpuMs: 0, until: 0 }
  #restsUntil = 0

  constructor(monitor: string, source: string) {
    this.#monitor = monitor
    this.#source = source
  }

  /** Renders the template with its variables, given as JSON. Null means that the default sentence must do. */
  render(variables: string): Effect.Effect<string | null> {
    return this.#mutex.withPermit(
      Effect.gen({ self: this }, function* () {
        if (Option.isNone(yield* this.#awaitLast())) return null
        const kept = this.#kept.get(variables)
        if (kept !== undefined) return kept
        const now = yield* Clock.currentTimeMillis
        if (now < this.#restsUntil) return null
        // Detached, so that its cost counts even if the attempt that asked times out. The retry then does not wait again.
        this.#last = { job: yield* Effect.forkDetach(this.#run(variables)), deadline: now + WAIT_MS }
        return Option.getOrNull(yield* this.#awaitLast())
      }),
    )
  }

  /**
   * Waits for the last rendering of the template, and returns its sentence. Returns none if that rendering is overdue.
   */
  #awaitLast(): Effect.Effect<Option.Option<string | null>> {
    return Effect.gen({ self: this }, function* () {
      if (this.#last === null) return Option.some(null)
      const { job, deadline } = this.#last
      if (job.pollUnsafe() !== undefined) return Option.some(yield* Fiber.join(job))
      const left = deadline - (yield* Clock.currentTimeMillis)
      const sentence = left > 0 ? yield* Effect.timeoutOption(Fiber.join(job), left) : Option.none()
      if (Option.isNone(sentence)) yield* this.#delayed(`it was not rendered within ${WAIT_MS / 1_000} s`)
      return sentence
    })
  }

  #run(variables: string): Effect.Effect<string | null> {
    return Effect.gen({ self: this }, function* () {
      const { result, cpuMs, isSpent } = yield* (yield* runnerOf(this.#source))("sentence", variables)
      const now = yield* Clock.currentTimeMillis
      if (now > this.#excess.until) this.#excess = { cpuMs: 0, until: now + REST_MS }
      this.#excess.cpuMs = Math.max(0, this.#excess.cpuMs + cpuMs - ORDINARY_CPU_MS)
      const failure = Result.isFailure(result) ? withAdvice(result.failure) : null
      const sentence = Result.getOrNull(result) || null
      if (failure !== null && isSpent) yield* this.#rest(failure)
      else if (this.#excess.cpuMs > BASE_CPU_MS) yield* this.#rest(failure ?? "it is too slow for so many matches")
      else if (sentence === null) yield* this.#fail(failure ?? "it printed nothing")
      this.#keep(variables, sentence)
      return sentence
    }).pipe(
      Effect.retry({ times: 1 }),
      Effect.catch(({ reason }) => Effect.as(this.#delayed(reason, { rests: true }), null)),
      Effect.catchDefect((defect) => Effect.as(this.#rest(errorText(defect)), null)),
    )
  }

  #keep(variables: string, sentence: string | null): void {
    if (this.#keptLength > KEPT_LENGTH) {
      this.#kept.clear()
      this.#keptLength = 0
    }
    this.#keptLength += variables.length
    this.#kept.set(variables, sentence)
  }

  #rest(reason: string): Effect.Effect<void> {
    return Effect.flatMap(Clock.currentTimeMillis, (now) => {
      this.#restsUntil = now + REST_MS
      return this.#fail(reason, WHILE_RESTING)
    })
  }

  #delayed(reason: string, { rests = false } = {}): Effect.Effect<void> {
    return Effect.flatMap(Clock.currentTimeMillis, (now) => {
      const isNews = this.delay === null || this.delay.until <= now
      this.delay = { text: problemText(reason, rests ? WHILE_RESTING : "instead"), until: now + REST_MS }
      if (rests) this.#restsUntil = this.delay.until
      return isNews ? Effect.logWarning(`monitor ${this.#monitor}: ${this.delay.text}`) : Effect.void
    })
  }

  #fail(reason: string, when = "instead"): Effect.Effect<void> {
    const isFirst = this.problem === null
    this.problem = problemText(reason, when)
    return isFirst ? Effect.logWarning(`monitor ${this.#monitor}: ${this.problem}`) : Effect.void
  }
}
