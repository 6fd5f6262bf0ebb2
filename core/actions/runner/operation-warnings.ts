/* Warns at the start of the keyed operations whose errors the runtime cannot judge, because a key is not set. */
import { Effect } from "effect"
import type { Action } from "../define/action.ts"
import type { Operation } from "../provider/operation.ts"

const NO_REJECTS_REPEATS =
  'has no "rejectsRepeats", so if an answer is lost and the provider rejects the repeat, a payout can be both paid and ' +
  'refunded; set "rejectsRepeats" to true if the provider answers a repeated key with an error, or to false if it ' +
  "repeats its first answer"

const mistakesOf = (operation: Operation): ReadonlyArray<string> => [
  ...(operation.repeat === "keyed" && operation.rejectsRepeats === undefined ? [NO_REJECTS_REPEATS] : []),
]

export const warnOfKeyedOperations = Effect.fnUntraced(function* ({ name, calls }: Action) {
  const texts = Object.values(calls).flatMap((operation) =>
    mistakesOf(operation).map((mistake) => `action ${name}: the keyed operation ${operation.name} ${mistake}`),
  )
  for (const text of new Set(texts)) yield* Effect.logWarning(text)
})
