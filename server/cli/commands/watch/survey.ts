import { Console, Effect, Result } from "effect"
import { counted } from "../../../../core/base/for-server.ts"
import type { WatchedAddress } from "../../../../core/model/for-server.ts"
import { makeStallTimeout } from "../../../../core/plugin/for-server.ts"

/* Looks at many addresses side by side, so that none holds up the others. */

const AT_ONCE = 4
const TIMEOUT_S = 45
/** Without a terminal, a line is printed after so many addresses. */
const LINE_EVERY = 25

/** Shows the count on standard error until the scope closes. Returns the effect that raises it. */
const makeCounter = Effect.fnUntraced(function* (total: number) {
  const { stderr } = process
  let done = 0
  const show = Effect.gen(function* () {
    const text = `Inspected ${done} of ${counted(total, "address", "addresses")}`
    if (stderr.isTTY) stderr.write(`\r\u001B[K${text}`)
    else if (done > 0 && done % LINE_EVERY === 0) yield* Console.error(text)
  })
  if (total > 0) yield* show
  yield* Effect.addFinalizer(() => Effect.sync(() => stderr.isTTY && stderr.write("\r\u001B[K")))
  return Effect.suspend(() => {
    done++
    return show
  })
})

/** What `look` finds for each address, or why it failed. */
export const survey = Effect.fnUntraced(function* <One extends { readonly entry: WatchedAddress }, A>(
  all: ReadonlyArray<One>,
  look: (one: One) => Effect.Effect<A, { readonly message: string }>,
) {
  const count = yield* makeCounter(all.length)
  const results = new Map<One, Result.Result<A, string>>()
  const onNetwork = (own: ReadonlyArray<One>) => {
    const failures: Array<string> = []
    let hasSucceeded = false
    const unlessStalled = makeStallTimeout(TIMEOUT_S * 1000, () => `the node did not answer within ${TIMEOUT_S} s`)
    const lookAt = Effect.fnUntraced(function* (one: One) {
      // A node that has failed so often and never answered is down.
      if (!hasSucceeded && failures.length > AT_ONCE) return Result.fail(failures[0]!)
      const result = yield* look(one).pipe(
        Effect.mapError(({ message }) => message),
        unlessStalled,
        Effect.result,
      )
      if (Result.isSuccess(result)) hasSucceeded = true
      else failures.push(result.failure)
      return result
    })
    const record = (one: One) => Effect.map(lookAt(one), (result) => results.set(one, result))
    return Effect.forEach(own, (one) => Effect.andThen(record(one), count), { concurrency: AT_ONCE })
  }
  const byNetwork = Map.groupBy(all, ({ entry }) => entry.network)
  yield* Effect.forEach(byNetwork.values(), onNetwork, { concurrency: "unbounded" })
  return all.map((one) => ({ ...one, result: results.get(one)! }))
}, Effect.scoped)
