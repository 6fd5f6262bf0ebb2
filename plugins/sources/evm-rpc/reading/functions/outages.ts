/* A web service is often down for longer than an event's attempts last, and a dead letter raises no alarm. */
import { Effect } from "effect"
import { type ExtensionTools, HttpFailure } from "../../../../../core/plugin/index.ts"
import { RpcFailure } from "../../rpc/errors.ts"
import type { Unread } from "../../selectors/reads/request.ts"
import type { Retrying } from "../details/retries.ts"

/**
 * How long events wait for a service that is down, without using up attempts. Their alarms then come late instead of
 * becoming dead letters. A service is down if it gives no answer, or the status 408, 429 or 5xx. Samples, backtests and
 * rechecks do not wait.
 */
const LONGEST_OUTAGE_MS = 600_000

/** The web requests of one run. */
export class WebRequests {
  #open = 0
  #hasFailed = false

  watch(fetch: ExtensionTools["fetch"]): ExtensionTools["fetch"] {
    return (input, init) => {
      const response = fetch(input, init)
      this.#open++
      response.then(
        ({ status }) => this.#end(status >= 500 || status === 408 || status === 429),
        (error) => {
          if (error instanceof HttpFailure) this.#end(error.kind === "transport" || error.kind === "timeout")
          // A request that the end of the run aborts stays unanswered.
          else if (error?.name !== "AbortError") this.#end(error?.name === "TimeoutError")
        },
      )
      return response
    }
  }

  /** Whether a service that is down can explain the run's failure. */
  explains({ isOfFunction, hasHung }: Unread): boolean {
    return isOfFunction === true && (this.#hasFailed || (hasHung === true && this.#open > 0))
  }

  #end(hasFailed: boolean): void {
    this.#open--
    this.#hasFailed ||= hasFailed
  }
}

/** Tells an outage of one function's services from an event for which they always fail, and which would hold up later ones. */
export class WebOutage {
  #workedInBlock = -1
  #failures: { readonly first: number; readonly last: number } | null = null

  noteSuccess(block: number): void {
    this.#workedInBlock = Math.max(block, this.#workedInBlock)
    this.#failures = null
  }

  /** Returns whether it is worth waiting for the service. */
  noteFailure(block: number, now: number): boolean {
    if (block < this.#workedInBlock) return false
    const before = this.#failures
    const first = before !== null && now - before.last < LONGEST_OUTAGE_MS ? before.first : now
    this.#failures = { first, last: now }
    return now - first < LONGEST_OUTAGE_MS
  }
}

/** A function's web service is down. This uses up no attempt of a read. */
export class WebWait extends RpcFailure {}

/**
 * Wraps `retrying` so that a read fails with `WebWait` while a function's web service is down. It serves deferred
 * events, whose caller repeats a failed read and holds no permit in between.
 */
export const waitingForWeb =
  (retrying: Retrying): Retrying =>
  (field, drafts, attempt) =>
    retrying(field, drafts, (some) =>
      Effect.tap(attempt(some), (unread) => {
        const why = unread.values().find(({ isWebDown }) => isWebDown)
        return why === undefined ? Effect.void : Effect.fail(new WebWait({ kind: "missing", reason: why.reason }))
      }),
    )
