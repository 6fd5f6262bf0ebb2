/* Likely mistakes with which released programs run, and which are therefore only logged. */
import { Effect } from "effect"

const once = (text: string): (() => Effect.Effect<void> | undefined) => {
  let isLogged = false
  return () => {
    if (isLogged) return undefined
    isLogged = true
    return Effect.logWarning(text)
  }
}

/** Makes the warning that async code has awaited an Effect. `hook` names that code, as in `run of action "credit"`. */
export const awaitedEffectWarning = (hook: string) =>
  once(
    `${hook} awaited or returned an Effect in async code, which does not run it; ` +
      "pass it to runEffect or Effect.runPromise, or ignore this if you already do",
  )

export const promisedKeyWarning = (action: string) =>
  once(
    `oneAtATime of action "${action}" returned a promise, whose key is ignored: its deliveries all wait for each other, ` +
      "but not for other actions with that key; return the key without async",
  )
