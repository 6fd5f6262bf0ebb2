import { type Duration, Effect } from "effect"
import { backoffSchedule } from "../../../../../core/plugin/index.ts"
import type { Chain, Reading } from "../../reading/chain.ts"
import type { StateRoute } from "../../routing/state-route.ts"
import { encodeSample, type Sample } from "../sample.ts"
import type { Finding, Step } from "../step.ts"
import { AT_ONCE } from "./changed-blocks.ts"

/** A change whose cause is still to be found. */
export interface Unexplained {
  readonly step: Step
  /** Whether its event may still be a hit, once `minted` is known. */
  readonly isWanted: () => boolean
}

/** A sample, with the changes since the last one about which its events need to know more. */
export interface ChangedSample {
  readonly route: StateRoute
  readonly sample: Sample
  readonly unexplained: ReadonlyArray<Unexplained>
  readonly steps: ReadonlyArray<Step>
}

interface Search<Value> {
  readonly sample: Sample
  readonly step: Step
  readonly what: Finding<Value>
  readonly events?: string
  readonly find: Reading<NoInfer<Value> | null>
}

const giveUp = (reason: string) =>
  Effect.as(Effect.logWarning(`the transactions behind a change of state could not be read: ${reason}`), null)

/**
 * Makes a function that runs the searches of one batch, and gives null for one that fails. Alarms wait for the batch, so
 * after one search has timed out, no other is begun.
 */
export const makeSearchRunner = (duration: Duration.Input) => {
  let hasTimedOut = false
  const timedOut = () => {
    hasTimedOut = true
    return giveUp("the nodes are too slow")
  }
  return <A>(search: Reading<A>): Effect.Effect<A | null> =>
    Effect.suspend(() =>
      hasTimedOut
        ? Effect.succeed(null)
        : search.pipe(
            Effect.catch(({ reason }) => giveUp(reason)),
            Effect.timeoutOrElse({ duration, orElse: timedOut }),
          ),
    )
}

/**
 * Runs the searches that have no result yet, and stores the results with their samples.
 *
 * @param ifUnknown runs first if any result is null. If it fails, nothing is stored
 */
export const runSearches = Effect.fnUntraced(function* <Value, E = never>(
  chain: Chain,
  timeout: Duration.Input,
  searches: ReadonlyArray<Search<Value>>,
  ifUnknown: Effect.Effect<void, E> = Effect.void,
) {
  const open = searches.filter(({ step, what, events }) => step.finding(what, events) === undefined)
  if (open.length === 0) return
  const attempt = makeSearchRunner(timeout)
  const found = yield* Effect.forEach(open, ({ find }) => attempt(find), AT_ONCE)
  if (found.includes(null)) yield* ifUnknown
  for (const [i, { step, what, events }] of open.entries()) step.note(what, found[i] ?? null, events)
  yield* chain.answers.put(Array.from(new Set(open.map(({ sample }) => sample)), encodeSample))
})

/** Retries a search four times. It is for searches whose failure can cause a false alarm. */
export const withRetries = <A>(search: Reading<A>): Reading<A> =>
  Effect.retry(search, { times: 4, schedule: backoffSchedule(200, Infinity) })
