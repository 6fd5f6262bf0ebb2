import { Effect, Result } from "effect"
import { RpcFailure, wordsOf } from "./errors.ts"
import type { Answer } from "./transport.ts"

/** How often an error must follow answers before it is checked. */
const OCCURRENCES = 3

/** How long a count, or the result of a check, is kept. */
const VALID_MS = 60_000

/**
 * Recognises a rate limit with an unknown message. Unlike an outage, the error recurs between successful answers.
 * Unlike an error about one call, it also hits a trivial call.
 */
export class UnnamedQuota {
  readonly #trivialCall: Effect.Effect<unknown, RpcFailure>
  #error = { words: "", count: 0, isQuota: false, until: 0 }
  #hasAnswered = false

  constructor(trivialCall: Effect.Effect<unknown, RpcFailure>) {
    this.#trivialCall = trivialCall
  }

  answered(): void {
    this.#hasAnswered = true
  }

  /** Returns the answer to a single call, with the kind `quota` if its error is such a rate limit. */
  readonly check = Effect.fnUntraced(function* (
    this: UnnamedQuota,
    answer: Answer,
    now: number,
  ): Effect.fn.Return<Answer> {
    if (Result.isSuccess(answer)) return answer
    const { failure } = answer
    if (failure.kind !== "refused" && failure.kind !== "overload") return answer
    const words = wordsOf(failure)
    if (words !== this.#error.words || now >= this.#error.until)
      this.#error = { words, count: 0, isQuota: false, until: now + VALID_MS }
    const error = this.#error
    const followsAnswer = this.#hasAnswered
    this.#hasAnswered = false
    if (error.isQuota) error.until = now + VALID_MS
    // The check is repeated whenever the count doubles: the trivial call may have come just after the limit ended.
    else if (followsAnswer && Number.isInteger(Math.log2(++error.count / OCCURRENCES))) {
      const trivial = yield* Effect.result(this.#trivialCall)
      error.isQuota = Result.isFailure(trivial) && wordsOf(trivial.failure) === words
    }
    return error.isQuota ? Result.fail(new RpcFailure({ ...failure, kind: "quota" })) : answer
  })
}
